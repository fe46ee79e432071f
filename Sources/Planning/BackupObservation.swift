package import ClusterAPI

/// What is known of a cluster's backups without asking their store.
package struct BackupObservation: Hashable, Sendable {
    /// A backup, in short.
    package struct Summary: Hashable, Sendable, Codable {
        package var name: String
        package var time: Timestamp
        package var revision: Int64
        /// Bytes that it takes in the store.
        package var size: Int64
        /// The cluster's when it was taken.
        package var incarnation: Int
        /// The same of the spec that was accepted then.
        package var generation: Int64

        package init(
            name: String,
            time: Timestamp,
            revision: Int64,
            size: Int64,
            incarnation: Int,
            generation: Int64
        ) {
            self.name = name
            self.time = time
            self.revision = revision
            self.size = size
            self.incarnation = incarnation
            self.generation = generation
        }
    }

    /// Where they are, for people.
    package var store: String
    package var count = 0
    /// The newest that the store had whole.
    package var last: Summary?
    /// The oldest of the same life.
    package var oldest: Summary?
    /// Those that an `EtcdBackup` asked for, by its name; also when they are gone by now.
    package var requested: [String: Summary] = [:]
    /// The first time after the last one that the schedule names; nil where there is none.
    package var next: Timestamp?
    /// The time after that.
    package var afterNext: Timestamp?
    /// When the last try was begun.
    package var tried: Timestamp?
    /// When all of the store was last looked at.
    package var looked: Timestamp?
    /// How many tries in a row have failed.
    package var failures = 0
    /// Why the last try or look failed.
    package var failure: String?
    /// What the store has lost or changed.
    package var problems: [String] = []
    /// Conditions of the store that need attention but do not affect new backups.
    package var warnings: [String] = []
    /// What a restore replaced is still waiting to be stored.
    package var hasUnsaved = false
    /// Nothing keeps two operators from writing to the store at once.
    package var isUnguarded = false
    /// What is being done, while something is.
    package var underWay: String?
    /// How far the delta log is; nil where none was ever written.
    package var log: LogObservation?
    /// What the store has lost of the log since the last full backup.
    package var logLoss: String?
    /// A gap in the delta log that a full backup closed within the last day.
    package var closedGap: String?
    /// The need of the log (`LogObservation.need`) that the last full backup has met.
    package var answered: UInt32?
    /// Somebody writes it.
    package var isFollowed = false
    /// The last restore that was only made to see whether there could be one.
    package var drill: DrillObservation?
    /// The first time after it that the schedule of those names.
    package var nextDrill: Timestamp?
    /// What the present one does, while there is one.
    package var drilling: String?
    /// `spec.backup.timeZone`, where this machine does not know it.
    package var unknownZone: String?

    package init(store: String) {
        self.store = store
    }

    fileprivate var zoneProblem: String? {
        unknownZone.map {
            "time zone \($0) is unknown on this host, so the schedule uses UTC (install tzdata)"
        }
    }
}

/// A backup that is to be taken now.
package struct BackupOrder: Hashable, Sendable {
    /// Why, for people.
    package var reason: String
    /// The `EtcdBackup` that asks for it; nil: the schedule does, or the operator.
    package var request: String?
    /// `spec.backup.schedule` calls for it.
    package var isScheduled = false

    package init(_ reason: String, for request: String? = nil) {
        self.reason = reason
        self.request = request
    }
}

/// The backup that is to be taken now; nil when none is.
///
/// It runs beside everything else: nothing waits for it but a roll-out that needs one, and it takes
/// nothing away.
package func backupDue(_ seen: Observation) -> BackupOrder? {
    guard let backups = seen.backups, backups.underWay == nil,
        case .read(let record) = seen.record, record.phase == .bootstrapped,
        record.desired == .up, record.recovery == nil, !seen.spec.paused,
        Electorate(seen)?.hasQuorum == true
    else { return nil }
    let now = seen.now.wall
    if backups.failures > 0, let tried = backups.tried, tried <= now {
        // A minute, then two, up to half an hour.
        let pause = Duration.seconds(min(1800, 60 << min(backups.failures - 1, 5)))
        guard now.since(tried) >= pause else { return nil }
    }
    if let request = seen.backupRequests.first(where: { backups.requested[$0] == nil }) {
        return BackupOrder("requested by \(EtcdBackup.kind) \(request)", for: request)
    }
    if let edit = seen.editThatNeedsBackup(record) {
        return BackupOrder("\(edit) changed, which requires a backup before the rollout")
    }
    let isContinuous = seen.spec.backup.continuous.isEnabled
    // A new life is worth nothing to the store until it has a backup of it.
    let isNewLife = backups.last.map { $0.incarnation < record.incarnation } ?? false
    guard seen.spec.backup.schedule != nil || backups.hasUnsaved || isContinuous || isNewLife
    else { return nil }
    guard let last = backups.last, last.incarnation == record.incarnation else {
        return BackupOrder("the cluster has no backup yet")
    }
    if let drill = backups.drill, drill.hasFoundDamage, last.time < drill.time {
        return BackupOrder("the restore drill found a damaged backup")
    }
    if isContinuous, let needed = backups.logNeeds {
        return BackupOrder("the delta log needs a new full backup: \(needed)")
    }
    // Without a schedule the log would grow for ever, and so would the time that a restore takes.
    if seen.spec.backup.schedule == nil, isContinuous, now.since(last.time) >= .seconds(86_400) {
        return BackupOrder("the delta log spans 24 hours since the last full backup")
    }
    // A clock that had run far ahead must not keep the schedule silent until then.
    if last.time.since(now) > .seconds(300) {
        if let tried = backups.tried, tried <= now, now.since(tried) < .seconds(3600) { return nil }
        return BackupOrder("the latest backup is dated in the future")
    }
    guard let next = backups.next, next <= now else { return nil }
    var order = BackupOrder("scheduled for \(next)")
    order.isScheduled = true
    return order
}

