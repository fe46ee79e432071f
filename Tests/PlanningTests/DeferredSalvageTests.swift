import ClusterAPI
import ClusterModel
import Rules
import Testing

/// A restore that saves the old data from the trash (safety rules 7, 8 and 28).
@Suite struct DeferredSalvageTests {
    private let save = Step.rebuild(.saveReplacedData(restore: "back"))
    private let skip = Step.rebuild(.skipReplacedData(restore: "back"))

    private func wanted(_ id: String = "back") -> ClusterSpec.Restore {
        var restore = ClusterSpec.Restore()
        restore.id = id
        return restore
    }

    private func prepared(_ id: String = "back") -> PreparedRestore {
        PreparedRestore(wanted(id), tried: Orders.now.wall)
    }

    /// A stopped cluster whose survivor, `orders-1`, has just been selected.
    private func selected(lastIndex: UInt64) -> Observation {
        var seen = Orders.cluster(Orders.record(.serving), running: false)
            .withWALs([0: (2, 7), 1: (2, lastIndex), 2: (2, 8)])
        seen.spec.restore = wanted()
        var record = seen.known
        record.advance(.beginSwitch(Recovery(why: "restoring", at: Orders.now.wall)))
        record.updateRecovery {
            $0.restore = prepared()
            $0.deferred = DeferredSafetyBackup(revision: 3_000_000_000, appliedIndex: 6)
        }
        let end = WALEnd(term: 2, index: lastIndex, commit: 1)
        record.chooseSurvivor("orders-1", walEnd: end, nonce: "n")
        record.deferSafetyBackupIfPossible(seen)
        seen.record = .read(record)
        return seen
    }

    private func unsaved() -> Observation {
        var seen = Orders.healthy()
        seen.unsavedData = UnsavedData(restore: "back")
        return seen
    }

    @Test
    func `backing up the old data is deferred only in a user-requested restore with quorum`() {
        var seen = Orders.healthy().with(0) { $0.probe.appliedIndex = 9 }
        let expected = DeferredSafetyBackup(revision: 5, appliedIndex: 9)
        #expect(DeferredSafetyBackup(for: prepared(), seen) == expected)
        #expect(DeferredSafetyBackup(for: prepared("data-loss-1"), seen) == nil)
        seen = seen.lost(1).lost(2)
        #expect(DeferredSafetyBackup(for: prepared(), seen) == nil)
    }

    @Test func `rule 28: a restored cluster starts above the revision seen when the restore began`()
        throws
    {
        let seen = selected(lastIndex: 9)
        #expect(plan(seen).steps == [.rebuild(.buildSeed)])
        let recovery = try #require(seen.known.activity.recovery)
        #expect(recovery.deferred?.members == ["orders-1", "orders-2", "orders-0"])
        let bump: Int64? = recovery.seedSnapshot(reportedRevision: 0)?.bump
        #expect(bump == 4_000_000_000)
    }

    @Test
    func `a restore defers the old data's backup, unless a member lost data or 10 minutes pass`() {
        var seen = Orders.cluster(Orders.record(.serving), running: false).with { record in
            record.advance(.beginSwitch(Recovery(why: "restoring", at: Orders.now.wall)))
            record.updateRecovery {
                $0.restore = prepared()
                $0.deferred = DeferredSafetyBackup(revision: 5, appliedIndex: 6)
            }
        }
        seen.spec.restore = wanted()
        #expect(!needsWALEnds(seen) && plan(seen).steps == [.rebuild(.deferSalvage)])
        #expect(needsWALEnds(seen.lost(2)))
        seen.now.wall = seen.now.wall.advanced(by: .seconds(600))
        #expect(needsWALEnds(seen))
    }

    @Test func `rule 3: the backup of pre-restore data prefers the member with the newest WAL`() {
        let ends = [
            "a": WALEnd(term: 2, index: 9, commit: 1), "c": WALEnd(term: 3, index: 4, commit: 1),
        ]
        #expect(DeferredSafetyBackup.rank(["b", "a", "c"], by: ends) == ["c", "a", "b"])
    }

    @Test
    func `the backup of pre-restore data waits up to two minutes for new members to be added`() {
        var done = RestoreRecord(id: "back", begun: Orders.now.wall, source: "x", revision: 4)
        (done.isDone, done.asked, done.served) = (true, Orders.now.wall, Orders.now.wall)
        var seen = unsaved().with { $0.restores = [done] }
        #expect(plan(seen).steps == [save])
        seen.spec.replicas = 5
        #expect(plan(seen).steps == [.allocateMember])
        seen.now.wall = seen.now.wall.advanced(by: .seconds(120))
        #expect(plan(seen).steps == [save])
    }

    @Test
    func `rule 28: a restore first backs up old data if the WAL is far past the applied index`() {
        #expect(plan(selected(lastIndex: 600_000_000)).steps == [.rebuild(.salvage)])
    }

    @Test func `a member that loses its data is no longer used to back up the pre-restore data`() {
        let seen = selected(lastIndex: 9).with(1) { $0.directory = .gone }
        #expect(plan(seen).steps == [.rebuild(.abandonSurvivor(damage: nil))])
    }

    @Test
    func `pre-restore data is backed up once the restored cluster serves, before its own backup`() {
        var seen = unsaved()
        seen.backups = BackupObservation(store: "/backups")
        seen.backups?.hasUnsaved = true
        seen.backups?.looked = Orders.now.wall
        #expect(plan(seen).steps == [save] && plan(seen).jobs.isEmpty)
        seen.runningStep = save
        #expect(plan(seen).steps.isEmpty && plan(seen).jobs.isEmpty)
        seen.runningStep = nil
        seen.unsavedData = nil
        #expect(plan(seen).jobs == [.take(BackupJobRequest("the cluster has no backup yet"))])
        #expect(!plan(unsaved().ended(1).ended(2)).steps.contains(save))
    }

    @Test
    func `a restored cluster that lacks replicas is not Running while its old data is backed up`() {
        var seen = unsaved()
        #expect(plan(seen).phase == .running)
        seen.spec.replicas = 5
        #expect(plan(seen).steps == [save] && plan(seen).phase != .running)
        seen.runningStep = save
        #expect(plan(seen).phase != .running)
    }

    @Test
    func `a failed backup of pre-restore data is retried after a minute, up to five attempts`() {
        var seen = unsaved()
        seen.unsavedData?.failures = 4
        seen.unsavedData?.lastFailure = Recovery.Failure(message: "killed", isDamage: false)
        seen.unsavedData?.failedAt = Orders.now.monotonic - .seconds(59)
        #expect(!plan(seen).steps.contains(save))
        seen.unsavedData?.failedAt = Orders.now.monotonic - .seconds(60)
        #expect(plan(seen).steps == [save])
        seen.unsavedData?.failures = 5
        #expect(plan(seen).steps == [skip])
        seen.unsavedData?.failures = 0
        seen.unsavedData?.lastFailure?.isDamage = true
        #expect(plan(seen).steps == [skip])
    }

    @Test func `a cluster's deletion waits for a running backup of its pre-restore data`() {
        let stopped = Orders.cluster(Orders.record(.serving), running: false)
        var seen = stopped.with { $0.want(.deleted) }.undeclared
        #expect(plan(seen).steps == [.discard])
        seen.runningStep = save
        #expect(plan(seen).steps.isEmpty && plan(seen).waitingFor == save.end)
    }
}
