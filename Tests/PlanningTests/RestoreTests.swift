import ClusterAPI
import ClusterModel
import Rules
import Testing

/// What a restore uses, when it runs, and how often (safety rules 1, restore once, and 2, fixed
/// restore target).
@Suite struct RestoreTests {
    private static func spec(_ change: (inout ClusterSpec.Restore) -> Void) -> ClusterSpec.Restore {
        var restore = ClusterSpec.Restore()
        restore.id = "back"
        restore.backup = "latest"
        change(&restore)
        return restore
    }

    /// The result of a fetch.
    private static func prepared(
        _ wanted: ClusterSpec.Restore,
        failures: Int = 0
    ) -> PreparedRestore {
        var prepared = PreparedRestore(wanted, tried: Orders.now.wall)
        prepared.failures = failures
        if failures > 0 {
            prepared.failure = "the store is away"
        } else {
            prepared.snapshot = "restore/snapshot-1.db"
            prepared.source = "backup full-1"
        }
        return prepared
    }

    private static func later(_ seconds: Int64, _ seen: Observation) -> Observation {
        var seen = seen
        seen.now.wall = Timestamp(seconds: seen.now.wall.seconds + seconds)
        seen.now.monotonic += .seconds(seconds)
        return seen
    }

    @Test func `editing a completed restore without a new ID is reported as RestoreIgnored`() {
        let wanted = Self.spec { _ in }
        var done = RestoreRecord(id: "back", begun: Orders.now.wall, source: "x", revision: 4)
        (done.isDone, done.request) = (true, Self.prepared(wanted).request)
        var seen = Orders.healthy().with { $0.restores = [done] }
        seen.spec.restore = wanted
        #expect(plan(seen).notes.isEmpty)
        // `allowOldUsers` is ignored when restore requests are compared.
        seen.spec.restore = Self.spec { $0.allowsOldUsers = true }
        #expect(plan(seen).notes.isEmpty)
        seen.spec.restore = Self.spec { $0.backup = "full-2" }
        #expect(plan(seen).notes.map(\.reason) == [.restoreIgnored])
        #expect(plan(seen).steps.isEmpty)
    }

    /// A cluster that was planned and never started, with a store for its backups.
    private static func new(_ policy: ClusterSpec.QuorumLoss.Policy = .automatic) -> Observation {
        var seen = Orders.cluster(
            Orders.record(.planned, launched: false),
            directory: .gone,
            running: false
        )
        seen.spec.backup.store.folder = "/backups"
        seen.spec.healing.dataLoss.policy = policy
        return seen.with { $0.accepted.spec = seen.spec }
    }

    @Test(arguments: [true, false])
    func `a restore to a future time fails permanently`(isNew: Bool) {
        var seen = isNew ? Self.new() : Orders.healthy()
        let wanted = Self.spec { $0.time = Orders.now.wall.advanced(by: .seconds(20)) }
        seen.spec.restore = wanted
        let facts = plan(seen).facts
        seen = Self.later(30, seen).with { $0.apply(facts) }
        for prepared in [nil, Self.prepared(wanted)] {
            seen.prepared = prepared
            #expect(plan(seen).steps.isEmpty && seen.view.restoreToFetch == nil)
            let shown = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
            #expect(shown.restore?.phase == .failed)
            #expect(shown.condition(.stalled)?.message.contains("was in the future") == true)
        }
        seen.spec.restore?.id = "again"
        #expect(seen.view.restoreToFetch == seen.spec.restore)
    }

    @Test(arguments: [5, 6] as [Int64])
    func `a failed restore to a revision is retried only if the cluster ever reached it`(
        revision: Int64
    ) {
        var seen = Orders.healthy()
        let wanted = Self.spec { $0.revision = revision }
        seen.spec.restore = wanted
        seen.prepared = Self.prepared(wanted, failures: 1)
        let facts = plan(seen).facts
        seen = seen.with { $0.apply(facts) }
        seen.prepared = nil
        #expect((seen.view.restoreToFetch != nil) == (revision == 5))
    }

