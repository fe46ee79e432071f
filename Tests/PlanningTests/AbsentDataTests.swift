import ClusterAPI
import ClusterModel
import Rules
import Testing

/// The operator rebuilds no cluster by itself while its lost data may still exist.
@Suite struct AbsentDataTests {
    /// These members' directories have been blank for long, and the cluster has a backup.
    private func missing(_ indices: Int..., as found: Whereabouts? = .absent("see /mnt"))
        -> Observation
    {
        var seen = Orders.healthy().with { record in
            for index in 0..<3 { record.members[index].hasLog = true }
        }
        for index in indices { seen = seen.lost(index).with(index) { $0.whereabouts = found } }
        if indices.count > 1 { (seen.memberList, seen.quorumLostSince) = (nil, .zero) }
        if indices.count > 2 {
            seen.backups = BackupObservation(store: "/backups")
            seen.backups?.last = BackupTests.last(ago: 60)
        }
        return seen
    }

    private func approved(_ seen: Observation) -> Observation {
        let id = seen.known.clusterID
        return seen.with { $0.accepted.metadata.annotations[ClusterRecord.approvalAnnotation] = id }
    }

    @Test func `rule 5: a recovery waits for absent data, and says where to look and how to go on`()
    {
        var seen = missing(1, 2)
        let waiting = plan(seen)
        #expect(waiting.steps.isEmpty && waiting.blockedBy == .quorumLost)
        #expect(waiting.reason.contains("may still exist (orders-1: see /mnt; orders-2: see /mnt)"))
        #expect(waiting.reason.contains("`etcd-operator recover orders`"))
        #expect(plan(approved(seen)).steps == [.rebuild(.beginRecovery)])
        seen.spec.healing.dataLoss.policy = .acceptLoss
        #expect(plan(seen).steps.isEmpty)
        seen.spec.healing.quorumLoss.policy = .acceptLoss
        #expect(plan(seen).steps == [.rebuild(.beginRecovery)])
    }

    @Test func `rollout status reports the wait, but not once it is approved`() throws {
        let seen = missing(1, 2)
        var report = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        report.observedGeneration = seen.known.accepted.metadata.generation
        let stall = try #require(report.condition(.stalled)).message
        #expect(RolloutProgress(seen.known, report, isCurrent: true) == .stalled(stall))
        let ready = try #require(report.condition(.ready)).message
        #expect(RolloutProgress(approved(seen).known, report, isCurrent: true) == .waiting(ready))
    }

    @Test func `rule 5: a restore of the latest backup waits for absent data`() {
        var seen = missing(0, 1, 2)
        #expect(seen.view.restoreToFetch == nil && plan(seen).blockedBy == .everythingLost)
        #expect(plan(seen).reason.contains("`etcd-operator recover orders`"))
        #expect(approved(seen).view.restoreToFetch?.id == "data-loss-1")
        seen.spec.healing.quorumLoss.policy = .acceptLoss
        #expect(seen.view.restoreToFetch == nil)
        seen.spec.healing.dataLoss.policy = .acceptLoss
        #expect(seen.view.restoreToFetch?.id == "data-loss-1")
    }

    @Test func `one absent copy holds a recovery, and damaged or destroyed ones do not`() {
        #expect(plan(missing(1, 2).lost(1)).blockedBy == .quorumLost)
        #expect(plan(missing(1, 2, as: nil)).blockedBy == .quorumLost)
        let damaged = missing(1, 2).lost(1).with(2) { $0.directory = .damaged("crc") }
        #expect(plan(damaged).steps == [.rebuild(.beginRecovery)])
    }

    @Test func `a quorum replaces a member whose data is absent`() {
        #expect(plan(missing(1)).steps.map(\.description) == ["mark orders-1 for removal"])
    }

    @Test func `a member whose data returns is started without a user`() {
        let back = missing(1, 2).with(2) { $0.directory = .intact }
        #expect(plan(back).steps == [.start(member: "orders-2", as: .existing)])
    }

    @Test func `a deletion that an operator saw is recorded until the member has data again`() {
        let facts = plan(missing(1, 2, as: .seenDeleted)).facts
        #expect(facts.contains(.seenDeleted(member: "orders-1", true)))
        // The next operator has seen nothing.
        let later = missing(1, 2).with { $0.apply(facts) }
        #expect(plan(later).steps == [.rebuild(.beginRecovery)])
        let back = plan(later.with(2) { $0.directory = .intact }).facts
        #expect(back.contains(.seenDeleted(member: "orders-2", false)))
        #expect(plan(later.with { $0.apply(back) }).blockedBy == .quorumLost)
    }

    @Test func `a recovery is canceled if data goes missing before the switch`() {
        let seen = missing(1, 2).ended(0).with { record in
            record.advance(.beginSwitch(Recovery(why: "it is lost", at: Orders.now.wall)))
        }
        #expect(plan(seen).steps == [.rebuild(.cancelRecovery)])
        #expect(plan(approved(seen).withWALs()).steps.map(\.kind) == ["SelectSurvivor"])
    }

    @Test func `neither AcceptLoss nor an approval stops a member that runs on deleted files`() {
        var seen = approved(missing(1, 2)).with(0) { member in
            (member.directory, member.whereabouts) = (.gone, .seenDeleted)
            member.probe = Probe(.noLeader)
        }
        seen.spec.healing.quorumLoss.policy = .acceptLoss
        #expect(plan(seen).steps.isEmpty && plan(seen).blockedBy == .dataVanished)
    }
}
