import ClusterAPI
import ClusterModel
import Rules
import Testing

@Suite struct MetricsPortTests {
    private static let flag = "listen-metrics-urls"
    private static let expected: [String?] = [13_790, 13_792, 13_794].map { (port: Int) in
        "--listen-metrics-urls=http://127.0.0.1:\(port)"
    }

    private var spec: ClusterSpec {
        var spec = ClusterSpec()
        spec.settings.separateMetricsPort = true
        return spec
    }

    @Test(arguments: [
        (23_790, 13_790), (2379, 12_379), (14_000, 24_000), (20_000, 10_000), (65_518, 15_518),
    ])
    func `the metrics port follows from the client port`(client: Int, metrics: Int) {
        let slot = ClusterRecord.Slot(address: "::1", block: client, number: 0)
        #expect(slot.metricsListenURL == "http://[::1]:\(metrics)")
    }

    @Test func `a member in a Pod serves its metrics on every address`() {
        let slot = ClusterRecord.Slot(member: "db-0", domain: "db-peers.default.svc")
        #expect(slot.metricsListenURL == "http://0.0.0.0:2384")
    }

    @Test func `rule 35: an existing cluster gets metrics ports only when its spec asks`() {
        var cluster = DryRun()
        #expect(cluster.flags(Self.flag) == [nil, nil, nil])
        #expect(!cluster.record.usesMetricsPorts)
        #expect(cluster.record.metricsURL(of: cluster.record.members[0]) == nil)
        cluster.edit { $0.settings.separateMetricsPort = true }
        _ = cluster.settle()
        #expect(cluster.flags(Self.flag) == Self.expected)
        let url = cluster.record.metricsURL(of: cluster.record.members[0])
        #expect(url == "http://127.0.0.1:13790")
    }

    @Test func `a user's metrics flag takes the place of the operator's, also in a seed`() throws {
        var own = spec
        own.settings.extraArgs = [.init(name: Self.flag, value: "http://127.0.0.1:0")]
        let record = DryRun(own).record
        #expect(!record.usesMetricsPorts)
        let next = try #require(record.successor(like: "orders-1", token: "next"))
        for member in record.members + next.members {
            let arguments: [String] = member.launch?.arguments ?? []
            let found = arguments.filter { $0.contains(Self.flag) }
            #expect(found == ["--listen-metrics-urls=http://127.0.0.1:0"])
        }
    }

    @Test func `a seed gets its own metrics port, even if the applied spec has none`() throws {
        let record = DryRun(spec).record
        let model = try #require(record.members[0].launch)
        let flags = MemberFlags(record: record, spec: ClusterSpec())
        let arguments = flags.arguments(record.members[1], like: model)
        let found = arguments.filter { $0.contains(Self.flag) }
        #expect(found == ["--listen-metrics-urls=http://127.0.0.1:13792"])
    }

    @Test func `a change of the operator's metrics flag is blamed on its field`() throws {
        let member = DryRun(spec).record.members[0]
        let new = try #require(member.launch)
        let old = try #require(DryRun().record.members[0].launch)
        let fields = new.changedSettings(since: old, in: member.slot)
        #expect(fields == ["spec.settings.separateMetricsPort"])
    }
}