    @Test
    func `a restore's history entry mentions spec.storage.quota if the data exceeds the quota`() {
        var prepared = Self.prepared(Self.spec { _ in })
        var spec = ClusterSpec()
        spec.engine = .etcd(version: nil, binary: "/usr/bin/etcd")
        for excess: Int64 in [-1, 1] {
            prepared.size = spec.storage.quota.bytes + excess
            let entry = RestoreRecord(prepared, under: spec, begun: Orders.now.wall)
            #expect(entry.source.contains("spec.storage.quota") == (excess > 0))
        }
    }

    @Test
    func `a new cluster does not bootstrap while it cannot run a job to look for its backups`() {
        var seen = Self.new()
        seen.backups = BackupObservation(store: "/backups")
        seen.backupsAbsence = UnavailableReason("Secret s3 does not exist", isTransient: false)
        let waiting = plan(seen)
        #expect(waiting.steps.isEmpty && waiting.jobs.isEmpty)
        #expect(waiting.notes.map(\.reason).contains(.bootstrapBlocked))
        let shown = status(of: seen, plan: waiting, failure: nil, previous: nil)
        #expect(shown.condition(.backupHealthy)?.reason == "BackupUnavailable")
    }

    @Test func `members keep serving until the backup is fetched, and then the restore begins`() {
        var seen = Orders.healthy()
        let wanted = Self.spec { _ in }
        seen.spec.restore = wanted
        #expect(seen.view.restoreToFetch == wanted)
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.map(\.reason).contains(.restorePreparing))

