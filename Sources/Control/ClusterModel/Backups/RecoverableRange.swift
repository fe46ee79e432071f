package import ClusterAPI

extension BackupObservation {
    /// The newest range in which every revision and every time can be restored. Nothing is saved
    /// between two full backups without a delta log, so the range is then the latest of them.
    package func recoverable(isContinuous: Bool) -> BackupStatus.Recoverable? {
        guard let last, missingKey == nil, isEmptied != true else { return nil }
        let latest = BackupStatus.Recoverable(from: last.point, to: last.point)
        guard isContinuous, let log, log.incarnation == last.incarnation, logLoss == nil,
            let range = log.range(from: (oldest ?? last).point) ?? log.range(from: last.point)
        else { return latest }
        // A log that is being written passes a new backup with its next segment.
        let isStuck = !isFollowed || log.failure != nil
        return isStuck && last.revision > range.to.revision ? latest : range
    }
}

extension BackupObservation.Summary {
    fileprivate var point: BackupStatus.Recoverable.Point { .init(revision: revision, time: time) }
}

extension LogObservation {
    /// The range from a restorable point, or from the writer's last long pause after it, to the end
    /// of the log. Nil unless the log continues that point.
    package func range(from start: BackupStatus.Recoverable.Point) -> BackupStatus.Recoverable? {
        guard isAstray != true, let time, first <= start.revision, start.revision <= revision
        else { return nil }
        var from = start
        if let resumed = sampled?.first, resumed.revision > revision {
            // The changes of the pause have yet to be uploaded.
            guard time >= start.time else { return nil }
            from = .init(revision: revision, time: time)
        } else if let resumed = sampled?.first,
            resumed.time > start.time || resumed.revision > start.revision
        {
            from = .init(revision: max(start.revision, resumed.revision), time: resumed.time)
        }
        return .init(from: from, to: .init(revision: revision, time: max(time, from.time)))
    }
}
