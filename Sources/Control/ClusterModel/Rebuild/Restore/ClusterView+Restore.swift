package import ClusterAPI

/// The restore whose snapshot is being fetched, is to be fetched, or is ready.
package func restoreWithSnapshot(_ seen: Observation) -> ClusterSpec.Restore? {
    ClusterView(seen)?.restoreWithSnapshot
}

/// Which restore is due, and which snapshot it needs.
extension ClusterView {
    package static let seedProgress = "building the members of the restored cluster"

    /// The restore that has yet to begin, declared or automatic.
    package var wantedRestore: ClusterSpec.Restore? {
        guard permits(.restore), !isStandby else { return nil }
        let pending = spec.restore.flatMap { record.hasRestored($0.id) ? nil : $0 }
        // A new cluster waits for a refused restore to be corrected, instead of starting empty.
        if !record.activity.hasStarted { return pending ?? restoreOfEarlierCluster }
        let declared = refusedRestore == nil ? pending : nil
        guard let delay = automaticRestoreDelay, delay <= .zero else { return declared }
        guard let declared else { return dataLossRestore }
        guard let prepared = seen.prepared else { return declared }
        // A declared restore that cannot be fetched must not keep the latest backup from replacing
        // lost data. If neither can be fetched, they take turns.
        let prefersLatest = prepared.answers(prepared.failure == nil ? dataLossRestore : declared)
        return prefersLatest ? dataLossRestore : declared
    }

    package var refusedRestore: RefusedRestore? { seen.refusedRestore(in: record) }

    /// How much longer lost data may reappear before the latest backup replaces it; nil unless all
    /// data is lost and such a restore is allowed.
    package var automaticRestoreDelay: Duration? {
        guard record.activity.hasBootstrapped, record.desired == .up, spec.replicas > 0,
            mayRestoreAutomatically, memberWithUnknownData == nil, hasLostAllData, !suspectsMachine,
            !awaitsAbsentData(under: spec.healing.dataLoss.policy)
        else { return nil }
        let delay = spec.healing.dataLoss.after
        // Never on the first observation of the loss.
        return seen.quorumLostSince.map { delay - elapsed(since: $0) } ?? max(delay, .seconds(1))
    }

    /// A backup would take the place of the members' data if all of it were lost.
    package var hasBackupToRestore: Bool {
        spec.restore.map { !record.hasRestored($0.id) } == true && refusedRestore == nil
            || mayRestoreAutomatically
    }

    package var mayRestoreAutomatically: Bool {
        spec.healing.dataLoss.policy.isAutomatic && (seen.backups?.last != nil || mayRepeatOrigin)
            && !record.hasRestored(dataLossRestore.id)
    }

    /// Whether the data that the timeline began with can replace lost data. After a day of serving
    /// without backups, that decision is left to a user.
    private var mayRepeatOrigin: Bool {
        guard let origin = record.origins?.last(where: { $0.cause != .recovery }),
            origin.isRepeatable
        else { return false }
        // Only the spec knows the file or URL that a restore began with.
        let hasSource = origin.parent != nil || spec.restore?.id == origin.restore
        if record.restores?.last?.awaitsService == true, hasSource { return true }
        guard spec.backup.store.isThere else { return false }
        return spec.backup.continuous.isEnabled
            || seen.now.wall.since(origin.began) < .seconds(86_400)
    }

    private var dataLossRestore: ClusterSpec.Restore {
        .latest(id: RestoreOrigin.dataLossID(incarnation: record.incarnation))
    }

    /// A new cluster may be an earlier one that has lost all of its files. Nil once its store is
    /// known to hold no backups.
    private var restoreOfEarlierCluster: ClusterSpec.Restore? {
        guard spec.backup.store.isThere, spec.adopt == nil, spec.healing.dataLoss.policy != .never
        else { return nil }
        let restore = ClusterSpec.Restore.latest(id: RestoreOrigin.earlierClusterID)
        guard let prepared = seen.prepared, prepared.answers(restore), prepared.failure == nil
        else { return restore }
        return prepared.snapshot.isEmpty ? nil : restore
    }