/// Whether the delta log can be written now: it begins with a full backup.
package func logIsToBeWritten(_ seen: Observation) -> Bool {
    guard let backups = seen.backups, seen.spec.backup.continuous.isEnabled, !backups.isFollowed,
        !seen.spec.paused, case .read(let record) = seen.record, record.phase == .bootstrapped,
        record.desired == .up, record.recovery == nil,
        let last = backups.last, last.incarnation == record.incarnation
    else { return false }
    // Two histories would pass for one as soon as the cluster has as many revisions again.
    if let log = backups.log, log.incarnation == record.incarnation, log.isAstray == true {
        return false
    }
    return backups.logNeeds == nil && Electorate(seen)?.hasQuorum == true
}

extension BackupObservation {
    /// The last revision that the log of one of the cluster's lives brings back with all that there
    /// was at it; nil where nobody can tell.
    func logEnd(of incarnation: Int) -> Int64? {
        // The log may have a hole, and of users and roles it does not tell (safety rule 25). What
        // the store has lost does no harm: what is fetched is compared with the survivor.
        guard let log, log.incarnation == incarnation, log.isAstray != true,
            logNeeds == nil || logNeeds == logLoss
        else { return nil }
        return max(log.revision, log.saved ?? 0)
    }

    /// What full backups alone bring back.
    fileprivate var recoverable: BackupStatus.Recoverable? {
        guard let last else { return nil }
        let first = oldest ?? last
        return BackupStatus.Recoverable(
            from: .init(revision: first.revision, time: first.time),
            to: .init(revision: last.revision, time: last.time)
        )
    }

    /// Why the log needs a full backup that nobody has taken since; nil where it needs none.
    fileprivate var logNeeds: String? {
        guard let log, log.incarnation == last?.incarnation else { return nil }
        return (log.need == answered ? nil : log.needsFull) ?? logLoss
    }
}

/// Whether the store is to be looked at though no backup is due: what it has lost must be known
/// before somebody needs it.
package func storeIsToBeLookedAt(_ seen: Observation) -> Bool {
    guard let backups = seen.backups, backups.underWay == nil, !seen.spec.paused,
        case .read(let record) = seen.record, record.phase == .bootstrapped,
        record.desired != .deleted
    else { return false }
    guard let last = [backups.looked, backups.tried].compactMap(\.self).max() else { return true }
    let elapsed = seen.now.wall.since(last)
    // One lost segment makes all later ones useless until the next full backup.
    if seen.spec.backup.continuous.isEnabled, record.desired == .up {
        return elapsed >= .seconds(900)
    }
    return elapsed >= .seconds(backups.failure == nil ? 86_400 : 3600)
}

extension Observation {
    /// The field by whose edit members get another version of etcd, or another place on the
    /// network, while there is no backup that was taken since (safety rule 22). Nil: there is one,
    /// or none is needed.
    func editThatNeedsBackup(_ record: ClusterRecord) -> String? {
        guard spec.upgrade.backupFirst == .required, let backups, !record.isAdopting else {
            return nil
        }
        if let last = backups.last, last.incarnation == record.incarnation,
            last.generation >= record.accepted.metadata.generation
        {
            return nil
        }
        let applied = record.rollout?.target.spec ?? record.applied.spec
        return SpecDifference.all(from: applied, of: record, to: spec).first { $0.isUpgrade }?.path
    }

    /// What became of the backups that were asked for by an `EtcdBackup`, by its name.
    package func backupRequestStatus(_ request: String) -> EtcdBackup.Status {
        guard let backups else {
            return .init(.pending, message: "cluster \(name) has no spec.backup.store")
        }
        guard let backup = backups.requested[request] else {
            return .init(
                .pending,
                message: backups.underWay ?? backups.failure ?? hindranceToBackups
            )
        }
        var status = EtcdBackup.Status(.taken)
        status.backup = backup.name
        status.time = backup.time
        status.revision = backup.revision
        status.size = backup.size
        return status
    }

    /// Why none can be taken now; nil when one can.
    private var hindranceToBackups: String? {
        guard case .read(let record) = record, record.phase == .bootstrapped else {
            return "the cluster is not bootstrapped yet"
        }
        if spec.paused { return "the cluster is paused" }
        if record.desired != .up || spec.replicas == 0 { return "the cluster is down" }
        return Electorate(self)?.hasQuorum == true ? nil : "the cluster has no quorum"
    }

