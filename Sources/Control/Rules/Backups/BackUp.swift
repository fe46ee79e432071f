import ClusterAPI
package import ClusterModel

/// Which backup jobs are due. They run beside the plan's steps.
extension ClusterView {
    func backupJobs(beside steps: [Step]) -> [BackgroundJob] {
        let endsService = steps.contains { step in
            switch step {
            case .rebuild(.beginRestore), .rebuild(.beginRecovery), .setDesiredState, .discard,
                .external(.beginTimeline):
                true
            default: false
            }
        }
        if endsService || seen.backupsAbsence != nil { return [] }
        // The first backup after a restore uploads the safety backup, so it waits until that is
        // saved.
        let isSaving =
            seen.runningStep?.savesReplacedData == true || steps.contains { $0.savesReplacedData }
        // A snapshot would prolong the time in which a member of an external etcd does not serve.
        let isDefragmenting = (steps + [seen.runningStep].compactMap(\.self)).contains { step in
            if case .external(.defragment) = step { true } else { false }
        }
        let backup: BackupJobRequest? = isSaving || isDefragmenting ? nil : dueBackup
        // The fetch would be refused for the room that is being made.
        let isPurging = steps.contains { if case .purge = $0 { true } else { false } }
        return [
            backup.map(BackgroundJob.take) ?? (isStoreCheckDue ? .checkStore : nil),
            isDeltaLogDue ? .writeDeltaLog : nil,
            isPurging ? nil : restoreToFetch.map(BackgroundJob.fetch),
            isDrillDue ? .drill : nil,
            mayRewind ? seen.dueRewind.map(BackgroundJob.rewind) : nil,
        ].compactMap(\.self)
    }

    private var mayRewind: Bool {
        permits(.backups) && voters.hasQuorum && !record.isExternal && seen.floorViolation == nil
    }

    package var dueBackup: BackupJobRequest? {
        guard let backups = seen.backups, backups.underWay == nil, permits(.backups),
            voters.hasQuorum
        else {
            return nil
        }
        let now = seen.now.wall
        let sinceAttempt = backups.tried.flatMap { $0 <= now ? now.since($0) : nil }
        // Retry soon after a permission error, so that the advised chown takes effect.
        let limit = backups.problem?.kind.isRetriedSoon == true ? 60 : 1800
        // A rebuild interrupts a backup, which must not delay the first of the new timeline.
        if backups.failures > 0, let sinceAttempt, !predatesTimeline(backups.tried),
            sinceAttempt < .seconds(min(limit, 60 << min(backups.failures - 1, 5)))
        {
            return nil
        }
        if let request = seen.backupRequests.first(where: { backups.requested[$0] == nil }) {
            return BackupJobRequest("requested by \(EtcdBackup.kind) \(request)", for: request)
        }
        if let edit = editAwaitingBackup {
            return BackupJobRequest("\(edit) changed, which requires a backup before the rollout")
        }
        let isContinuous = spec.backup.continuous.isEnabled
        guard let last = backups.last, last.incarnation == record.incarnation else {
            // A backup now would slow the new members down, and could not upload the safety backup.
            if awaitsFirstSave { return nil }
            // After a recovery or restore, earlier backups no longer describe the cluster.
            let isRebuilt = backups.last.map { $0.incarnation < record.incarnation } ?? false
            var why = "the \(isRebuilt ? "new timeline" : "cluster") has no backup yet"
            // A new work volume has yet to learn what the store holds.
            if record.isOnKubernetes, backups.last == nil, backups.looked == nil {
                why = "the work Pod has taken no backup yet"
            }
            return isRebuilt || takesBackups(backups) ? BackupJobRequest(why) : nil
        }
        guard takesBackups(backups) else { return nil }
        // The job finds out whether the etcd was restored.
        if record.isExternal, seen.revert(since: last, backups) != nil {
            return BackupJobRequest("the etcd is behind its latest backup")
        }
        if backups.missingKey != nil {
            return BackupJobRequest("the latest backup's key was removed")
        }
        if let drill = backups.drill, drill.hasFoundDamage, last.time < drill.time {
            return BackupJobRequest("the restore drill found a damaged backup")
        }
        if isContinuous, let need = backups.logNeeds {
            return BackupJobRequest("the delta log needs a new full backup: \(need)")
        }
        // Without a schedule, the delta log and the time to restore it would grow forever.
        let lastRegular = backups.lastRegular ?? last.time
        if spec.backup.schedule == nil, isContinuous, now.since(lastRegular) >= .seconds(86_400) {
            return BackupJobRequest("the delta log spans 24 hours since the last full backup")
        }
        // A clock that once ran far ahead must not silence the schedule until that date.
        if last.time.since(now) > .seconds(300) {
            if let sinceAttempt, sinceAttempt < .seconds(60) { return nil }
            return BackupJobRequest("the latest backup is dated in the future")
        }
        guard let next = backups.next, next <= now else { return extraBackup(backups) }
        var order = BackupJobRequest("scheduled for \(next)")
        order.isScheduled = true
        return order
    }

