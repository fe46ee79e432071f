import ClusterAPI
import Planning
import Testing

/// Voters that somebody adds by hand beside the operator's members.
@Suite struct StrangerTests {
    private let started = Stranger(id: "f8", name: "theirs", clientURLs: ["http://10.0.0.8:2379"])
    private let absent = Stranger(id: "f9", name: "", clientURLs: [])

    /// Members of ours, and others that have a vote beside them.
    private func cluster(of count: Int, and others: Stranger...) -> Observation {
        var seen = Orders.voters(count).with { $0.strangers = others }
        seen.memberList?.entries += others.map { .init(id: $0.id, name: $0.name, isLearner: false) }
        seen.quorumLostSince = .zero
        return seen
    }

    private func leaderless(_ seen: Observation) -> Observation {
        var seen = seen
        (seen.memberList, seen.leaderlessList) = (nil, seen.memberList)
        return seen.hanging(0, for: .seconds(400)).with(0) { $0.probe = Probe(.noLeader) }
    }

    @Test func `a quorum with somebody else's voter is no lost one`() {
        let seen = cluster(of: 2, and: started).lost(1)
        // Who serves has a quorum, though the third is out of our reach.
        #expect(!ClusterView(seen.known, seen).hasLostQuorum)
        #expect(!plan(seen).steps.contains(.beginRecovery))
        var reached = seen
        reached.strangerProbes = ["f8": Probe(.serving)]
        #expect(plan(reached).steps.first?.description.contains("orders-1") == true)
    }

    @Test func `our only voter is not given up, though somebody else's would go on`() {
        var seen = cluster(of: 1, and: started).with(0) { $0.lacksDatabase = true }.with {
            $0.members[0].hasLog = true
        }
        seen.strangerProbes = ["f8": Probe(.serving)]
        seen.members[0].withoutFilesSince = seen.now.monotonic - .seconds(60)
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.contains { $0.message.contains("the only voter") })
    }

    @Test func `rule 4: no backup replaces what somebody else's members may go on with`() {
        var seen = cluster(of: 1, and: started).lost(0)
        seen.memberList = nil
        seen.backups = BackupObservation(store: "/backups")
        seen.backups?.last = BackupObservation.Summary(
            name: "b",
            time: seen.now.wall,
            revision: 1,
            size: 1,
            incarnation: 1,
            generation: 1
        )
        let found = plan(seen)
        #expect(found.steps.isEmpty && found.blockedBy == .everythingLost)
        #expect(found.reason.contains("`etcdctl snapshot save`"))
        #expect(seen.view.restoreToFetch == nil)
        #expect(seen.with { $0.strangers = nil }.view.restoreToFetch != nil)
    }

    @Test func `a voter that never starts is left out after a while`() {
        var seen = leaderless(cluster(of: 1, and: absent).with { $0.strangers = nil })
        seen.strangers = ["f9": seen.now.monotonic - .seconds(299)]
        #expect(seen.foundStrangers(seen.known) == [])
        let note = plan(seen).notes.first { $0.reason == .unknownMember }
        #expect(note?.message.contains("start it at") == true)
        #expect(!plan(seen).steps.contains(.beginRecovery))
        seen.strangers = ["f9": seen.now.monotonic - .seconds(300)]
        #expect(seen.foundStrangers(seen.known) == [absent])
        #expect(plan(seen.with { $0.strangers = [absent] }).steps == [.beginRecovery])
        // Of three one more has to fail before that.
        let three = cluster(of: 3, and: absent)
        #expect(!ClusterView(three.known, three.ended(0)).hasLostQuorum)
        let two = leaderless(three.lost(1))
        #expect(plan(two).steps == [.beginRecovery])
    }

    @Test func `rule 5: nobody goes on without a voter that may know more unless a user agrees`() {
        let seen = leaderless(cluster(of: 3, and: started).lost(1).lost(2))
        #expect(plan(seen).blockedBy == .quorumLost && plan(seen).steps.isEmpty)
        let agreed = seen.with { record in
            let name = "etcd-operator.dev/recover-cluster"
            record.accepted.metadata.annotations[name] = record.clusterID
        }
        #expect(plan(agreed).steps == [.beginRecovery])
    }

    @Test func `where nobody leads without somebody else's voter a user decides`() {
        let seen = leaderless(cluster(of: 1, and: started))
        #expect(plan(seen).blockedBy == .quorumLost)
        let agreed = seen.with { record in
            let name = "etcd-operator.dev/recover-cluster"
            record.accepted.metadata.annotations[name] = record.clusterID
        }
        #expect(plan(agreed).steps == [.beginRecovery])
        // It answers, so the others will find a leader.
        var reached = seen
        reached.strangerProbes = ["f8": Probe(.serving)]
        #expect(plan(reached).blockedBy != .quorumLost)
    }

    @Test func `a restore waits until nobody would go on with the old cluster`() {
        var seen = cluster(of: 3, and: started)
        var restore = ClusterSpec.Restore()
        (restore.id, restore.file) = ("r1", "/b.db")
        seen.spec.restore = restore
        let note = plan(seen).notes.first { $0.reason == .restoreFailed }
        #expect(note?.message.contains("etcdctl member remove f8") == true)
    }
}