    /// What the status says of backups; nil where the spec names no store.
    var backupStatus: BackupStatus? {
        guard let backups else { return nil }
        var status = BackupStatus(store: backups.store)
        status.count = backups.count
        status.last = backups.last?.name
        status.time = backups.last?.time
        status.revision = backups.last?.revision
        status.size = backups.last?.size
        status.next = backups.next
        status.underWay = backups.underWay ?? backups.drilling
        status.message = backups.failure ?? backups.problems.first ?? backups.zoneProblem
        status.message = status.message ?? backups.warnings.first
        if spec.backup.continuous.isEnabled, let log = backups.log {
            let gap = log.gap(at: now.wall) ?? backups.closedGap
            status.log = BackupStatus.Log(
                first: log.first,
                revision: log.revision,
                time: log.time,
                message: log.failure ?? backups.logNeeds ?? gap
            )
        }
        status.recoverable = backups.recoverable
        if let log = status.log, backups.log?.incarnation == backups.last?.incarnation {
            status.recoverable?.extend(with: log)
        }
        status.drill = drillStatus
        return status
    }

    /// Whether there is a backup that is young enough, and if not, why.
    func backupHealth(
        _ backups: BackupObservation
    ) -> (status: Condition.Status, reason: String, message: String) {
        var trouble = backups.failure.map { ": \($0)" } ?? ""
        if let failure = backups.failure, backups.last != nil {
            let when = backups.tried.map { " at \(Timestamp(seconds: $0.seconds))" } ?? ""
            trouble = "; the last attempt\(when) failed: \(failure)"
        }
        if let problem = backups.problems.first { return (.false, "BackupDamaged", problem) }
        if let refusal { return (.false, "BackupFailing", refusal) }
        guard let last = backups.last else {
            if backups.failure == nil {
                return (.unknown, "NoBackup", "the cluster has no backup yet")
            }
            return (.false, "BackupFailing", "the cluster has no backup\(trouble)")
        }
        let objectives = spec.backup.objectives
        // What was saved since counts as well.
        let log = spec.backup.continuous.isEnabled ? backups.log : nil
        if let log, isOld(log), log.failure != nil || hasHadTime(for: log) {
            let since = log.time.map { " since \($0)" } ?? ""
            let failure = log.failure ?? "the delta log writer is not making progress"
            return (.false, "LogFailing", "changes\(since) are not backed up: \(failure)")
        }
        if spec.backup.continuous.isEnabled, backups.failures > 0, let need = backups.logNeeds {
            // What is saved meanwhile leads nowhere without it.
            return (
                .false, "LogFailing", "the delta log needs a new full backup: \(need)\(trouble)"
            )
        }
        let age = now.wall.since(max(last.time, log?.time ?? last.time))
        let isOverdue = backups.afterNext.map { $0 <= now.wall } ?? false
        let isLate = isOverdue || objectives.rpo > .zero && age > objectives.rpo
        let what = "the latest backup is \(last.name), at revision \(last.revision)"
        if isLate { return (.false, "BackupOverdue", what + trouble) }
        if objectives.rto > .zero, let (what, took, _) = lastRestore, took > objectives.rto {
            let what = "\(what) took \(took.approximateText)"
            return (.false, "RestoreSlow", "\(what), which exceeds spec.backup.objectives.rto")
        }
        let guarding =
            backups.isUnguarded
            ? "; this backup store cannot prevent concurrent writes by a second operator" : ""
        let zone = backups.zoneProblem.map { "; \($0)" } ?? ""
        let notes = zone + backups.warnings.map { "; \($0)" }.joined()
        return (.true, "BackupTaken", what + trouble + guarding + notes)
    }

    /// More than a minute and a few flushes are not in the store.
    private func isOld(_ log: LogObservation) -> Bool {
        guard let time = log.time else { return true }
        return now.wall.since(time) > mostAge
    }

    private var mostAge: Duration { spec.backup.continuous.flushInterval * 3 + .seconds(60) }

    /// The cluster has served for so long that its log should be younger.
    private func hasHadTime(for log: LogObservation) -> Bool {
        guard log.time != nil, let quorumSince, Electorate(self)?.hasQuorum == true,
            backups?.isFollowed == true || logIsToBeWritten(self)
        else { return false }
        return now.monotonic - quorumSince > mostAge
    }

    /// Also one that was only made to see how it goes.
    private var lastRestore: (what: String, took: Duration, begun: Timestamp)? {
        var known: [(what: String, took: Duration, begun: Timestamp)] = []
        if case .read(let record) = record {
            let last = record.restores?.last { $0.took != nil }
            if let last, let took = last.took {
                known.append(("restore \(last.id)", took, last.begun))
            }
        }
        if let drill = backups?.drill, drill.failure == nil {
            known.append(("the restore drill of \(drill.source)", drill.took, drill.time))
        }
        return known.max { $0.begun < $1.begun }
    }
}
