package import ClusterAPI

/// Decides where `spec.backup.continuous.window` cuts a cluster's delta logs. A log is cut only at
/// a full backup, so that what stays can be replayed and shows no gap.
package struct LogWindow: Hashable, Sendable {
    private let length: Duration
    private let uid: String
    private let now: Timestamp

    /// - Parameters:
    ///   - length: Zero for no limit.
    ///   - now: The store's time, as for `Retention`.
    package init(_ length: Duration, of uid: String, at now: Timestamp) {
        (self.length, self.uid, self.now) = (length, uid, now)
    }

    /// For each timeline whose log is cut, the revision up to which its segments may go.
    ///
    /// The two newest backups keep their log, because the newest may be damaged without a mark.
    ///
    /// - Parameters:
    ///   - backups: The intact backups that stay, in order.
    ///   - needed: Backups whose log must stay, whatever its age.
    package func cuts(among backups: [Backup], keeping needed: [Backup] = []) -> [String: Int64] {
        guard length > .zero else { return [:] }
        let start = now.advanced(by: .zero - length)
        let bases = backups.filter { $0.uid == uid && $0.cause != .safety && $0.isExtra != true }
        var cuts: [String: Int64] = [:]
        for (timelineName, own) in Dictionary(grouping: bases, by: \.timelineName) {
            // Once the cluster has diverged from its log, their revisions cannot be compared.
            if own.count < 2 || own.contains(where: { $0.isAstray == true }) { continue }
            let covering = Retention.needed(of: own, toCover: length, at: now)
            guard let first = covering.first, first.time <= start else { continue }
            var staying: [Backup] = needed.filter { $0.timelineName == timelineName }
            staying += covering
            staying += own.suffix(2)
            cuts[timelineName] = staying.map(\.revision).min()
        }
        return cuts
    }
}
