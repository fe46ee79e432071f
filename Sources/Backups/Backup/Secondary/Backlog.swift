package import ClusterAPI

/// What one store has to copy from the other. It holds nothing that was deleted in either store,
/// and nothing that the receiving store's retention would remove again.
package struct Backlog: Hashable, Sendable {
    package enum Item: Hashable, Sendable {
        case backup(Backup)
        case segment(DeltaObject)

        package var time: Timestamp {
            switch self {
            case .backup(let backup): backup.time
            case .segment(let segment): segment.time
            }
        }
    }

    /// In the order of copying: the newest backup, the segments after it, the backup before it, and
    /// so on. The latest state is thus the first to become restorable.
    package private(set) var items: [Item] = []

    /// - Parameter retention: Applies the retention of `target` to a list of backups.
    package init(
        of target: BackupSeries.Contents,
        from source: BackupSeries.Contents,
        retention: ([Backup]) -> [Retention.Verdict]
    ) {
        let archived = target.unreadable.filter(\.isArchived).map(\.name)
        let present = Set(target.backups.map(\.name) + archived).union(target.deleted.keys)
        let offered = source.trusted.filter { !present.contains($0.name) }
        let verdicts = retention(target.kept + offered)
        let expired = Set(verdicts.filter(\.isExpired).map(\.backup.name))
        // A damaged copy is repaired even if it has expired, because it blocks pruning.
        let missing = offered.filter {
            !expired.contains($0.name) || target.problems[$0.name] != nil
        }
        let sizes = Dictionary(target.deltas.map { ($0.path, $0.size) }) { first, _ in first }
        var segments = source.deltas.filter { segment in
            // A crash can leave a truncated segment in a directory store.
            segment.size > sizes[segment.path] ?? -1
                && !target.archivedDeltas.contains(segment.path)
        }
        segments.sort { $0.first < $1.first }
        let missingNames = Set(missing.map(\.name))
        let bases = (target.kept + missing).inOrder().reversed()
        for base in bases {
            if missingNames.contains(base.name) { items.append(.backup(base)) }
            func follows(_ segment: DeltaObject) -> Bool {
                segment.last > base.revision && segment.lineage == base.lineage
            }
            items += segments.filter(follows).map(Item.segment)
            segments.removeAll(where: follows)
        }
    }

    package var hasBackups: Bool { items.contains { if case .backup = $0 { true } else { false } } }

    /// The time of the oldest item; nil if the store is up to date.
    package var since: Timestamp? { items.map(\.time).min() }
}
