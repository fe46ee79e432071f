package import ClusterAPI

/// The objects that one store has to copy from the other. It excludes objects that were deleted in
/// either store, and those that the receiving store's retention would remove again.
package struct Backlog: Hashable, Sendable {
    package enum Item: Hashable, Sendable {
        indirect case backup(Backup)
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
    /// The time of the oldest segment that is left for a later backlog, to bound the memory.
    private var deferredSince: Timestamp?

    private static let maxItems = 20_000

    /// - Parameters:
    ///   - window: Nil to copy the log of every backup.
    ///   - retention: Applies the retention of `target` to a list of backups.
    package init(
        of target: BackupSeries.Contents,
        from source: BackupSeries.Contents,
        window: LogWindow? = nil,
        retention: ([Backup]) -> [Retention.Verdict]
    ) {
        let untouched = target.unreadable.filter { $0.isArchived || $0.isTooNew }.map(\.name)
        let present = Set(target.backups.map(\.name) + untouched).union(target.deleted.keys)
        let offered = source.trusted.filter { !present.contains($0.name) }
        let verdicts = retention(target.kept + offered)
        let expired = Set(verdicts.filter(\.isExpired).map(\.backup.name))
        // A damaged copy is repaired even if it has expired, because it blocks pruning.
        let missing = offered.filter {
            !expired.contains($0.name) || target.problems[$0.name] != nil
        }
        let (stored, candidates) = (target.deltas.inOrder, source.deltas.inOrder)
        var filled = target
        filled.backups = (target.backups + missing).inOrder()
        let cuts: [String: Int64] = window?.cuts(among: filled.present) ?? [:]
        func isMissing(_ segment: DeltaObject) -> Bool {
            // A crash can leave a truncated segment in a directory store.
            segment.size > (stored.counterpart(of: segment)?.size ?? -1)
                && target.archivedDeltas.counterpart(of: segment) == nil
                && segment.first >= (target.omitted[segment.timelineName]?.before ?? 0)
                && segment.last > (cuts[segment.timelineName] ?? 0)
        }
        var covered: [String: Int64] = [:]
        let missingNames = Set(missing.map(\.name))
        let bases = (target.kept + missing).inOrder().reversed()
        for base in bases {
            if missingNames.contains(base.name) { items.append(.backup(base)) }
            let end = covered[base.timelineName] ?? .max
            covered[base.timelineName] = min(end, base.revision)
            for segment in candidates where base.revision < segment.last && segment.last <= end {
                guard segment.timelineName == base.timelineName, isMissing(segment) else {
                    continue
                }
                if items.count < Self.maxItems {
                    items.append(.segment(segment))
                } else {
                    deferredSince = min(deferredSince ?? segment.time, segment.time)
                }
            }
        }
    }

    package var hasBackups: Bool { items.contains { if case .backup = $0 { true } else { false } } }

    /// The time of the oldest item; nil if the store is up to date.
    package var since: Timestamp? { since(left: items) }

    /// As `since`, once all items but these are copied.
    package func since(left: [Item]) -> Timestamp? {
        [left.map(\.time).min(), deferredSince].compactMap(\.self).min()
    }
}
