import Backup
import ClusterAPI
import Planning

extension BackupSeries {
    /// Lets go what the policy needs no more, and removes what was let go a day ago.
    ///
    /// - Parameters:
    ///   - known: What the store should have.
    ///   - tell: Told what cannot be removed of clusters before this one.
    /// - Returns: What the store has then.
    func prune(
        _ record: ClusterRecord,
        known: [Backup],
        tell: (String) -> Void
    ) throws(StoreError) -> Contents {
        var contents = try contents(known: known, of: record.uid)
        let now = contents.now
        let verdicts = Retention.verdicts(
            on: contents.kept,
            record.accepted.spec.backup.retention,
            at: now,
            upTo: contents.limit,
            restored: record.backupToGoBackTo(at: now)
        )
        for verdict in verdicts where !verdict.isKept {
            try delete(verdict.backup)
            contents.deleted[verdict.backup.name] = now
        }
        let gone = try purge(contents, at: now)
        contents.backups.removeAll { gone.contains($0.name) }
        for uid in record.predecessors ?? [] {
            do throws(StoreError) {
                try purgeDeleted(of: uid, for: record, at: now)
            } catch {
                // It takes room and does no harm; the next backup tries it again.
                tell("cannot purge the deleted backups of earlier cluster \(uid): \(error)")
            }
        }
        return contents
    }

    /// Of a cluster that had the name before only that goes which somebody has deleted.
    private func purgeDeleted(
        of uid: String,
        for record: ClusterRecord,
        at now: Timestamp
    ) throws(StoreError) {
        var former = try contents(of: uid)
        // Somebody may put a manifest back that is missing.
        if !former.unfinished.isEmpty { (former.deltas, former.damagedDeltas) = ([], []) }
        former.unfinished = []
        if let name = record.backupToGoBackTo(at: now) { former.deleted[name] = nil }
        _ = try purge(former, at: now)
    }

    /// What the cluster has gone back to may have been about to go.
    func keepRestored(
        by record: ClusterRecord,
        in contents: inout Contents
    ) throws(StoreError) {
        guard let name = record.backupToGoBackTo(at: contents.now),
            let since = contents.deleted[name], let begun = record.restores?.last?.begun,
            since < begun, let backup = contents.backups.first(where: { $0.name == name })
        else { return }
        try restoreDeleted(backup)
        contents.deleted[name] = nil
    }
}

extension BackupSeries.Contents {
    /// A clock that is ahead would make all of them old (safety rule 30).
    var now: Timestamp { min(wallNow(), newest ?? wallNow()) }
}
