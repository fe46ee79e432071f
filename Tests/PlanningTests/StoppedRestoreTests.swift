import ClusterAPI
import ClusterModel
import Rules
import Testing

/// A restore of a cluster on Kubernetes with `replicas: 0`.
@Suite struct StoppedRestoreTests {
    /// The spec has had these numbers of replicas, and requests a restore with the last.
    private func cluster(replicas: Int...) -> Observation {
        var declared = EtcdCluster(metadata: Metadata(name: "orders"))
        var record = ClusterRecord(
            cluster: declared,
            uid: "u1",
            token: "t",
            slots: (0..<3).map { .init(member: "orders-\($0)", domain: "d.svc") },
            source: "test"
        )
        record.activity = .serving
        for index in 0..<3 { record.members[index].launched = true }
        for (index, count) in replicas.enumerated() {
            declared.spec.replicas = count
            if index == replicas.count - 1 {
                declared.spec.restore = ClusterSpec.Restore()
                declared.spec.restore?.id = "back"
                declared.spec.restore?.file = "/a.db"
            }
            record.accept(declared)
        }
        var seen = Orders.cluster(record, running: false)
        seen.spec = declared.spec
        return seen
    }

    private func fetched(_ base: Observation, failure: String? = nil) throws -> Observation {
        var seen = base
        seen.prepared = PreparedRestore(try #require(seen.spec.restore), tried: Orders.now.wall)
        seen.prepared?.snapshot = "restore/a.db"
        seen.prepared?.failure = failure
        return seen
    }

    @Test func `the restore of a stopped cluster waits for spec.replicas, and has not failed`()
        throws
    {
        let seen = try fetched(cluster(replicas: 0, 0))
        let next = plan(seen)
        #expect(next.steps.isEmpty && next.phase == .hibernated)
        #expect(next.notes.map(\.reason) == [.restorePreparing])
        let restore = status(of: seen, plan: next, failure: nil, previous: nil).restore
        #expect(restore?.phase == .preparing)
        #expect(restore?.message.contains("spec.replicas") == true)
    }

    @Test func `on scale-up, no member starts before the restore, unless that fails`() throws {
        func starts(_ seen: Observation) -> Bool {
            plan(seen).steps.contains { $0.kind == "StartMember" }
        }
        let seen = cluster(replicas: 0, 3)
        #expect(!starts(seen))
        #expect(plan(try fetched(seen)).steps.map(\.kind) == ["BeginRestore"])
        #expect(starts(try fetched(seen, failure: "no such file")))
        // After a power loss, clients do not wait for the fetch.
        #expect(starts(cluster(replicas: 3, 3)))
    }
}
