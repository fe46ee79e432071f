import ClusterAPI
import ClusterModel
import Rules
import Testing

/// Rule 9: the data that a restore replaced makes way once it is safe in the store.
@Suite struct RestoreTrashTests {
    private static let purge = [Step.purge(data: "/s/trash/2-orders-8/data")]

    /// Each member has 10 MiB. The trash has a recovery's member, and then a restore's.
    private func cluster(freeBeyondReserve mebibytes: Int64, _ base: Observation = Orders.healthy())
        -> Observation
    {
        var seen = base
        seen.space = DiskSpace(free: DiskSpace.reserve.bytes + mebibytes << 20)
        seen.space?.dataSize = 10 << 20
        seen.space?.holders = "the disk holds 20.0 MiB of trash in /s/trash"
        seen.space?.trash = [(1, "orders-7"), (2, "orders-8")].map { number, member in
            let path = "/s/trash/\(number)-\(member)/data"
            return .init(path: path, bytes: 10 << 20, member: member, at: Orders.now.wall)
        }
        seen.backups = BackupObservation(store: "/b")
        seen.backups?.savedMembers = ["orders-8": "full-1"]
        return seen
    }

    private func restoring(_ seen: Observation, from file: String) -> Observation {
        var seen = seen
        seen.spec.restore = ClusterSpec.Restore()
        seen.spec.restore?.id = "back"
        seen.spec.restore?.file = file
        return seen
    }

    @Test func `a restore's trash is purged once another restore would not fit`() {
        #expect(plan(cluster(freeBeyondReserve: 50)).steps.isEmpty)
        let tight = plan(cluster(freeBeyondReserve: 49))
        #expect(tight.steps == Self.purge)
        #expect(tight.reason.contains("safety backup full-1"))
    }

    @Test func `trash without a stored safety backup stays, and each refusal names it`() {
        var seen = cluster(freeBeyondReserve: -1)
        seen.backups?.savedMembers = nil
        seen.spec.replicas = 5
        #expect(plan(seen).steps.isEmpty)
        let messages = plan(seen).notes.filter { $0.reason == .diskPressure }.map(\.message)
        #expect(messages.count == 2)
        #expect(messages.allSatisfy { $0.contains("20.0 MiB of trash in /s/trash") })
    }

    @Test func `a restore is fetched only after the trash has made way`() {
        let next = plan(restoring(cluster(freeBeyondReserve: 49), from: "/x.db"))
        #expect(next.steps == Self.purge)
        #expect(!next.jobs.contains { $0.kind == .fetching })
    }

    @Test func `the trash makes way for a snapshot that is larger than the present data`() throws {
        var seen = restoring(cluster(freeBeyondReserve: 500), from: "/x.db")
        seen.prepared = PreparedRestore(try #require(seen.spec.restore), tried: Orders.now.wall)
        seen.prepared?.failure = "refused"
        #expect(plan(seen).steps.isEmpty)
        seen.prepared?.lacksSpace = true
        #expect(plan(seen).steps == Self.purge)
    }

    @Test func `the directory that a restore names is never purged`() {
        for file in ["/s/trash/2-orders-8", "/link/2-orders-8/data/"] {
            #expect(plan(restoring(cluster(freeBeyondReserve: -1), from: file)).steps.isEmpty)
        }
    }

    @Test func `a recovery gets its room with the cluster down`() {
        var recovery = Recovery(why: "a majority is lost", at: Orders.now.wall)
        recovery.phase = .salvaging
        let record = Orders.record(.rebuilding(.switching(recovery, nil)))
        let down = Orders.cluster(record, running: false).lost(1).lost(2)
        #expect(plan(cluster(freeBeyondReserve: 29, down)).steps == Self.purge)
        #expect(plan(cluster(freeBeyondReserve: 30, down)).steps != Self.purge)
    }

    @Test func `a safety backup does not stand for members whose data differs`() {
        var seen = Orders.healthy().with(0) { $0.probe.appliedIndex = 9 }
        var wanted = ClusterSpec.Restore()
        wanted.id = "back"
        let prepared = PreparedRestore(wanted, tried: Orders.now.wall)
        #expect(DeferredSafetyBackup(for: prepared, seen).map { $0.hasDiverged == nil } == true)
        seen.alarms = [Alarm(.corrupt, memberID: "0")]
        #expect(DeferredSafetyBackup(for: prepared, seen)?.hasDiverged == true)
    }
}
