import ClusterAPI
import ClusterModel
import Rules
import Testing

/// When a backup is due, and how backups are reported.
@Suite struct BackupTests {
    static func last(
        ago seconds: Int64,
        incarnation: Int = 1,
        generation: Int64 = 1
    ) -> BackupObservation.Summary {
        BackupObservation.Summary(
            name: "full-1",
            time: Timestamp(seconds: Orders.now.wall.seconds - seconds),
            revision: 7,
            size: 100,
            incarnation: incarnation,
            generation: generation
        )
    }

    /// A healthy cluster with a schedule, whose last backup is an hour old and whose next is due
    /// in so many seconds.
    private static func cluster(dueIn seconds: Int64 = 60) -> Observation {
        var seen = Orders.healthy()
        for index in seen.members.indices { seen.members[index].probe.revision = 7 }
        seen.spec.backup.store.folder = "/backups"
        seen.spec.backup.schedule = try? Schedule(parsing: "@hourly")
        seen.backups = BackupObservation(store: "/backups")
        seen.backups?.last = last(ago: 3600)
        seen.backups?.next = Timestamp(seconds: Orders.now.wall.seconds + seconds)
        seen.backups?.afterNext = Timestamp(seconds: Orders.now.wall.seconds + seconds + 3600)
        return seen
    }

    @Test func `a log that outgrows the database gets an extra backup, every ten minutes`() {
        func due(log: Int64, database: Int64, extraAgo: Int64? = nil, dueIn: Int64 = 60)
            -> BackupJobRequest?
        {
            var seen = Self.cluster(dueIn: dueIn)
            seen.spec.backup.continuous.isEnabled = true
            for index in seen.members.indices {
                seen.members[index].probe.dbSizeInUse = database << 20
            }
            seen.backups?.log = LogObservation(incarnation: 1, first: 7, revision: 7)
            seen.backups?.logSinceLast = log << 20
            seen.backups?.lastExtra = extraAgo.map { Self.last(ago: $0).time }
            return seen.view.dueBackup
        }
        #expect(due(log: 257, database: 1)?.isExtra == true)
        #expect(due(log: 256, database: 1) == nil)
        #expect(due(log: 400, database: 100) == nil)
        #expect(due(log: 401, database: 100)?.isExtra == true)
        #expect(due(log: 999, database: 1, extraAgo: 599) == nil)
        #expect(due(log: 999, database: 1, extraAgo: 600)?.isExtra == true)
        let scheduled = due(log: 999, database: 1, dueIn: 0)
        #expect(scheduled?.isScheduled == true && scheduled?.isExtra == nil)
    }

    @Test func `an emptied store has no recoverable range`() {
        var backups = BackupObservation(store: "/backups")
        backups.last = Self.last(ago: 60)
        #expect(backups.recoverable(isContinuous: false)?.to.revision == 7)
        backups.isEmptied = true
        #expect(backups.recoverable(isContinuous: false) == nil)
    }

    @Test func `a backup with a higher revision than its cluster is reported in BackupHealthy`() {
        var seen = Self.cluster()
        seen.backups?.last?.revision = 8
        let report = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(report.condition(.backupHealthy)?.message.contains("ahead of the cluster") == true)
    }

