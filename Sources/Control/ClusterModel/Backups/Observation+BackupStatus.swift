package import ClusterAPI

extension Observation {
    package func backupRequestStatus(_ request: String) -> EtcdBackup.Status {
        func pending(_ message: String?, hasFailed: Bool) -> EtcdBackup.Status {
            var status = EtcdBackup.Status(.pending, message: message)
            status.reason = hasFailed ? Reason.backupFailed.rawValue : nil
            return status
        }
        guard let backups else {
            let message = "cluster \(name) has no spec.backup.store"
            return pending(message, hasFailed: !spec.backup.store.isThere)
        }
        guard let backup = backups.requested[request] else {
            let wait = backupsAbsence?.message ?? backups.underWay
            let hasFailed = wait == nil && backups.failure != nil
            return pending(wait ?? backups.failure ?? backupObstacle, hasFailed: hasFailed)
        }
        var status = EtcdBackup.Status(.taken)
        status.backup = backup.name
        status.time = backup.time
        status.revision = backup.revision
        status.size = backup.size
        if backup.isGone == true { status.message = EtcdBackup.Status.expiredMessage }
        return status
    }

    /// Why no backup job can run, unless that will pass by itself.
    package var backupsBlocker: String? {
        guard let absence = backupsAbsence, !absence.isTransient else { return nil }
        return absence.message
    }

    /// Why no backup can be taken now; nil if one can.
    private var backupObstacle: String? {
        if let obstacle = obstacle(to: .backups) { return obstacle.message }
        if spec.replicas == 0 { return "the cluster is down" }
        return VoterSet(self).hasQuorum ? nil : lackOfQuorum
    }

    /// Nil if the spec names no store.
    var backupStatus: BackupStatus? {
        guard let backups else { return nil }
        var status = BackupStatus(store: backups.store)
        if case .read(let record) = record, record.activity.hasBootstrapped {
            status.timeline = record.timelineName
        }
        status.count = backups.count
        status.last = backups.last?.name
        status.time = backups.last?.time
        status.revision = backups.last?.revision
        status.size = backups.last?.size
        status.next = backups.next
        status.failures = backups.failures > 0 ? backups.failures : nil
        status.underWay = backups.underWay ?? backups.drilling
        let problem: String? = backups.problems.first ?? backups.unreadable
        status.message = backups.failure ?? problem ?? backups.zoneProblem
        let primary = backups.failure(ofStore: 0).map { "the primary store is failing: \($0)" }
        status.message = backupsBlocker ?? status.message ?? primary ?? backups.warnings.first
        status.secondary = backups.secondaryStatus
        if spec.backup.continuous.isEnabled, let log = backups.log {
            let gap = log.gap(at: now.wall) ?? backups.closedGap
            status.log = BackupStatus.Log(
                first: log.first,
                revision: log.revision,
                time: log.time,
                message: log.failure ?? backups.logNeeds ?? gap
            )
        }
        status.recoverable = backups.recoverable(isContinuous: spec.backup.continuous.isEnabled)
        status.drill = drillStatus
        return status
    }

