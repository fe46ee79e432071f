import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Compacts the older half of the history of a database that is near its quota or its memory
    /// limit. Later writes reuse the freed pages, so no member needs to be defragmented. Once puts
    /// are refused, all of it goes, as under NOSPACE: what fills the index may be a last deletion.
    func compactHistory() -> [Proposal] {
        guard isHistoryCompactionDue, let oldest = seen.oldestRevision,
            let newest = seen.serving.filter({ !$0.probe.isLearner }).compactMap(\.probe.revision)
                .max()
        else { return [] }
        let isFull = indexesToCompact.contains(where: \.isFull)
        var target = isFull ? newest : oldest + (newest - oldest) / 2
        if let needed = revisionForDeltaLog(beyond: oldest, isFull: isFull) {
            target = min(target, needed)
        }
        guard target > oldest else { return [] }
        let quota = record.applied.spec.storage.quota
        let share = "has reached \(Self.compactionPercent)% of its"
        let why = isNearQuota ? "the database \(share) \(quota) quota" : "the index \(share) memory"
        return [.act(.compactHistory(to: target), because: why, .running)]
    }

    /// The oldest revision that the delta log may still read. Nil without a log, and once a log
    /// that has stopped working is all that keeps the history.
    private func revisionForDeltaLog(beyond oldest: Int64, isFull: Bool) -> Int64? {
        guard spec.backup.continuous.isEnabled else { return nil }
        guard let log = seen.backups?.log, log.incarnation == record.incarnation else {
            // The writer is about to start, or to report.
            let served = seen.quorumSince.map(elapsed(since:)) ?? .zero
            return served > seen.maxLogAge ? nil : oldest
        }
        // The writer checks its last saved change against the cluster. But while puts are refused,
        // no later change comes that would let a compaction reach it.
        let needed = max(log.revision, log.saved ?? 0) - (isFull ? 0 : 1)
        return needed > oldest || !seen.hasLogStalled(log) ? needed : nil
    }
}
