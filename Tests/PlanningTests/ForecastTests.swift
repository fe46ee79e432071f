import ClusterAPI
import ClusterModel
import Rules
import Testing

/// The dry run that predicts the effect of an edit.
@Suite struct ForecastTests {
    @Test func `the forecast says that a used restore ID is ignored`() {
        var record = DryRun().record
        record.restores = [.init(id: "undo", begun: Orders.now.wall, source: "a", revision: 2)]
        var restore = ClusterSpec.Restore()
        (restore.id, restore.backup) = ("undo", "latest")
        #expect(forecast(record) { $0.restore = restore }.reservation?.contains("ignored") == true)
    }

    private func forecast(
        _ record: ClusterRecord = DryRun().record,
        _ status: ClusterStatus? = nil,
        problems: [SpecProblem] = [],
        _ change: (inout ClusterSpec) -> Void
    ) -> Forecast {
        var wanted = record.accepted
        change(&wanted.spec)
        return Forecast(
            of: wanted,
            for: record,
            status,
            problems: problems,
            at: Timestamp(seconds: 1_800_000_000)
        )
    }

    @Test func `the forecast warns that a change of engine may not fit the quota`() {
        var spec = ClusterSpec()
        spec.engine = .etcd(version: nil, binary: "/usr/bin/etcd")
        func reservation(withGibibytes size: Int64) -> String? {
            var status = ClusterStatus()
            status.dbSize = size << 30
            return forecast(DryRun(spec).record, status) { $0.engine = ClusterSpec().engine }
                .reservation
        }
        #expect(reservation(withGibibytes: 7) == nil)
        #expect(reservation(withGibibytes: 8)?.contains("spec.storage.quota") == true)
    }

    @Test func `a dry run lists the steps that the operator then takes, in the same order`() {
        var cluster = DryRun()
        let foreseen = forecast(cluster.record) { $0.settings.snapshotCount = 77 }
        cluster.edit { $0.settings.snapshotCount = 77 }
        #expect(foreseen.acts.map(\.step.description) == cluster.settle())
        #expect(foreseen.changes.map(\.description) == ["spec.settings.snapshotCount 10000 -> 77"])
        // Each member must stay healthy for ten seconds.
        #expect((.seconds(30)...(.seconds(60))).contains(foreseen.duration))
        #expect(foreseen.reservation == nil)
    }

    @Test func `a dry run shows changed endpoints and outages`() {
        let restart = forecast { $0.restartedAt = "now" }
        #expect(restart.newEndpoints == nil && !restart.interruptsService)
        let single = DryRun(replicas: 1).record
        let alone = forecast(single) { $0.restartedAt = "now" }
        #expect(alone.newEndpoints == nil && alone.interruptsService)
        let moved = forecast(single) { $0.network.basePort = 30_000 }
        #expect(moved.newEndpoints == ["http://127.0.0.1:30000"] && !moved.interruptsService)
        #expect(forecast { $0.replicas = 5 }.newEndpoints?.count == 5)
    }

    @Test func `a dry run restarts the leader last, whichever member leads`() {
        var status = ClusterStatus()
        status.leader = "orders-2"
        let stopped = forecast(DryRun().record, status) { $0.settings.snapshotCount = 77 }.acts
            .compactMap { act in
                if case .update(let member) = act.step { member } else { nil }
            }
        #expect(stopped == ["orders-1", "orders-0", "orders-2"])
    }

    @Test
    func `a dry run lists no steps for an edit of healing.replaceAfter, but does for replicas`() {
        #expect(forecast { $0.healing.replaceAfter = .seconds(900) }.acts.isEmpty)
        let asleep = forecast { $0.replicas = 0 }
        #expect(asleep.acts.first?.step == .stop(members: ["orders-1", "orders-2"]))
        let larger = forecast { $0.replicas = 5 }.acts.map(\.step)
        #expect(larger.count { if case .promote = $0 { true } else { false } } == 2)
    }

    @Test
    func `a dry run reports an invalid spec, and a cluster that is not bootstrapped or is down`() {
        let problem = SpecProblem(severity: .error, path: "spec.x", message: "no", mark: nil)
        let refused = forecast(problems: [problem]) { $0.replicas = 5 }
        #expect(refused.acts.isEmpty && refused.problems == [problem])
        var young = DryRun().record
        young.activity = .bootstrapping
        #expect(
            forecast(young) { $0.replicas = 5 }.reservation?.contains("not bootstrapped yet")
                == true
        )
        var down = DryRun().record
        down.want(.down)
        let later = forecast(down) { $0.replicas = 5 }
        #expect(
            later.reservation?.contains("after `etcd-operator up`") == true && !later.acts.isEmpty
        )
    }

    @Test func `an invalid spec file and a stopped cluster are reported as drift from the spec`() {
        var record = Orders.healthy().known
        func found(_ mistake: String?) -> [String] {
            Discrepancy.all(in: record, nil, declared: nil, mistake: mistake).map {
                "\($0.what): \($0.wanted), \($0.found)"
            }
        }
        #expect(found("a.yaml:3: no") == ["file: a.yaml:3: no, generation 0 (last accepted)"])
        record.want(.down)
        #expect(found(nil) == ["state: up, down (as requested)"])
    }

    @Test func `every flag that differs from the spec is shown with the member that has it`() {
        var record = DryRun().record
        #expect(Discrepancy.all(in: record, nil, declared: record.accepted, mistake: nil).isEmpty)
        var declared = record.accepted
        declared.spec.storage.quota = Quantity(bytes: 1 << 30)
        record.accepted.spec.settings.snapshotCount = 77
        record.accepted.spec.replicas = 5
        let found = Discrepancy.all(in: record, nil, declared: declared, mistake: nil).map {
            "\($0.subject) \($0.what): \($0.wanted), not \($0.found)"
        }
        let flag = "--snapshot-count: 77, not 10000"
        #expect(
            found == [
                "orders spec.replicas: 3, not 5 (last accepted)",
                "orders spec.storage.quota: 1Gi, not 8Gi (last accepted)",
                "orders spec.settings.snapshotCount: 10000, not 77 (last accepted)",
                "orders spec.replicas: 5, not 3 voters",
                "orders-0 \(flag)", "orders-1 \(flag)", "orders-2 \(flag)",
            ]
        )
    }
}
