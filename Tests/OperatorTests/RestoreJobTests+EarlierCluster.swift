import Backup
import ClusterAPI
import ClusterModel
import Testing

/// A new cluster restores an earlier one's backups unasked only if that gives up no write.
extension RestoreJobTests {
    private static let refusal = "no clean stop has saved them"

    @Test func `a new cluster restores the newest backup only after a clean stop`() async throws {
        let desk = try Desk()
        try desk.store("full-1")
        try desk.store("full-2", at: 60)
        try desk.store("full-3", at: 90, cause: .safety)
        let answer = try await desk.fetch()
        #expect(answer.contains(Self.refusal) && answer.contains("/state was moved"))
        #expect(answer.contains("`etcd-operator restore orders --force`"))
        #expect(try await desk.fetch { $0.id = "back" } == "backup full-2")
        try desk.announce(.stopped)
        #expect(try await desk.fetch() == "backup full-2")
        try desk.announce(.starting)
        #expect(try await desk.fetch().contains(Self.refusal))
    }

    @Test func `a new cluster waits if the store has lost the writes of a clean stop`()
        async throws
    {
        let desk = try Desk()
        try desk.store("full-1")
        try desk.announce(.stopped, saved: 9)
        #expect(try await desk.fetch().contains(Self.refusal))
    }

    @Test func `a new cluster restores an ephemeral cluster's backup without a stop`() async throws
    {
        let desk = try Desk()
        var earlier = Sample.record(.serving).accepted
        earlier.spec.storage.isEphemeral = true
        try desk.store("full-1", resource: earlier.tree)
        #expect(try await desk.fetch() == "backup full-1")
    }

    /// A machine need not have an ID: the trash shows that the cluster was deleted here.
    @Test(arguments: [false, true])
    func `a cluster that is deleted and declared again never starts empty`(isComplete: Bool)
        async throws
    {
        let desk = try Desk { $0.predecessors = ["u0"] }
        try desk.store("full-1", place: " 9 9 /state/clusters/default/orders")
        try desk.announce(.deleted, isComplete: isComplete)
        let answer = try await desk.fetch()
        #expect((answer == "backup full-1") == isComplete)
        #expect(answer.contains("/state/trash") != isComplete)
    }

    @Test func `a cluster that is deleted with its store starts over`() async throws {
        let desk = try Desk { $0.predecessors = ["u0"] }
        #expect(try await desk.fetch() == "")
    }

    @Test func `a clean stop on another machine is not restored unasked`() async throws {
        let desk = try Desk()
        try desk.store("full-1", place: "m2 9 9 /state/clusters/default/orders")
        try desk.announce(.stopped)
        #expect(try await desk.fetch().contains("taken on another machine"))
    }
}

extension RestoreJobTests.Desk {
    /// Adds a heartbeat of the earlier cluster, whose backups have revision 7.
    func announce(_ state: Heartbeat.State, saved: Int64 = 7, isComplete: Bool? = nil) throws {
        let timeline = TimelineID(uid: "u0", incarnation: 1)
        let time = Timestamp(seconds: 1_800_000_100)
        var heartbeat = Heartbeat(state, of: timeline, saved: saved, at: time)
        heartbeat.isComplete = isComplete
        try series.add(heartbeat)
    }
}
