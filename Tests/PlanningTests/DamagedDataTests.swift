import ClusterAPI
import ClusterModel
import Rules
import Testing

/// What happens to data that is corrupt, but still in place.
@Suite struct DamagedDataTests {
    private let damaged = DirectoryState.damaged("crc mismatch")

    /// Three stopped voters with these directories, long after the loss.
    private func stopped(_ states: DirectoryState..., hasBackup: Bool = true) -> Observation {
        var seen = Orders.healthy()
        for (index, state) in states.enumerated() { seen = seen.lost(index, state) }
        (seen.memberList, seen.quorumLostSince) = (nil, .zero)
        guard hasBackup else { return seen }
        seen.spec.backup.store.folder = "/backups"
        seen.backups = BackupObservation(store: "/backups")
        seen.backups?.last = BackupTests.last(ago: 60)
        return seen
    }

    private func approved(_ seen: Observation) -> Observation {
        let id = seen.known.clusterID
        return seen.with {
            $0.accepted.metadata.annotations["etcd-operator.dev/recover-cluster"] = id
        }
    }

    @Test(arguments: [DirectoryState.gone, .damaged("bad page")])
    func `several damaged voters and no other wait for a user`(third: DirectoryState) {
        let seen = stopped(damaged, damaged, third)
        let waiting = plan(seen)
        #expect(waiting.steps.isEmpty && waiting.blockedBy == .everythingLost)
        #expect(waiting.reason.contains("their machine"))
        #expect(waiting.reason.contains("recover-cluster"))
        #expect(seen.view.restoreToFetch == nil)
        #expect(approved(seen).view.restoreToFetch?.id == "data-loss-1")
    }

    @Test func `one damaged voter, or several beside an intact one, need no user`() {
        #expect(stopped(damaged, .gone, .gone).view.restoreToFetch?.id == "data-loss-1")
        var seen = Orders.healthy().lost(1, damaged).lost(2, damaged)
        seen.quorumLostSince = .zero
        #expect(plan(seen).steps == [.rebuild(.beginRecovery)])
    }

    /// A recovery or restore that has stopped the members.
    private func recovering(_ seen: Observation, restore id: String? = nil) -> Observation {
        var recovery = Recovery(why: "it is lost", at: Orders.now.wall)
        var seen = seen
        if let id {
            var wanted = ClusterSpec.Restore()
            wanted.id = id
            recovery.restore = PreparedRestore(wanted, tried: Orders.now.wall)
            recovery.restore?.revision = 7
            if id != "data-loss-1" { seen.spec.restore = wanted }
        }
        return seen.with { $0.advance(.beginSwitch(recovery)) }
    }

    private func examined(_ seen: Observation, _ result: ExaminedDamage) -> Observation {
        seen.with(0) { $0.examinedDamage = result }
    }

    private func readable(term: UInt64 = 2, index: UInt64 = 9) -> ExaminedDamage {
        .readable(WALEnd(term: term, index: index, commit: index))
    }

    /// The damaged orders-0 is the source, and has a snapshot if a revision is given.
    private func chosen(_ seen: Observation, revision: Int64? = nil) -> Observation {
        examined(seen, readable()).with { record in
            let end = WALEnd(term: 2, index: 9, commit: 9)
            record.chooseSurvivor("orders-0", walEnd: end, nonce: "")
            record.updateRecovery { $0.source?.isDamaged = true }
            guard let revision else { return }
            record.finishSurvivorSnapshot(
                Recovery.SourceSnapshot(snapshot: "s", hasHash: true, revision: revision, bump: 0),
                reportedRevision: 0,
                at: Orders.now.wall
            )
        }
    }

    private func choice(_ member: String?) -> [Step] { [.rebuild(.chooseSurvivor(member: member))] }

    private let examination: [Step] = [.rebuild(.examineDamage(member: "orders-0"))]

