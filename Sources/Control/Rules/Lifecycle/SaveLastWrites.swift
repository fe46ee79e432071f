import ClusterAPI
import ClusterModel

/// The rules of a `PlannedStop`. Each stage has a time limit, so that no store can hold up a stop.
extension ClusterView {
    private static let flushLimit = Duration.seconds(5)
    private static let backupLimit = Duration.seconds(30)
    /// How long to wait for an unreachable member before the others are read without it.
    private static let exitLimit = Duration.seconds(15)
    private static let comparedRevisions: Int64 = 8

    /// Like `stopAll`, and saves the last writes on the way.
    func saveAndStopAll(because why: String, _ phase: Plan.Phase) -> Proposal? {
        let stopping = stopAll(because: why, phase)
        func set(_ stop: PlannedStop?) -> Proposal {
            .act(.setPlannedStop(stop), because: why, phase)
        }
        func wait(for what: String) -> Proposal {
            .wait(for: what, because: why, phase, recheckAfter: .milliseconds(200))
        }
        guard spec.backup.store.isThere, let backups = seen.backups else {
            return record.plannedStop == nil ? stopping : set(nil)
        }
        guard var stop = record.plannedStop, stop.stage != .withdrawing,
            stop.incarnation == record.incarnation
        else { return newStop(backups).map(set) ?? stopping }
        // No member has run, so the stop still stands.
        if stop.startAsked != nil { return set(stop.moved(to: stop.stage)) }
        if stop.isDeletion != (record.desired == .deleted) {
            stop.isDeletion.toggle()
            return set(stop.stage == .ended ? stop.moved(to: .saving) : stop)
        }
        switch stop.stage {
        case .flushing:
            if let awaited = awaitedFlush(stop, backups) { return wait(for: awaited) }
            return set(stoppingStage(of: stop))
        case .stopping:
            let isLate = seen.stopStageAge >= Self.exitLimit
            if let stopping, !isLate || members.contains(where: \.isStoppable) { return stopping }
            if seen.backupsAbsence?.isTransient == true, !isLate {
                return wait(for: "the work Pod")
            }
            return .act(.readLastWrites(after: loggedRevision(backups)), because: why, phase)
        case .saving:
            if let result = stopResult, result.isFinal {
                stop.problem = result.problem
                return set(stop.moved(to: .ended))
            }
            guard stopResult == nil, seen.stopStageAge < saveLimit else { return stopping }
            return wait(for: "the backup store to take the last writes")
        case .ended, .withdrawing: return stopping
        }
    }

    /// Nil if there is nothing to save, and nothing to tell the stores.
    private func newStop(_ backups: BackupObservation) -> PlannedStop? {
        let isDeletion = record.desired == .deleted
        // A cluster that an earlier release has hibernated gets no Pods for this.
        let isInReach = members.contains { $0.observed.process != .none || $0.directory == .intact }
        guard record.activity.hasBootstrapped,
            isDeletion || record.plannedStop != nil || spec.backup.isAutomatic && isInReach
        else { return nil }
        var stop = PlannedStop(began: seen.now.wall, incarnation: record.incarnation)
        (stop.isDeletion, stop.earlierAttempt) = (isDeletion, backups.tried)
        return stop
    }

    private func stoppingStage(of stop: PlannedStop) -> PlannedStop {
        var next = stop.moved(to: .stopping)
        if voters.hasQuorum {
            next.lastRunning = members.filter { $0.observed.process != .none }.map(\.name)
        }
        for alarm in seen.alarms where alarm.kind == .corrupt {
            next.suspects += members.filter { $0.id == alarm.memberID }.map(\.name)
        }
        return next
    }

    /// The backup work for which the members must keep serving; nil if there is none.
    private func awaitedFlush(_ stop: PlannedStop, _ backups: BackupObservation) -> String? {
        guard voters.hasQuorum, seen.backupsAbsence == nil else { return nil }
        if seen.stopStageAge < Self.backupLimit, lacksFullBackup(backups),
            backups.underWay != nil || mayAttemptBackup(stop, backups)
        {
            return "a last full backup"
        }
        let isPending = backups.isFollowed || isFlushDue(stop, backups)
        // Upstream etcd exposes its users only through a full snapshot.
        let limit = backups.log?.isSavingUsers == true ? Self.backupLimit : Self.flushLimit
        return isPending && seen.stopStageAge < limit ? "the delta log's flush" : nil
    }

