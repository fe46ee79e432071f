package import ClusterAPI

/// A cluster with the same name whose place the current cluster has taken, and what becomes of its
/// backups.
package struct EarlierCluster: Hashable, Sendable {
    package enum Fate: Hashable, Sendable {
        /// It is a lost ancestor, so its timelines expire like the current cluster's earlier ones.
        case expires
        /// Like `expires`, but `latest` needs its last backup, which pruning therefore spares.
        case keepsLast
        /// It may still run, and has not had the time to show that.
        case undecided
        /// Only a user may delete its backups.
        case stays(why: String)

        /// Why some of its backups never expire; nil if all of them may.
        package var reasonToStay: String? {
            switch self {
            case .expires, .undecided: nil
            case .keepsLast: "`latest` would be ambiguous without its last backup"
            case .stays(let why): why
            }
        }
    }

    package let uid: String
    package let fate: Fate

    package init(uid: String, fate: Fate) {
        (self.uid, self.fate) = (uid, fate)
    }
}

extension BackupSeries.Contents {
    /// The other clusters in a listing of all. Empty unless `isCurrentLatest`.
    ///
    /// - Parameter name: The name of all these clusters.
    package func earlierClusters(named name: ClusterName, at now: Timestamp, isFull: Bool = false)
        -> [EarlierCluster]
    {
        guard isCurrentLatest(isFull: isFull), let current else { return [] }
        let line = Set((origins[current]?.ancestors ?? []).map(\.uid) + [current.uid])
        let recoveries = origins.values.filter { origin in
            line.contains(origin.timeline.uid) && origin.cause != .clone
                && origin.parent?.cluster == "\(name)"
        }
        return Set(notes.listed.map(\.uid)).subtracting([current.uid]).sorted().map { uid in
            let own = recoveries.filter { $0.parent?.timeline.uid == uid && $0.timeline.uid != uid }
            let found = fate(of: uid, recoveredBy: own, at: now)
            let backups = kept.filter { $0.uid == uid }
            let isNeeded = found == .expires && needsForLatest(backups, isFull: isFull)
            return EarlierCluster(uid: uid, fate: isNeeded ? .keepsLast : found)
        }
    }

    /// Whether `isCurrentLatest` would not hold without these backups.
    package func needsForLatest(_ backups: [Backup], isFull: Bool) -> Bool {
        if backups.isEmpty { return false }
        var after = self
        for backup in backups { after.deleted[backup.name] = backup.time }
        return !after.isCurrentLatest(isFull: isFull)
    }

    /// Whether a new cluster would restore a backup of the `current` timeline, without asking.
    ///
    /// - Parameter isFull: The store has no room for that backup, so the timeline's origin will do.
    package func isCurrentLatest(isFull: Bool = false) -> Bool {
        guard outage == nil, let latest = choice(.name).timeline else { return false }
        return latest.id == current && (isFull || !latest.backups.isEmpty)
    }

    private func fate(of uid: String, recoveredBy origins: [TimelineOrigin], at now: Timestamp)
        -> EarlierCluster.Fate
    {
        if origins.isEmpty { return .stays(why: "this cluster was not recovered from it") }
        let complete = origins.filter { $0.parent.map(hasSaved(beyond:)) == false }
        guard let recovered = complete.map(\.began).min() else {
            return .stays(why: "it has saved more than this cluster got")
        }
        // A practice looks like a recovery, until its source saves again.
        var due = recovered
        let state = notes.deleted.contains(uid) ? .deleted : notes.lastSigns[uid]?.state
        switch state {
        case .deleted, .logging, .saved, .starting: break
        case .stopped, .moved: return .stays(why: "it was stopped or moved, not lost")
        case .unlogged, nil:
            guard let last = backups.last(where: { $0.uid == uid }) else { break }
            guard let next = last.schedule?.next(after: recovered, offset: { _ in 0 }) else {
                return .stays(why: "it has no schedule, so it may still run")
            }
            due = next
        }
        // The day also covers its time zone.
        return now.since(due) < BackupSeries.grace ? .undecided : .expires
    }

    /// Counts the data that no restore can use, since a user may still repair it.
    private func hasSaved(beyond point: TimelineOrigin.Parent) -> Bool {
        let (uid, own) = (point.timeline.uid, point.timeline.description)
        if notes.listed.contains(where: { $0.uid == uid && $0 > point.timeline }) { return true }
        let known = (backups + damaged).filter { deleted[$0.name] == nil }
        if known.contains(where: { $0.timeline == point.timeline && $0.revision > point.revision })
        {
            return true
        }
        let segments = [deltas, damagedDeltas, unsealedDeltas].joined()
        if segments.contains(where: { $0.last > point.revision && $0.timelineName == own }) {
            return true
        }
        // Only the name of an unusable backup is known.
        let last = backups.last { $0.timeline == point.timeline }
        let descendants = backups.filter { backup in
            let origin = backup.origin ?? (backup.cause == .safety ? nil : origins[backup.timeline])
            return origin?.ancestors.contains { $0.uid == uid } == true
        }
        return problems.keys.contains { name in
            deleted[name] == nil && last?.mayPrecede(name) != false
                && descendants.first?.mayPrecede(name) != true
        }
    }
}

extension Backup {
    /// `spec.backup.schedule` of its cluster; nil if there is none.
    package var schedule: Schedule? {
        guard case .string(let text)? = resource?["spec"]?["backup"]?["schedule"]?.value else {
            return nil
        }
        return try? Schedule(parsing: text)
    }
}