    /// The restore of backed-up changes that a recovery's survivor lacks (safety rule 4). Nil if
    /// there are none, or they have been out of reach for too long; they stay in the store.
    ///
    /// A user who is asked about damaged records may also answer with a restore.
    package var restoreBeyondSurvivor: ClusterSpec.Restore? {
        if unapprovedDrop != nil, let declared = spec.restore, !record.hasRestored(declared.id),
            refusedRestore == nil, !spec.paused
        {
            return declared
        }
        guard let recovery = record.activity.recovery, recovery.phase == .building,
            recovery.restore == nil,
            recovery.failedBuilds == nil, let salvaged = recovery.salvaged,
            record.desired != .deleted, !spec.paused,
            let saved = revisionToCompareWithSurvivor
        else { return nil }
        func isNewer(_ revision: Int64) -> Bool {
            if let dropped = unapprovedDrop { return revision >= dropped.newestRevision }
            if revision > salvaged.revision { return true }
            // An intact source wins a tie.
            if revision == salvaged.revision, recovery.source?.isDamaged == true { return true }
            // A read in a later term saw everything committed before it, so the survivor's entries
            // beyond that read were never committed.
            guard let read = seen.backups?.log?.read, let source = recovery.source else {
                return false
            }
            return read.term > source.lastTerm && revision >= read.revision
        }
        guard isNewer(saved) else { return nil }
        if let prepared = seen.fetched(for: dataLossRestore) {
            if prepared.failure == nil { return isNewer(prepared.revision) ? dataLossRestore : nil }
            if prepared.failures >= 5 { return nil }
        }
        let waited = recovery.timeSinceSnapshot(at: seen.now.wall)
        return waited >= .zero && waited < Recovery.backupWait ? dataLossRestore : nil
    }

    package var restoreWithSnapshot: ClusterSpec.Restore? { wantedRestore ?? restoreBeyondSurvivor }

    /// The restore whose snapshot is to be fetched now.
    package var restoreToFetch: ClusterSpec.Restore? {
        // A fetch that an earlier operator started may still be running.
        guard let wanted = restoreWithSnapshot, seen.fetching == nil else { return nil }
        if refusedRestore?.covers(wanted) == true { return nil }
        let age = seen.prepared.map { seen.now.wall.since($0.tried) } ?? .zero
        guard let prepared = seen.fetched(for: wanted) else {
            // An edit takes effect at once, but restores that take turns pause in between.
            let isTurn = seen.prepared?.failure != nil && wanted.origin == .dataLoss
            return isTurn && age >= .zero && age < .seconds(10) ? nil : wanted
        }
        guard let problem = prepared.problem else { return nil }
        // The edit may have corrected the cause, such as the store's location.
        let isEdited = prepared.generation.map { $0 != seen.generation } ?? false
        if isEdited, age >= .seconds(1) { return wanted }
        // Retry soon after a permission error, so that the advised chown takes effect.
        let limit = problem.kind.isRetriedSoon ? 20 : 300
        let backoff = Duration.seconds(min(limit, 10 << min(prepared.failures - 1, 5)))
        return age < .zero || age >= backoff ? wanted : nil
    }

    /// A fetched snapshot that no restore needs. It is kept during a quorum loss, because a new
    /// operator waits again before it treats the data as lost.
    package var hasUnusedSnapshot: Bool {
        seen.prepared?.snapshot.isEmpty == false && record.activity.hasBootstrapped
            && record.activity.recovery == nil && !spec.paused && seen.quorumLostSince == nil
            && wantedRestore == nil
            // Deleting a large file takes seconds, which waiting clients would notice.
            && !(isMeantToRun && record.restores?.last?.awaitsService == true)
    }
}

extension ClusterSpec.Restore {
    fileprivate static func latest(id: String) -> Self {
        var restore = Self()
        restore.id = id
        restore.backup = "latest"
        return restore
    }
}
