package import Backup
import ClusterAPI
package import Planning

/// Decides how a standby catches up with what its source's store holds.
package struct StandbyCourse: Hashable, Sendable {
    /// The full backup to start over from; nil if the staged data continues.
    package private(set) var base: Backup?
    /// The segments that continue the staged data.
    package private(set) var segments: [DeltaObject] = []
    /// What the store holds that the standby cannot follow.
    package private(set) var warning: String?

    init(segments: [DeltaObject], warning: String?) {
        self.segments = segments
        self.warning = warning
    }

    /// Nil if the store has no backup to follow.
    package init?(from point: StandbyPoint?, in contents: BackupSeries.Contents) {
        guard let point else {
            guard let latest = contents.present.last else { return nil }
            base = latest
            return
        }
        // A restore raises the revision. A new, empty cluster with the source's name
        // starts at 1, and must not replace what may be the last copy of the data.
        let successors = contents.present.filter { backup in
            backup.uid == point.uid
                || backup.time > point.backupTime && backup.revision > point.revision
        }
        let newest = successors.max { $0.rank(after: point) < $1.rank(after: point) }
        guard let newest else { return nil }
        if let other = contents.present.last, other.uid != newest.uid, other.time > newest.time,
            other.incarnation == 1, other.restores == nil
        {
            warning =
                "another cluster with that name has taken backup \(other.name), which does not "
                + "continue the data; to follow it, create the standby again"
        }
        var staged = newest
        staged.revision = point.revision
        let hasDiverged = successors.contains { $0.isAstray == true && $0.time > point.backupTime }
        let isSameHistory = newest.lineage == point.lineage && !point.isDetached && !hasDiverged
        if isSameHistory { segments = contents.deltas(after: staged) }
        let reached = segments.last?.last ?? point.revision
        let isNewer =
            newest.name != point.backup
            && (newest.uid != point.uid || newest.incarnation > point.incarnation
                || newest.incarnation == point.incarnation && newest.time > point.backupTime)
        // The delta log has neither users and roles, nor what a gap has swallowed.
        let hasMore =
            !isSameHistory || reached < newest.revision
            || newest.authRevision == nil || newest.authRevision != point.authRevision
        if isNewer, hasMore {
            (base, segments) = (newest, [])
        } else if isSameHistory,
            let gap = contents.gap(after: reached, in: point.lineage, uploaded: nil)
        {
            warning = "\(gap); the standby continues with the source's next full backup"
        }
    }
}

extension Backup {
    /// Orders the histories that succeed a standby's, and the backups within each.
    fileprivate func rank(after point: StandbyPoint) -> (Int, Int64, Timestamp) {
        uid == point.uid ? (0, Int64(incarnation), time) : (1, revision, time)
    }
}

extension StandbyPoint {
    package init(_ backup: Backup) {
        self.init(
            source: "\(ClusterName(namespace: backup.namespace, name: backup.cluster))",
            uid: backup.uid,
            incarnation: backup.incarnation,
            backup: backup.name,
            revision: backup.revision,
            time: backup.time
        )
        authRevision = backup.authRevision
        isDetached = backup.isAstray == true
    }

    var lineage: String { "\(uid)-\(incarnation)" }
}