    /// The BackupHealthy condition: whether a recent enough backup exists, and if not, why.
    package func backupHealth(_ backups: BackupObservation) -> ConditionValue {
        if let absence = backupsAbsence, !absence.isTransient || backups.last == nil {
            return (absence.isTransient ? .unknown : .false, .backupUnavailable, absence.message)
        }
        if backups.isUnchecked == true {
            return (.unknown, .backupUnavailable, "the store's PVC is new, and not checked yet")
        }
        if spec.backup.continuous.isEnabled, let note = stopNote {
            return (.false, note.reason, note.message)
        }
        var trouble = backups.failure.map { ": \($0)" } ?? ""
        if let failure = backups.failure, backups.last != nil {
            let when = backups.tried.map { " at \(Timestamp(seconds: $0.seconds))" } ?? ""
            trouble = "; the last attempt\(when) failed: \(failure)"
        }
        if let supersession { return (.false, .superseded, supersession) }
        if let problem = backups.problems.first { return (.false, .backupDamaged, problem) }
        if let problem = backups.unreadable { return (.false, .storeFailing, problem) }
        if let refusal { return (.false, .backupFailing, refusal) }
        guard let last = backups.last else {
            if backups.isUnread { return (.unknown, .noBackup, "the store has not been read yet") }
            if backups.failure == nil {
                let why = backups.isReadOnly == true ? ", and may only read its store" : " yet"
                return (.unknown, .noBackup, "the cluster has no backup\(why)")
            }
            return (.false, .backupFailing, "the cluster has no backup\(trouble)")
        }
        if let problem = backups.unusable { return (.false, .storeFailing, problem) }
        if case .read(let record) = record, last.incarnation != record.incarnation {
            let what = "timeline \(record.timelineName) has no backup yet"
            if backups.failure == nil { return (.unknown, .noBackup, what) }
            return (.false, .backupFailing, what + trouble)
        }
        if let revert = revert(since: last, backups) { return (.false, .backupFailing, revert) }
        if let key = backups.missingKey {
            let what =
                "backup \(last.name) or its delta log needs encryption key \(key), which "
                + "spec.backup lacks"
            return (.false, .backupFailing, "\(what); put the key back, or take a new backup")
        }
        let objectives = spec.backup.objectives
        // Changes saved in the delta log count too.
        let log = spec.backup.continuous.isEnabled ? backups.log : nil
        if let log, lags(log, by: maxLogLag), log.failure != nil || hasHadTime(for: log) {
            let since = log.time.map { " since \($0)" } ?? ""
            let failure =
                log.failure
                ?? "the delta log writer is not making progress; check that the store responds"
            return (.false, .logFailing, "changes\(since) are not backed up: \(failure)")
        }
        if spec.backup.continuous.isEnabled, backups.failures > 0, let need = backups.logNeeds {
            // Segments saved in the meantime cannot be restored without that full backup.
            return (
                .false, .logFailing, "the delta log needs a new full backup: \(need)\(trouble)"
            )
        }
        let age = now.wall.since(max(last.time, log?.time ?? last.time))
        let isOverdue = backups.afterNext.map { $0 <= now.wall } ?? false
        let isLate = isOverdue || objectives.rpo > .zero && age > objectives.rpo
        let what = "the latest backup is \(last.name), at revision \(last.revision)"
        if isLate { return (.false, .backupOverdue, what + trouble) }
        if let problem = backups.storeProblem(before: now.wall.advanced(by: .zero - maxLogAge)) {
            return (.false, problem.reason, problem.message)
        }
        if objectives.rto > .zero, let (what, took, _) = lastRestore, took > objectives.rto {
            let what = "\(what) took \(took.approximateText)"
            return (.false, .restoreSlow, "\(what), which exceeds spec.backup.objectives.rto")
        }
        var unguarded = (backups.stores ?? []).filter(\.isUnguarded).map {
            "backup store \($0.place)"
        }
        if backups.isUnguarded { unguarded.append("this backup store") }
        let guarding: String =
            unguarded.map { "; \($0) cannot prevent concurrent writes by a second operator" }
            .joined()
        let zone = backups.zoneProblem.map { "; \($0)" } ?? ""
        let warnings = [backups.keyWarning].compactMap(\.self) + backups.warnings
        let notes = zone + warnings.map { "; \($0)" }.joined()
        return (.true, .backupTaken, what + trouble + guarding + notes)
    }

    /// Without a delta log, only the revision shows that the latest backup is of another history.
    package func revert(since last: BackupObservation.Summary, _ backups: BackupObservation)
        -> String?
    {
        // A backup that has just been taken may be newer than the members' probes.
        let isFresh = backups.tried.map { abs(now.wall.since($0).milliseconds) < 10_000 } ?? false
        guard !spec.backup.continuous.isEnabled, !isFresh,
            let revision = serving.compactMap(\.probe.revision).max(), revision < last.revision,
            VoterSet(self).hasQuorum
        else { return nil }
        return "backup \(last.name) is ahead of the cluster, whose disks went back to an earlier "
            + "state; take a backup to keep the present data, or stop the clients and restore "
            + "that one"
    }

    /// The log is far behind, although the cluster has served for long enough.
    package func hasLogStalled(_ log: LogObservation) -> Bool {
        lags(log, by: maxLogAge) && quorumSince.map { now.monotonic - $0 > maxLogAge } == true
    }

    private func lags(_ log: LogObservation, by limit: Duration) -> Bool {
        guard let time = log.time else { return true }
        let age = now.wall.since(time)
        // After the clock was set back, a failing log's last success stays in the future.
        return age > limit || age < .zero && log.failure != nil
    }

    /// A log that lags by more is reported.
    private var maxLogLag: Duration { spec.backup.continuous.flushInterval + .seconds(60) }

    /// A log that lags by more is no longer waited for.
    package var maxLogAge: Duration { spec.backup.continuous.flushInterval * 3 + .seconds(60) }

    /// The cluster has had a quorum for long enough that its log should have caught up.
    private func hasHadTime(for log: LogObservation) -> Bool {
        guard log.time != nil, let quorumSince, VoterSet(self).hasQuorum,
            backups?.isFollowed == true || ClusterView(self)?.isDeltaLogDue == true
        else { return false }
        return now.monotonic - quorumSince > maxLogLag
    }

    /// The latest timed restore or restore drill.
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
