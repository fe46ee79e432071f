import ClusterAPI
import ClusterModel
import Rules
import Testing

/// New members whose database would not fit the quota.
@Suite struct QuotaHoldTests {
    private let upstream = ClusterSpec.Engine.etcd(version: nil, binary: "/usr/bin/etcd")

    @Test(arguments: [(1, 1), (3, 3), (1, 3)])
    func `a change of engine halts until the quota fits, and its learner leaves`(
        count: Int,
        wanted: Int
    ) {
        var cluster = DryRun(replicas: count)
        cluster.edit { ($0.engine, $0.replicas) = (upstream, wanted) }
        let held = cluster.runWithLargeLearners { !$0.isEmbedded }
        #expect(cluster.record.members.count == wanted, "\(held)")
        #expect(cluster.record.members.allSatisfy { $0.isVoter && $0.launch?.isEmbedded == true })
        #expect(held.count { $0.hasPrefix("remove member") } == 1, "\(held)")
        let note = plan(cluster.seen).notes.first { $0.reason == .rolloutHalted }
        #expect(note?.message.contains("spec.storage.quota is raised from 8Gi to 10Gi") == true)

        cluster.edit { $0.storage.quota = Quantity(bytes: 10 << 30) }
        let done = cluster.runWithLargeLearners { !$0.isEmbedded }
        #expect(cluster.record.rollout == nil, "\(done)")
        #expect(cluster.record.members.allSatisfy { $0.isVoter && $0.launch?.isEmbedded == false })
    }

    @Test func `a failed member's successor is promoted with a warning, whatever its size`() {
        var cluster = DryRun()
        cluster.seen = cluster.seen.lost(2)
        cluster.edit { $0.engine = upstream }
        var warnings: [Note] = []
        let done = cluster.runWithLargeLearners({ _ in true }) { plan in
            warnings += plan.notes.filter { $0.reason == .noSpace }
        }
        #expect(cluster.record.member("orders-3")?.isVoter == true, "\(done)")
        #expect(warnings.first?.member == "orders-3" && warnings.first?.weight == .advice)
    }

    @Test func `a snapshot warns if it fills the quota`() {
        let spec = ClusterSpec()
        #expect(spec.quotaShortfall(forDatabaseOf: 7 << 30) == nil)
        #expect(spec.quotaShortfall(forDatabaseOf: 8 << 30) != nil)
    }
}

extension DryRun {
    /// Runs for long enough to settle, while some learners report a database of the default quota's
    /// size. Returns the steps taken.
    mutating func runWithLargeLearners(
        _ isLarge: (MemberLaunchConfig) -> Bool,
        each inspect: (Plan) -> Void = { _ in }
    ) -> [String] {
        var done: [String] = []
        for _ in 0..<200 {
            for (index, member) in seen.members.enumerated() where member.probe.isLearner {
                guard let launch = record.member(member.name)?.launch, isLarge(launch) else {
                    continue
                }
                seen.members[index].probe.dbSizeInUse = 8 << 30
            }
            let next = turn()
            inspect(next)
            done += next.steps.map(\.description)
        }
        return done
    }
}