        let ready = Self.prepared(wanted)
        seen.prepared = ready
        #expect(seen.view.restoreToFetch == nil)
        #expect(plan(seen).steps == [.rebuild(.beginRestore(ready))])
        // A paused cluster is left alone.
        seen.spec.paused = true
        #expect(plan(seen).steps.isEmpty && seen.view.restoreToFetch == nil)
    }

    @Test func `no restore begins while a member's data is unreadable or used by another process`()
    {
        var seen = Orders.healthy()
        let wanted = Self.spec { _ in }
        seen.spec.restore = wanted
        seen.prepared = Self.prepared(wanted)
        // Otherwise all members would be stopped, and the restore would then wait.
        let unread = seen.with(2) { $0.directory = .unknown("input/output error") }
        #expect(plan(unread).steps.isEmpty)
        #expect(plan(unread).notes.contains { $0.reason == .restoreFailed })
        let held = seen.ended(1).with(1) { $0.process = .foreign("process 99") }
        #expect(plan(held).notes.contains { $0.reason == .restoreFailed })
    }

    @Test func `a fetched snapshot is deleted when spec.restore is removed`() {
        var seen = Orders.healthy()
        let wanted = Self.spec { _ in }
        seen.spec.restore = wanted
        seen.prepared = Self.prepared(wanted)
        #expect(!plan(seen).dropsFetchedSnapshot)
        seen.spec.restore = nil
        #expect(plan(seen).dropsFetchedSnapshot)
        seen.prepared = nil
        #expect(!plan(seen).dropsFetchedSnapshot)
    }

    @Test func `a backup that another process is fetching is not fetched a second time`() {
        var seen = Orders.healthy()
        seen.spec.restore = Self.spec { _ in }
        seen.fetching = "fetching full-1 1.0 MiB of 2.0 MiB"
        #expect(seen.view.restoreToFetch == nil)
        let told = status(of: seen, plan: plan(seen), failure: nil, previous: nil).restore
        #expect(told?.phase == .preparing && told?.message == seen.fetching)
    }

    @Test func `the status lists restores newest first, with the time of the restored data`() {
        let restores = (1...12).map { number in
            var restore = RestoreRecord(
                id: "r\(number)",
                begun: Orders.now.wall,
                source: "backup full-1",
                revision: 4
            )
            (restore.isDone, restore.asOf) = (true, Timestamp(seconds: 7))
            (restore.asked, restore.served) = (Timestamp(seconds: 10), Timestamp(seconds: 12))
            return restore
        }
        var seen = Orders.healthy().with { $0.restores = restores }
        func told() -> ClusterStatus {
            status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        }
        #expect(told().restores?.map(\.id).first == "r12" && told().restores?.count == 10)
        #expect(told().restore?.phase == .done && told().restore?.seconds == 2)
        #expect(told().restore?.authAsOf == Timestamp(seconds: 7))
        seen = seen.with { $0.restores?[11].served = nil }
        #expect(told().restore?.phase == .restoring)
    }

    @Test func `rule 1: a completed restore ID does not run again, even if its backup is edited`() {
        var seen = Orders.healthy()
        let wanted = Self.spec { _ in }
        seen.spec.restore = wanted
        seen.prepared = Self.prepared(wanted)
        let done = RestoreRecord(id: "back", begun: Orders.now.wall, source: "x", revision: 4)
        let after = seen.with { $0.restores = [done] }
        #expect(plan(after).steps.isEmpty && after.view.restoreToFetch == nil)
        var mended = after
        mended.spec.restore?.backup = "full-7"
        #expect(plan(mended).steps.isEmpty && mended.view.restoreToFetch == nil)
    }

    /// Three members that serve while a restore is in this phase.
    private static func restoring(_ phase: Recovery.Phase) -> Observation {
        let wanted = spec { _ in }
        var seen = Orders.healthy().with { record in
            record.advance(.beginSwitch(Recovery(why: "spec.restore back", at: Orders.now.wall)))
            record.updateRecovery {
                $0.phase = phase
                $0.restore = prepared(wanted)
            }
        }
        seen.spec.restore = wanted
        return seen
    }

    @Test func `the status of a running restore names its step`() {
        let entry = RestoreRecord(id: "back", begun: Orders.now.wall, source: "x", revision: 4)
        let seen = Self.restoring(.salvaging).with { $0.restores = [entry] }
        let reported = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(reported.restores?.first?.message == "from x; step 2 of 4: saving the current data")
    }

    @Test(arguments: [Recovery.Phase.stopping, .salvaging, .building, .retiring])
    func `rule 2: editing a restore in progress does not change it`(phase: Recovery.Phase) {
        let seen = Self.restoring(phase)
        var edited = seen
        edited.spec.restore?.backup = "full-2"
        #expect(!plan(seen).steps.isEmpty && plan(edited).steps == plan(seen).steps)
        #expect(edited.view.restoreToFetch == nil)
        // A new ID cancels the restore, until the new cluster has replaced the old one.
        edited.spec.restore?.id = "other"
        let steps = plan(edited).steps
        #expect(
            steps == (phase == .retiring ? [.rebuild(.retireOld)] : [.rebuild(.cancelRecovery)])
        )
    }

    @Test func `rule 7: a restore proceeds only after all members have stopped, the leader last`() {
        var seen = Self.restoring(.stopping)
        // The leader stops last, or etcd would wait seven seconds for a leadership transfer.
        for (index, running) in [(1, [1, 2]), (2, [2]), (0, [0])] {
            #expect(plan(seen).steps == [.stop(members: running.map { "orders-\($0)" })])
            seen = seen.ended(index, .stopped)
        }
        let held = seen.with(1) { $0.process = .foreign("process 99") }
        #expect(plan(held).steps.isEmpty && plan(held).blockedBy == .foreignProcess)
        #expect(plan(seen.withWALs()).steps.map(\.kind) == ["SelectSurvivor"])
    }

    @Test func `rule 17: without quorum, a requested restore begins once its backup is fetched`() {
        var seen = Orders.healthy().lost(1).lost(2)
        let wanted = Self.spec { _ in }
        seen.quorumLostSince = .zero
        seen.spec.restore = wanted
        // Clients need not wait for a backup that may never come.
        #expect(seen.view.restoreToFetch == wanted)
        #expect(plan(seen).steps == [.rebuild(.beginRecovery)])
        seen.prepared = Self.prepared(wanted)
        #expect(plan(seen).steps == [.rebuild(.beginRestore(Self.prepared(wanted)))])
    }

    @Test
    func `rule 17: deleting a cluster during a restore stops its members and discards its data`() {
        var seen = Self.restoring(.stopping).with { $0.want(.deleted) }
            .undeclared
        #expect(plan(seen).steps == [.stop(members: ["orders-1", "orders-2"])])
        for index in 0..<3 { seen = seen.ended(index, .stopped) }
        #expect(plan(seen).steps == [.discard] && seen.view.restoreToFetch == nil)
    }

    @Test func `rule 1: a recreated cluster inherits earlier UIDs and user-requested restore IDs`()
    {
        var record = Orders.record(.planned, launched: false)
        let restores = ["back", "former-life", "data-loss-1"]
        let now = Orders.now.wall
        record.inherit(InheritedMetadata(uids: ["u1"], restores: restores, revision: 9), at: now)
        record.inherit(InheritedMetadata(uids: ["u0"], restores: ["back"], revision: 9), at: now)
        #expect(record.predecessors == ["u0", "u1"])
        // The other restores were automatic, and their IDs are used again.
        #expect(record.restores?.map(\.id) == ["back"] && record.restores?[0].isDone == true)
    }

    @Test func `a failed backup fetch is retried with backoff, or at once after an edit`() {
        var seen = Orders.healthy()
        let wanted = Self.spec { $0.backup = "full-1" }
        seen.spec.restore = wanted
        for (failures, pause) in [(1, 10), (2, 20), (5, 160), (9, 300)] as [(Int, Int64)] {
            seen.prepared = Self.prepared(wanted, failures: failures)
            #expect(Self.later(pause - 1, seen).view.restoreToFetch == nil)
            #expect(Self.later(pause, seen).view.restoreToFetch == wanted)
        }
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.contains { $0.message.contains("the store is away") })
        seen.spec.restore?.backup = "full-2"
        #expect(seen.view.restoreToFetch?.backup == "full-2")
    }

    @Test
    func `rule 11: a new cluster starts empty only once its backup store is known to be empty`() {
        let seen = Self.new()
        #expect(plan(seen).waitingFor == "the cluster's initial data")
        guard let question = seen.view.restoreToFetch else {
            Issue.record("the store is not asked")
            return
        }
        var asked = seen
        asked.prepared = Self.prepared(question, failures: 1)
        #expect(plan(asked).steps.isEmpty && plan(asked).reason == "the store is away")
        let past = Self.prepared(question)
        asked.prepared = past
        #expect(plan(asked).steps == [.rebuild(.beginRestore(past))])
        asked.prepared?.snapshot = ""
        #expect(plan(asked).steps.first == .begin && asked.view.restoreToFetch == nil)
    }

    @Test func `a new cluster's unreachable backup store is not reported as a failed restore`()
        throws
    {
        var seen = Self.new()
        let question = try #require(seen.view.restoreToFetch)
        #expect(plan(seen).notes.map(\.reason) == [.checkingBackupStore])
        seen.prepared = Self.prepared(question, failures: 1)
        let reported = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(reported.restore == nil)
        #expect(reported.condition(.ready)?.reason == "BootstrapBlocked")
        #expect(
            reported.conditions.allSatisfy { !$0.message.contains(RestoreOrigin.earlierClusterID) }
        )
    }

    @Test func `any spec edit ends the backoff of a failed backup fetch`() throws {
        var seen = Self.new()
        let question = try #require(seen.view.restoreToFetch)
        var failed = Self.prepared(question, failures: 9)
        failed.generation = seen.generation
        seen.prepared = failed
        #expect(Self.later(2, seen).view.restoreToFetch == nil)
        seen.generation += 1
        #expect(Self.later(2, seen).view.restoreToFetch == question)
    }

    @Test func `a restore cannot be undone before it has finished`() {
        let wanted = Self.spec { _ in }
        var record = Orders.record(.serving)
        #expect(record.obstacleToUndo(declared: wanted)?.contains("remove spec.restore") == true)
        let running = Self.restoring(.salvaging).known
        #expect(running.obstacleToUndo(declared: wanted)?.contains("in progress") == true)
        record.restores = [
            RestoreRecord(id: "back", begun: Orders.now.wall, source: "", revision: 4)
        ]
        #expect(record.obstacleToUndo(declared: wanted) == nil)
    }

    @Test
    func `a new cluster looks for no backup if it has no store or its dataLoss policy is Never`() {
        #expect(plan(Self.new(.never)).steps.first == .begin)
        var seen = Self.new()
        seen.spec.backup = ClusterSpec.Backup()
        seen = seen.with { $0.accepted.spec = seen.spec }
        #expect(plan(seen).steps.first == .begin)
    }

    @Test func `total data loss restores the newest backup only under the Automatic policy`() {
        var seen = Orders.healthy().lost(0).lost(1).lost(2)
        seen.quorumLostSince = .zero
        seen.backups = BackupObservation(store: "/backups")
        #expect(seen.view.restoreToFetch == nil)
        seen.backups?.last = BackupTests.last(ago: 60)
        #expect(seen.view.restoreToFetch?.id == "data-loss-\(seen.known.incarnation)")
        for policy in [ClusterSpec.QuorumLoss.Policy.manual, .never] {
            var other = seen
            other.spec.healing.dataLoss.policy = policy
            #expect(other.view.restoreToFetch == nil)
        }
        // A member that may return has newer data than any backup.
        #expect(seen.with(1) { $0.directory = .intact }.view.restoreToFetch == nil)
        #expect(seen.with(1) { $0.directory = .unknown("EIO") }.view.restoreToFetch == nil)
        seen.quorumLostSince = seen.now.monotonic - .seconds(1)
        #expect(seen.view.restoreToFetch == nil)
    }

    @Test func `a failing requested restore does not block the automatic one after data loss`()
        throws
    {
        var seen = Orders.healthy().lost(0).lost(1).lost(2)
        seen.quorumLostSince = .zero
        seen.backups = BackupObservation(store: "/backups")
        seen.backups?.last = BackupTests.last(ago: 60)
        let rescue = try #require(seen.view.restoreToFetch)
        let wanted = Self.spec { $0.file = "/mistyped.db" }
        seen.spec.restore = wanted
        #expect(seen.view.restoreToFetch == wanted)
        seen.prepared = Self.prepared(wanted, failures: 1)
        #expect(Self.later(9, seen).view.restoreToFetch == nil)
        #expect(Self.later(10, seen).view.restoreToFetch == rescue)
        seen.prepared = Self.prepared(rescue)
        #expect(plan(seen).steps == [.rebuild(.beginRestore(Self.prepared(rescue)))])
        // If both fail, they are retried in turn, since a user may fix either.
        seen.prepared = Self.prepared(rescue, failures: 1)
        #expect(seen.view.restoreToFetch == wanted)
    }

    @Test func `a backup fetched for an earlier, temporary data loss is not used for a later one`()
        throws
    {
        var seen = Orders.healthy().lost(0).lost(1).lost(2)
        seen.quorumLostSince = .zero
        seen.backups = BackupObservation(store: "/backups")
        seen.backups?.last = BackupTests.last(ago: 60)
        let wanted = try #require(seen.view.restoreToFetch)
        seen.prepared = Self.prepared(wanted)
        #expect(seen.view.restoreToFetch == nil)
        // The disks came back, and an hour later they are gone for good.
        seen = Self.later(3600, seen)
        #expect(seen.view.restoreToFetch == nil)
        seen.backups?.last = BackupTests.last(ago: -1800)
        #expect(seen.view.restoreToFetch == wanted)
    }
}
