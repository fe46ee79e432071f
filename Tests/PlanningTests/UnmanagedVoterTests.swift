import ClusterAPI
import ClusterModel
import Rules
import Testing

/// Voters that were added outside the operator.
@Suite struct UnmanagedVoterTests {
    private let started = UnmanagedVoter(
        id: "f8",
        name: "theirs",
        clientURLs: ["http://10.0.0.8:2379"]
    )
    private let absent = UnmanagedVoter(id: "f9", name: "", clientURLs: [])

    /// A cluster of `count` managed voters and the given unmanaged ones.
    private func cluster(of count: Int, and others: UnmanagedVoter...) -> Observation {
        var seen = Orders.voters(count).with { $0.unmanagedVoters = others }
        seen.memberList?.entries += others.map { .init(id: $0.id, name: $0.name, isLearner: false) }
        seen.quorumLostSince = .zero
        return seen
    }

    private func leaderless(_ seen: Observation) -> Observation {
        var seen = seen
        (seen.memberList, seen.leaderlessList) = (nil, seen.memberList)
        return seen.hanging(0, for: .seconds(400)).with(0) { $0.probe = Probe(.noLeader) }
    }

    @Test func `an unmanaged voter counts toward the quorum`() {
        let seen = cluster(of: 2, and: started).lost(1)
        // A serving member proves a quorum, although the operator cannot reach the third voter.
        #expect(!ClusterView(seen.known, seen).hasLostQuorum)
        #expect(!plan(seen).steps.contains(.rebuild(.beginRecovery)))
        var reached = seen
        reached.unmanagedProbes = ["f8": Probe(.serving)]
        #expect(plan(reached).steps.first?.description.contains("orders-1") == true)
    }

    @Test func `the only managed voter is not replaced even if an unmanaged one remains`() {
        var seen = cluster(of: 1, and: started).with(0) { $0.lacksDatabase = true }.with {
            $0.members[0].hasLog = true
        }
        seen.unmanagedProbes = ["f8": Probe(.serving)]
        seen.members[0].withoutFilesSince = seen.now.monotonic - .seconds(60)
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.contains { $0.message.contains("the only voter") })
    }

    @Test func `rule 4: no backup is restored while unmanaged voters may have a quorum`() {
        var seen = cluster(of: 1, and: started).lost(0)
        seen.memberList = nil
        seen.backups = BackupObservation(store: "/backups")
        let now = seen.now.wall
        seen.backups?.last = BackupObservation.Summary(
            name: "b",
            time: now,
            revision: 1,
            size: 1,
            incarnation: 1,
            generation: 1
        )
        let found = plan(seen)
        #expect(found.steps.isEmpty && found.blockedBy == .everythingLost)
        #expect(found.reason.contains("`etcdctl snapshot save`"))
        #expect(seen.view.restoreToFetch == nil)
        #expect(seen.with { $0.unmanagedVoters = nil }.view.restoreToFetch != nil)
    }

    @Test
    func `quorum recovery begins after five minutes if a needed unmanaged voter never starts`() {
        var seen = leaderless(cluster(of: 1, and: absent).with { $0.unmanagedVoters = nil })
        seen.unmanagedSince = ["f9": seen.now.monotonic - .seconds(299)]
        #expect(seen.observedUnmanagedVoters(seen.known) == [])
        let note = plan(seen).notes.first { $0.reason == .unknownMember }
        #expect(note?.message.contains("start it at") == true)
        #expect(!plan(seen).steps.contains(.rebuild(.beginRecovery)))
        seen.unmanagedSince = ["f9": seen.now.monotonic - .seconds(300)]
        #expect(seen.observedUnmanagedVoters(seen.known) == [absent])
        #expect(
            plan(seen.with { $0.unmanagedVoters = [absent] }).steps == [.rebuild(.beginRecovery)]
        )
        // With three managed voters, one of them must fail as well before a recovery begins.
        let three = cluster(of: 3, and: absent)
        #expect(!ClusterView(three.known, three.ended(0)).hasLostQuorum)
        let two = leaderless(three.lost(1))
        #expect(plan(two).steps == [.rebuild(.beginRecovery)])
    }

    @Test
    func `rule 5: a recovery needs a user's consent if an unmanaged voter may have newer data`() {
        let seen = leaderless(cluster(of: 3, and: started).lost(1).lost(2))
        #expect(plan(seen).blockedBy == .quorumLost && plan(seen).steps.isEmpty)
        let agreed = seen.with { record in
            let name = "etcd-operator.dev/recover-cluster"
            record.accepted.metadata.annotations[name] = record.clusterID
        }
        #expect(plan(agreed).steps == [.rebuild(.beginRecovery)])
    }

    @Test func `a recovery needs a user's consent when an election needs an unmanaged voter`() {
        let seen = leaderless(cluster(of: 1, and: started))
        #expect(plan(seen).blockedBy == .quorumLost)
        let agreed = seen.with { record in
            let name = "etcd-operator.dev/recover-cluster"
            record.accepted.metadata.annotations[name] = record.clusterID
        }
        #expect(plan(agreed).steps == [.rebuild(.beginRecovery)])
        // The unmanaged voter responds, so the others will elect a leader.
        var reached = seen
        reached.unmanagedProbes = ["f8": Probe(.serving)]
        #expect(plan(reached).blockedBy != .quorumLost)
    }

    @Test func `a restore of a cluster with an unmanaged voter advises etcdctl member remove`() {
        var seen = cluster(of: 3, and: started)
        var restore = ClusterSpec.Restore()
        (restore.id, restore.file) = ("r1", "/b.db")
        seen.spec.restore = restore
        let note = plan(seen).notes.first { $0.reason == .restoreFailed }
        #expect(note?.message.contains("etcdctl member remove f8") == true)
    }
}