    @Test func `a backup is due on schedule, and when a new or restored cluster has none`() {
        #expect(Self.cluster().view.dueBackup == nil)
        #expect(Self.cluster(dueIn: 0).view.dueBackup?.reason.hasPrefix("scheduled for") == true)
        var none = Self.cluster()
        none.backups?.last = nil
        #expect(none.view.dueBackup?.reason == "the cluster has no backup yet")
        #expect(
            Self.cluster().with { $0.incarnation = 2 }.view.dueBackup?.reason
                == "the new timeline has no backup yet"
        )
    }

    @Test
    func `without a schedule, a first backup is due only if a pre-restore backup awaits upload`() {
        var seen = Self.cluster()
        seen.spec.backup.schedule = nil
        seen.backups?.last = nil
        seen.backups?.next = nil
        #expect(seen.view.dueBackup == nil)
        seen.backups?.hasUnsaved = true
        #expect(seen.view.dueBackup?.reason == "the cluster has no backup yet")
        seen.backups?.isReadOnly = true
        #expect(seen.view.dueBackup == nil)
        seen.backups?.isReadOnly = nil
        seen.backups?.last = Self.last(ago: 0)
        #expect(seen.view.dueBackup == nil)
    }

    @Test func `the backup store is checked every 15 minutes, and every minute while it fails`() {
        var seen = Self.cluster()
        seen.backups?.looked = Timestamp(seconds: Orders.now.wall.seconds - 899)
        #expect(!seen.view.isStoreCheckDue)
        seen.backups?.unusable = "the store is away"
        #expect(seen.view.isStoreCheckDue && Self.health(seen) == "False StoreFailing")
        seen.backups?.unusable = nil
        seen.backups?.looked = Timestamp(seconds: Orders.now.wall.seconds - 900)
        #expect(seen.view.isStoreCheckDue)
    }

    @Test func `an unreadable backup is not damage, and is checked again after a minute`() {
        var seen = Self.cluster()
        seen.backups?.looked = Timestamp(seconds: Orders.now.wall.seconds - 60)
        #expect(!seen.view.isStoreCheckDue)
        seen.backups?.unreadable = "full-2: it cannot be read: Permission denied"
        #expect(seen.view.isStoreCheckDue && Self.health(seen) == "False StoreFailing")
    }

    @Test func `a backup that keeps failing on another user's file is retried every minute`() {
        var seen = Self.cluster(dueIn: 0)
        seen.backups?.failures = 9
        seen.backups?.tried = Timestamp(seconds: Orders.now.wall.seconds - 60)
        seen.backups?.failure = "the store is away"
        #expect(seen.view.dueBackup == nil)
        seen.backups?.problem = Problem(.fileAccess, "the store is away")
        #expect(seen.view.dueBackup != nil)
    }

    private static func health(_ seen: Observation) -> String {
        let report = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        return report.condition(.backupHealthy).map { "\($0.status.rawValue) \($0.reason)" } ?? ""
    }

    @Test func `a restored cluster starts continuous backup as soon as it owns the backup store`() {
        var seen = Self.cluster().with { record in
            record.incarnation = 2
            record.origins = [TimelineOrigin(record.timeline, .restore, began: Orders.now.wall)]
        }
        seen.spec.backup.continuous.isEnabled = true
        seen.backups?.looked = Timestamp(seconds: Orders.now.wall.seconds - 1)
        #expect(seen.view.isStoreCheckDue && !seen.view.isDeltaLogDue)
        let timelineName = seen.known.timelineName
        seen.backups?.claimed = timelineName
        #expect(!seen.view.isStoreCheckDue && seen.view.isDeltaLogDue)
        #expect(Self.health(seen) == "Unknown NoBackup")
    }

    @Test
    func `BackupHealthy is False while a store lacks backups or an encryption key is missing`() {
        var seen = Self.cluster()
        var store = StoreObservation(place: "/backups")
        store.last = seen.backups?.last
        seen.backups?.stores = [store, store]
        #expect(Self.health(seen) == "True BackupTaken")
        seen.backups?.stores?[0].behindSince = Orders.now.wall
        #expect(Self.health(seen) == "True BackupTaken")
        seen.backups?.stores?[0].isFilling = true
        #expect(Self.health(seen) == "False StoreBehind")

        seen = Self.cluster()
        seen.backups?.missingKey = "1f2e"
        #expect(Self.health(seen) == "False BackupFailing" && seen.view.dueBackup != nil)
    }

    @Test func `the backup after a restore does not count as scheduled`() {
        #expect(Self.cluster(dueIn: 0).view.dueBackup?.isScheduled == true)
        #expect(Self.cluster().with { $0.incarnation = 2 }.view.dueBackup?.isScheduled == false)
    }

    @Test func `a delta log gap triggers a full backup, unless a later backup already covers it`() {
        var seen = Self.cluster()
        seen.spec.backup.continuous.isEnabled = true
        seen.backups?.log = LogObservation(incarnation: 1, first: 7, revision: 9)
        seen.backups?.log?.time = Orders.now.wall
        seen.backups?.logLoss = "a gap at revision 8"
        #expect(seen.view.dueBackup?.reason.contains("a gap at revision 8") == true)

        seen.backups?.logLoss = nil
        seen.backups?.closedGap = "a gap at revision 5"
        let closed = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(seen.view.dueBackup == nil)
        #expect(closed.backup?.log?.message == "a gap at revision 5")
        #expect(closed.condition(.backupHealthy)?.reason == "BackupTaken")
    }

    @Test
    func `continuous backup needs a full backup initially, after a compaction, and every day`() {
        var seen = Self.cluster()
        seen.spec.backup.schedule = nil
        seen.backups?.next = nil
        #expect(!seen.view.isDeltaLogDue)
        seen.spec.backup.continuous.isEnabled = true
        #expect(seen.view.isDeltaLogDue && seen.view.dueBackup == nil)
        seen.backups?.isFollowed = true
        #expect(!seen.view.isDeltaLogDue)

        var log = LogObservation(incarnation: 1, first: 7, revision: 9)
        (log.needsFull, log.need) = ("revision 10 is compacted", 77)
        seen.backups?.log = log
        seen.backups?.isFollowed = false
        #expect(!seen.view.isDeltaLogDue)
        #expect(seen.view.dueBackup?.reason.contains("revision 10 is compacted") == true)
        seen.backups?.answered = 77
        #expect(seen.view.isDeltaLogDue && seen.view.dueBackup == nil)

        seen.backups?.last = Self.last(ago: 86_400)
        #expect(
            seen.view.dueBackup?.reason == "the delta log spans 24 hours since the last full backup"
        )
        seen.backups?.last = nil
        #expect(
            !seen.view.isDeltaLogDue
                && seen.view.dueBackup?.reason == "the cluster has no backup yet"
        )
    }

    @Test func `each backup request triggers exactly one backup`() {
        var seen = Self.cluster()
        seen.backupRequests = ["first", "second"]
        #expect(seen.view.dueBackup?.request == "first")
        seen.backups?.failure = "the store is away"
        #expect(seen.backupRequestStatus("first").message == "the store is away")
        seen.backups?.requested["first"] = Self.last(ago: 0)
        #expect(seen.view.dueBackup?.request == "second")
        seen.backups?.requested["second"] = Self.last(ago: 0)
        #expect(seen.view.dueBackup == nil)
        #expect(seen.backupRequestStatus("first").phase == .taken)
        #expect(seen.backupRequestStatus("first").backup == "full-1")
        seen.backups = nil
        #expect(seen.backupRequestStatus("first").message?.contains("spec.backup.store") == true)
    }

    @Test func `rule 22: an etcd version change waits for a backup taken after the edit`() {
        var seen = Self.cluster().with { $0.accepted.metadata.generation = 2 }
        seen.spec.engine = .embedded(compatibility: "3.6")
        seen = seen.with { $0.accepted.spec = seen.spec }
        #expect(seen.view.dueBackup?.reason.hasPrefix("spec.engine.embedded.compatibility") == true)
        #expect(plan(seen).steps.isEmpty)
        seen.backups?.failure = "the store is away"
        let note = plan(seen).notes.first { $0.reason == .rolloutHeld }
        #expect(note?.message.contains("the store is away") == true)
        #expect(note?.message.contains("backupFirst: Never") == true)

        func begins(_ change: (inout Observation) -> Void) -> Bool {
            var other = seen
            change(&other)
            return plan(other).steps.contains { if case .beginRollout = $0 { true } else { false } }
        }
        #expect(!begins { _ in })
        #expect(begins { $0.backups?.last = Self.last(ago: 0, generation: 2) })
        #expect(begins { $0.spec.upgrade.backupFirst = .never })
        #expect(
            begins {
                $0.backups = nil
                $0.spec.backup = ClusterSpec.Backup()
            }
        )
        // A restart switches to whichever binary is installed.
        var restarted = Self.cluster().with { $0.accepted.metadata.generation = 2 }
        restarted.spec.restartedAt = "now"
        restarted = restarted.with { $0.accepted.spec = restarted.spec }
        #expect(restarted.view.dueBackup != nil && plan(restarted).steps.isEmpty)
        // Other changes do not wait for a backup.
        var other = Self.cluster().with { $0.accepted.metadata.generation = 2 }
        other.spec.settings.snapshotCount = 77
        #expect(plan(other).steps.count == 1 && other.view.dueBackup == nil)
    }

    @Test func `no backup starts without quorum, while down or paused, or during another backup`() {
        let due = Self.cluster(dueIn: 0)
        #expect(due.ended(0).ended(1).view.dueBackup == nil)
        #expect(due.ended(0).view.dueBackup != nil)
        #expect(due.with { $0.want(.down) }.view.dueBackup == nil)
        var paused = due
        paused.spec.paused = true
        #expect(paused.view.dueBackup == nil)
        var busy = due
        busy.backups?.underWay = "storing"
        #expect(busy.view.dueBackup == nil)
    }

    @Test func `a failed backup is retried with exponential backoff`() {
        var seen = Self.cluster(dueIn: 0)
        for (failures, pause) in [(1, 60), (2, 120), (9, 1800)] as [(Int, Int64)] {
            seen.backups?.failures = failures
            seen.backups?.tried = Timestamp(seconds: Orders.now.wall.seconds - pause + 1)
            #expect(seen.view.dueBackup == nil)
            seen.backups?.tried = Timestamp(seconds: Orders.now.wall.seconds - pause)
            #expect(seen.view.dueBackup != nil)
        }
    }

    @Test func `a backup dated in the future does not suspend the schedule`() {
        var seen = Self.cluster(dueIn: 30 * 86_400)
        seen.backups?.last = Self.last(ago: -29 * 86_400)
        #expect(seen.view.dueBackup?.reason == "the latest backup is dated in the future")
        seen.backups?.tried = Timestamp(seconds: Orders.now.wall.seconds - 59)
        #expect(seen.view.dueBackup == nil)
        seen.backups?.tried = Timestamp(seconds: Orders.now.wall.seconds - 60)
        #expect(seen.view.dueBackup != nil)
    }

    @Test func `BackupHealthy reports the most serious known backup problem`() {
        func condition(_ seen: Observation) -> Condition? {
            status(of: seen, plan: plan(seen), failure: nil, previous: nil)
                .condition(.backupHealthy)
        }
        func health(_ change: (inout BackupObservation) -> Void) -> Condition? {
            var seen = Self.cluster()
            var backups = BackupObservation(store: "/backups")
            backups.last = Self.last(ago: 7200)
            change(&backups)
            seen.backups = backups
            return condition(seen)
        }
        #expect(health { _ in }?.reason == "BackupTaken")
        #expect(health { $0.last = nil }?.status == .unknown)
        let failing = health {
            $0.last = nil
            $0.failure = "the store is away"
        }
        #expect(failing?.reason == "BackupFailing")
        #expect(failing?.message.contains("the store is away") == true)
        #expect(health { $0.afterNext = Orders.now.wall }?.reason == "BackupOverdue")
        #expect(health { $0.problems = ["full-1 is gone"] }?.reason == "BackupDamaged")
        var old = Self.cluster()
        old.spec.backup.objectives.rpo = .seconds(3000)
        #expect(condition(old)?.reason == "BackupOverdue")
        // The RPO is met, but a scheduled backup was missed.
        old.spec.backup.objectives.rpo = .seconds(86_400)
        #expect(condition(old)?.reason == "BackupTaken")
        old.backups?.afterNext = Orders.now.wall
        #expect(condition(old)?.reason == "BackupOverdue")

        var restore = RestoreRecord(id: "back", begun: Orders.now.wall, source: "x", revision: 4)
        restore.isDone = true
        restore.asked = Timestamp(seconds: 100)
        restore.served = Timestamp(seconds: 190)
        var slow = Self.cluster().with { $0.restores = [restore] }
        slow.spec.backup.objectives.rto = .seconds(90)
        #expect(condition(slow)?.status == .true)
        slow.spec.backup.objectives.rto = .seconds(89)
        #expect(condition(slow)?.reason == "RestoreSlow")
    }

    @Test func `rule 30: the backup that a restore used is kept for a week`() {
        var restore = RestoreRecord(id: "back", begun: Orders.now.wall, source: "x", revision: 4)
        restore.backup = "full-1"
        var record = Orders.record(.serving)
        record.restores = [restore]
        let week = Duration.seconds(7 * 86_400)
        #expect(record.lastRestoredBackup(at: Orders.now.wall) == "full-1")
        #expect(record.lastRestoredBackup(at: Orders.now.wall.advanced(by: week)) == nil)
    }

    @Test func `the recoverable range runs from a full backup to the last saved revision`() {
        func recoverable(_ seen: Observation) -> BackupStatus.Recoverable? {
            status(of: seen, plan: plan(seen), failure: nil, previous: nil).backup?.recoverable
        }
        var seen = Self.cluster()
        let last = Self.last(ago: 3600)
        var oldest = Self.last(ago: 7200)
        oldest.revision = 3
        seen.backups?.oldest = oldest
        let fulls = BackupStatus.Recoverable(
            from: .init(revision: 7, time: last.time),
            to: .init(revision: 7, time: last.time)
        )
        #expect(recoverable(seen) == fulls)

        seen.spec.backup.continuous.isEnabled = true
        seen.backups?.log = LogObservation(incarnation: 1, first: 3, revision: 9)
        seen.backups?.log?.time = Orders.now.wall
        let end = BackupStatus.Recoverable.Point(revision: 9, time: Orders.now.wall)
        #expect(recoverable(seen)?.to == end)
        #expect(recoverable(seen)?.from.revision == 3)
        // The delta log has restarted, and its full backup is still to come.
        seen.backups?.log?.first = 8
        #expect(recoverable(seen) == fulls)
        seen.backups?.last = nil
        #expect(recoverable(seen) == nil)
    }

    /// BackupHealthy for a delta log that was saved this many seconds ago. The newest backup is an
    /// hour old.
    private static func condition(
        logOf seconds: Int64,
        rpo: Duration,
        failure: String? = nil,
        quorumSince: Duration? = nil
    ) -> Condition? {
        var seen = cluster()
        seen.spec.backup.continuous.isEnabled = true
        seen.spec.backup.objectives.rpo = rpo
        seen.quorumSince = quorumSince
        seen.backups?.isFollowed = true
        var log = LogObservation(incarnation: 1, first: 7, revision: 9)
        log.time = Timestamp(seconds: Orders.now.wall.seconds - seconds)
        log.failure = failure
        seen.backups?.log = log
        return status(of: seen, plan: plan(seen), failure: nil, previous: nil)
            .condition(.backupHealthy)
    }

    @Test func `the delta log counts toward the RPO, and BackupHealthy fails if the log stalls`() {
        #expect(Self.condition(logOf: 50, rpo: .seconds(60))?.reason == "BackupTaken")
        #expect(Self.condition(logOf: 50, rpo: .seconds(40))?.reason == "BackupOverdue")
        let away = Self.condition(logOf: 600, rpo: .seconds(7200), failure: "the store is away")
        #expect(away?.reason == "LogFailing" && away?.status == .false)
        #expect(away?.message.contains("the store is away") == true)
        // A cluster that has just regained quorum has had no time to save its delta log.
        func silent(for time: Duration) -> String? {
            let since = Orders.now.monotonic - time
            return Self.condition(logOf: 600, rpo: .seconds(7200), quorumSince: since)?.reason
        }
        #expect(silent(for: .seconds(10)) == "BackupTaken")
        #expect(silent(for: .seconds(600)) == "LogFailing")
    }

    @Test func `a delta log gap that a backup has closed is reported for a day`() {
        func message(after seconds: Int64) -> String? {
            var seen = Self.cluster()
            seen.spec.backup.continuous.isEnabled = true
            var log = LogObservation(incarnation: 1, first: 7, revision: 9)
            log.gap = "revision 5 is compacted"
            log.gapTime = Timestamp(seconds: Orders.now.wall.seconds - seconds)
            seen.backups?.log = log
            return status(of: seen, plan: plan(seen), failure: nil, previous: nil)
                .backup?.log?.message
        }
        #expect(message(after: 86_399) == "revision 5 is compacted")
        #expect(message(after: 86_400) == nil)
    }

    @Test func `a delta log that has diverged from the cluster stays stopped until a restore`() {
        var seen = Self.cluster()
        seen.spec.backup.continuous.isEnabled = true
        seen.backups?.log = LogObservation(incarnation: 1, first: 7, revision: 9)
        #expect(seen.view.isDeltaLogDue)
        seen.backups?.log?.isAstray = true
        #expect(!seen.view.isDeltaLogDue)
        // A restore begins a new incarnation.
        seen.backups?.last = Self.last(ago: 0, incarnation: 2)
        #expect(seen.with { $0.incarnation = 2 }.view.isDeltaLogDue)
    }
}
