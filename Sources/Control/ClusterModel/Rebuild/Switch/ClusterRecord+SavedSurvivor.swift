package import ClusterAPI

extension ClusterRecord {
    /// Whether the delta log rebuilds exactly the data of the recovery's survivor. The revision
    /// alone does not tell: the survivor's last writes may never have been committed, and the log
    /// then has others in their place.
    ///
    /// - Parameter status: The last status before the old members were replaced.
    package func hasSavedSurvivor(status: ClusterStatus?, backups: BackupObservation?) -> Bool {
        guard let recovery = activity.recovery, recovery.restore == nil,
            let source = recovery.source,
            let revision = recovery.salvaged?.revision, recovery.salvaged?.dropped == nil,
            member(source.survivor)?.departure?.isSuspect != true,
            let saved = backups?.logEnd(of: incarnation), saved >= revision
        else { return false }
        if source.undecided == 0 { return true }
        // A running member reports only committed revisions.
        guard let status, status.incarnation == incarnation else { return false }
        return status.members.contains { $0.name == source.survivor && $0.revision == revision }
    }

    /// Lets the timeline that a recovery has just begun be rebuilt from the one before.
    package mutating func noteSavedSurvivor() {
        guard let last = origins?.indices.last else { return }
        origins?[last].matchesParent = true
    }
}