    @Test func `a recovery uses damaged data only if it is newer than every intact member's`() {
        let seen = recovering(stopped(damaged, .gone, .intact)).withWALs([2: (2, 9)])
        #expect(plan(seen).steps == examination)
        #expect(plan(examined(seen, readable(index: 10))).steps == choice("orders-0"))
        #expect(plan(examined(seen, readable(term: 3, index: 4))).steps == choice("orders-0"))
        let others: [ExaminedDamage] = [readable(), readable(term: 1, index: 20), .unreadable]
        for result in others { #expect(plan(examined(seen, result)).steps == choice("orders-2")) }
    }

    @Test func `an automatic restore reads damaged data first, and a requested one does not`() {
        let lost = stopped(damaged, .gone, .gone)
        let seen = recovering(lost, restore: "data-loss-1")
        #expect(plan(seen).steps == examination)
        #expect(plan(examined(seen, .failed(attempts: 59))).steps == examination)
        #expect(plan(examined(seen, .failed(attempts: 60))).steps == choice(nil))
        #expect(plan(examined(seen, .unreadable)).steps == choice(nil))
        #expect(plan(examined(seen, readable())).steps == choice("orders-0"))
        #expect(plan(recovering(lost, restore: "r1")).steps == choice(nil))
    }

    /// The backup has revision 7.
    @Test(arguments: [(Int64(6), true), (7, true), (8, false)])
    func `a backup is preferred to damaged data unless it is older`(revision: Int64, wins: Bool) {
        let restoring = recovering(stopped(damaged, .gone, .gone), restore: "data-loss-1")
        let restored = chosen(restoring, revision: revision)
        #expect((restored.known.activity.recovery?.restore != nil) == wins)
        let recovered = chosen(recovering(stopped(damaged, .gone, .intact)), revision: revision)
        #expect((recovered.view.restoreBeyondSurvivor != nil) == wins)
    }

    /// The snapshot ends at revision 5, and the member had intact records up to `newest`.
    private func incomplete(newest: Int64) -> Observation {
        let restoring = recovering(stopped(damaged, .gone, .gone), restore: "data-loss-1")
        var snapshot = Recovery.SourceSnapshot(snapshot: "s", hasHash: true, revision: 5, bump: 0)
        snapshot.dropped = Recovery.Dropped(what: "key /a", newestRevision: newest)
        return chosen(restoring).with { [snapshot] in
            $0.finishSurvivorSnapshot(snapshot, reportedRevision: 0, at: Orders.now.wall)
        }
    }

    @Test func `a user chooses between damaged records and newer intact ones`() {
        #expect(incomplete(newest: 7).known.activity.recovery?.restore != nil)
        var seen = incomplete(newest: 8)
        let waiting = plan(seen)
        #expect(waiting.steps.isEmpty && waiting.blockedBy == .everythingLost)
        #expect(waiting.reason.contains("key /a") && waiting.reason.contains("recover-cluster"))
        #expect(seen.view.restoreToFetch == nil)
        // The backup has revision 7, which is more than the snapshot.
        #expect(approved(seen).view.restoreToFetch?.id == "data-loss-1")
        seen.spec.restore = ClusterSpec.Restore()
        seen.spec.restore?.id = "r1"
        #expect(seen.view.restoreToFetch?.id == "r1")
    }

    @Test func `an intact member is preferred to newer data that lacks records`() {
        let newer = ExaminedDamage.incomplete(WALEnd(term: 2, index: 10, commit: 10))
        let seen = recovering(stopped(damaged, .gone, .intact)).withWALs([2: (2, 9)])
        #expect(plan(examined(seen, newer)).steps == choice("orders-2"))
        let alone = recovering(stopped(damaged, .gone, .gone), restore: "data-loss-1")
        #expect(plan(examined(alone, newer)).steps == choice("orders-0"))
    }

    @Test func `a damaged source is not skipped after failures, and a new operator rereads it`() {
        let seen = chosen(recovering(stopped(damaged, .gone, .gone), restore: "data-loss-1"))
        let failing = seen.with { $0.updateRecovery { $0.failedSalvages = 5 } }
        #expect(plan(failing).steps == [.rebuild(.salvage)])
        let forgotten = seen.with(0) { $0.examinedDamage = nil }
        #expect(plan(forgotten).steps == [.rebuild(.abandonSurvivor(damage: nil))])
    }

    @Test func `without a backup, damaged data is used once a user approves`() {
        let seen = stopped(damaged, .gone, .gone, hasBackup: false)
        #expect(plan(seen).blockedBy == .everythingLost)
        #expect(plan(seen).reason.contains("recover-cluster"))
        #expect(plan(approved(seen)).steps == [.rebuild(.beginRecovery)])
        #expect(plan(recovering(approved(seen))).steps == examination)
        // The recovery ends if nothing can be read, and does not begin again.
        let hopeless = examined(approved(seen), .unreadable)
        #expect(plan(recovering(hopeless)).steps == [.rebuild(.cancelRecovery)])
        #expect(plan(hopeless).blockedBy == .everythingLost)
        #expect(plan(hopeless).reason.contains("no member is left"))
    }
}
