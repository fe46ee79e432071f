package import ClusterAPI

/// What the clusters of one name hold in a store, and when some of it is freed.
package struct StoreUsage: Hashable, Sendable, CustomStringConvertible {
    package static let advice =
        "add space, or shorten spec.backup.retention, which frees room a day later"

    private let backups: Int64
    private let log: Int64
    private let earlierClusters: Int64
    /// The part that is marked as deleted.
    private let expired: Int64
    /// When the first of that is removed; nil if nothing is marked.
    package let freedAt: Timestamp?

    /// - Parameters:
    ///   - contents: The complete listing of one store.
    ///   - uid: The current cluster.
    package init(_ contents: BackupSeries.Contents, of uid: String) {
        func size(_ backups: [Backup]) -> Int64 { backups.reduce(0) { $0 + $1.object.size } }
        let all = contents.backups + contents.damaged
        let marked = all.filter { contents.deleted[$0.name] != nil }
        let segments = contents.deltas.reduce(0) { $0 + $1.size }
        backups = size(all.filter { $0.uid == uid })
        log = contents.deltas.reduce(0) { $0 + ($1.timelineName.hasPrefix(uid) ? $1.size : 0) }
        earlierClusters = size(all) - backups + segments - log
        expired = size(marked)
        // The next full minute, since store clocks have no fractions of seconds.
        freedAt = marked.compactMap { contents.deleted[$0.name] }.min().map { first in
            Timestamp(seconds: (first.advanced(by: BackupSeries.grace).seconds / 60 + 1) * 60)
        }
    }

    package var description: String {
        let parts: [(String, Int64)] = [
            ("this cluster's full backups", backups), ("its delta log", log),
            ("earlier clusters with its name", earlierClusters),
        ]
        let held = parts.filter { $0.1 > 0 }.map { "\(Quantity(bytes: $1).rounded) of \($0)" }
        if held.isEmpty { return "other files or clusters hold the space; add space" }
        let text = "the store holds \(held.joined(separator: ", "))"
        // The retention does not apply to every earlier cluster.
        let advice =
            backups > 0 || earlierClusters == 0
            ? Self.advice
            : "add space, or delete older backups by name (`backup delete`), which frees room a "
                + "day later"
        guard let freedAt else { return "\(text); \(advice)" }
        return "\(text); \(Quantity(bytes: expired).rounded) have expired, and room returns from "
            + "\(freedAt); if that is too little, \(advice)"
    }
}