    /// Keeps the time of a restore in proportion to the database, however much is written.
    private func extraBackup(_ backups: BackupObservation) -> BackupJobRequest? {
        guard spec.backup.continuous.isEnabled, backups.log?.incarnation == record.incarnation,
            let log = backups.logSinceLast,
            let database = seen.serving.compactMap(\.probe.dbSizeInUse).min(),
            log > max(256 << 20, 4 * database)
        else { return nil }
        // A time far ahead is from a clock that was set back since.
        if let last = backups.lastExtra, abs(seen.now.wall.since(last).milliseconds) < 600_000 {
            return nil
        }
        var order = BackupJobRequest("the delta log has outgrown the database")
        order.isExtra = true
        return order
    }

    private func predatesTimeline(_ time: Timestamp?) -> Bool {
        guard let time, let began = record.origin?.began else { return false }
        return time < began && began <= seen.now.wall
    }

    private func takesBackups(_ backups: BackupObservation) -> Bool {
        spec.backup.schedule != nil || spec.backup.continuous.isEnabled
            || backups.hasUnsaved && backups.isReadOnly != true
    }

    /// Regular checks find lost objects in the store before a restore needs them.
    package var isStoreCheckDue: Bool {
        guard let backups = seen.backups, backups.underWay == nil, !spec.paused,
            record.activity.hasBootstrapped, record.desired != .deleted
        else { return false }
        // Later times mean that the clock was set back.
        let limit = seen.now.wall.advanced(by: .seconds(300))
        let times = [backups.looked, backups.tried].compactMap(\.self).filter { $0 <= limit }
        guard let last = times.max() else {
            return true
        }
        if backups.isCatchUpDue(lastCheck: last, at: seen.now.wall) { return true }
        let age = seen.now.wall.since(last)
        if mayHaveSuccessor(backups, age: age) { return true }
        // The check tells the stores that a new timeline has replaced the data that they have.
        if let origin = record.origin, origin.isRebuild, backups.isReadOnly != true,
            backups.claimed != record.timelineName,
            backups.last?.incarnation != record.incarnation
        {
            return predatesTimeline(last) || age >= .seconds(15)
        }
        // The check also stores the ledger of users, for a site that takes over from this one.
        if let stored = backups.ledgerVersion, stored != record.ledgerVersion ?? 0,
            backups.claimed == record.timelineName, age >= .seconds(backups.failure == nil ? 5 : 60)
        {
            return true
        }
        if let room = backups.room, backups.unusable == nil, permits(.backups) {
            // The check prunes a store that lacks room.
            if room.generation != record.accepted.metadata.generation { return age >= .seconds(5) }
            if let time = room.next, time <= seen.now.wall, age >= .seconds(60) { return true }
        }
        if backups.unusable != nil || backups.unreadable != nil { return age >= .seconds(60) }
        // BackupHealthy depends on this check, and a lost segment makes all later ones useless.
        if record.desired == .up { return age >= .seconds(900) }
        return age >= .seconds(backups.failure == nil ? 86_400 : 3600)
    }

    package var isDrillDue: Bool {
        guard let backups = seen.backups, spec.backup.drillSchedule != nil, backups.drilling == nil,
            let last = backups.last, permits(.backups)
        else { return false }
        let now = seen.now.wall
        // A drill dated in the future means that the clock was set back.
        guard let drill = backups.drill, drill.time <= now else { return true }
        if let problem = drill.problem {
            let limit = problem.kind.isRetriedSoon ? 600 : 86_400
            // A newer backup may pass, so it resets the backoff.
            let backoff = min(limit, 600 << min(drill.failures - 1, 8))
            if now.since(drill.time) >= .seconds(last.time > drill.time ? 600 : backoff) {
                return true
            }
        }
        return backups.nextDrill.map { $0 <= now } ?? false
    }
}