    /// The flush also finds out whether users or roles have changed.
    private func isFlushDue(_ stop: PlannedStop, _ backups: BackupObservation) -> Bool {
        isDeltaLogDue && backups.log?.flushedFor != stop.began
            && backups.tried == stop.earlierAttempt
    }

    private func lacksFullBackup(_ backups: BackupObservation) -> Bool {
        guard spec.backup.isAutomatic, permits(.backups), backups.unusable == nil else {
            return false
        }
        guard let last = backups.last, last.incarnation == record.incarnation else { return true }
        // Users and roles change without a new revision.
        return !spec.backup.continuous.isEnabled || backups.logNeeds != nil
    }

    /// Without a delta log, a stop takes one backup.
    private func mayAttemptBackup(_ stop: PlannedStop, _ backups: BackupObservation) -> Bool {
        backups.tried == stop.earlierAttempt
            || spec.backup.continuous.isEnabled && backups.failures == 0
    }

    /// The revision after which the delta log needs the changes; nil if there is no log.
    private func loggedRevision(_ backups: BackupObservation) -> Int64? {
        guard spec.backup.continuous.isEnabled else { return nil }
        if let log = backups.log, log.incarnation == record.incarnation, let saved = log.saved {
            // Without a flush, nothing has compared the members' history with the log's.
            let isCompared = log.flushedFor == record.plannedStop?.began
            return isCompared ? saved : max(0, saved - Self.comparedRevisions)
        }
        if let last = backups.last, last.incarnation == record.incarnation { return last.revision }
        return record.origin?.isRebuild == true ? record.origin?.firstRevision : nil
    }

    /// A standby must not take the cluster for stopped while it serves.
    func withdrawStop() -> [Proposal] {
        guard let stop = record.plannedStop else { return [] }
        let why = "the cluster is to run again"
        // The warning about a former store stays for a day.
        let isOver = stopResult?.problem == nil || seen.stopStageAge >= .seconds(86_400)
        if seen.backups == nil
            || stop.stage == .withdrawing && stopResult?.isFinal == true && isOver
        {
            return [.act(.setPlannedStop(nil), because: why)]
        }
        guard stop.stage == .withdrawing else {
            return [.act(.setPlannedStop(stop.moved(to: .withdrawing)), because: why)]
        }
        guard isAwaitingWithdrawal, !members.contains(where: \.isRunning) else { return [] }
        let what = "the backup store to record the start"
        return [.wait(for: what, because: why, recheckAfter: .milliseconds(200))]
    }

    /// Adds the jobs of a stop to the usual ones, and drops those that the stop would interrupt.
    func jobsDuringStop(_ usual: [BackgroundJob], beside steps: [Step]) -> [BackgroundJob] {
        var jobs = usual
        if !isMeantToRun {
            jobs.removeAll { $0 != .checkStore && $0 != .drill && $0.kind != .fetching }
            if record.desired != .up { jobs.removeAll { $0 == .drill } }
            if seen.isOperatorExiting { jobs = [] }
        }
        let changesStop = steps.contains { step in
            if case .setPlannedStop = step { true } else { step == .discard }
        }
        guard let stop = record.plannedStop, let backups = seen.backups, !changesStop, !spec.paused,
            seen.backupsAbsence == nil,
            isMeantToRun == (stop.stage == .withdrawing || stop.startAsked != nil)
        else { return jobs }
        if let order = stop.order {
            return stopResult?.isFinal == true ? jobs : jobs + [.announce(order)]
        }
        guard stop.stage == .flushing, voters.hasQuorum else { return jobs }
        jobs.removeAll { $0 == .checkStore }
        if lacksFullBackup(backups), backups.underWay == nil, mayAttemptBackup(stop, backups) {
            jobs.append(.take(BackupJobRequest("the cluster is stopping")))
        }
        return isFlushDue(stop, backups) ? jobs + [.writeDeltaLog] : jobs
    }
}
