import ClusterAPI
import ClusterModel
import SimulationKit

/// Checks that, after a recovery from a survivor, writes reach the delta log before the first full
/// backup, and that a restore includes them or reports that it cannot.
extension Site {
    /// For how many seconds such writes may stay unsaved. A failed job is retried within a minute.
    static let unloggedBound = 90

    /// Holds back the first backup of a recovery, as a large database does, until a standby has
    /// stopped waiting for it.
    func slowFirstBackup() {
        guard spec.isContinuous else { return }
        if isDoomed { loseDataSoon() }
        delaysBackupsUntil = stage.now + 150_000_000
    }

    /// Whether the recovered cluster has accepted writes that no working store has received.
    var hasUnloggedRecovery: Bool {
        guard let timeline, timeline.origin == .survivor, timeline.states.count > 1,
            spec.isContinuous, stage.now < delaysBackupsUntil, leader != nil
        else { return false }
        // After a lost segment, the log waits for a full backup, and the status says so.
        return buckets.allSatisfy { bucket in
            bucket.downUntil < timeline.beganAt && bucket.lostSegmentAt == nil
                && bucket.lastSaved(of: timeline, asOf: stage.now) == nil
        }
    }

    /// Checks an automatic restore that replaces a recovered cluster without a backup.
    func checkRecoveredLog(in data: Replica.AppliedState, _ restore: RestoreRecord, asOf time: Int)
    {
        guard let timeline, timeline.origin == .survivor,
            let id = TimelineID(timeline.timelineName),
            restore.id == RestoreOrigin.dataLossID(incarnation: id.incarnation),
            let first = timeline.states.first?.revision
        else { return }
        var saved = first
        for bucket in buckets {
            guard bucket.downUntil < max(0, time - 60_000_000),
                bucket.backups(of: timeline.clusterID, asOf: stage.now).isEmpty
            else { return }
            saved = max(saved, bucket.reach(of: timeline.timelineName, from: first, asOf: time))
        }
        guard saved > first, !timeline.held(data, since: saved) else { return }
        let what = "\(restore.id) lacks the saved revision \(saved) of a recovery"
        if !restore.source.contains("\(id) \(Cue.unusableRevisions)") {
            report(SiteChecker.data, "\(what), and did not say so")
        }
        guard let origin = machine.record?.origins?.first(where: { $0.timeline == id }),
            origin.matchesParent == true, let parent = origin.parent,
            data.revision >= parent.revision
        else { return }
        report(SiteChecker.data, "\(what), although the store had the survivor's data")
    }
}
