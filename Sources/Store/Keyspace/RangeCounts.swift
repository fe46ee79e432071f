/// The key counts of recent ranges that had a further page.
///
/// Every page reports how many keys remain, and the index can tell that cheaply only for the newest
/// revision. A count at an applied revision never changes, so the next page takes its predecessor's
/// and subtracts the keys between their starts. That keeps paging linear in the keys.
struct RangeCounts {
    struct Entry {
        let revision: Int64
        let range: KeyRange
        let count: Int
    }

    /// The oldest first.
    private var entries: [Entry] = []

    private static let capacity = 128
    /// Longer bounds are not kept, so that clients cannot fill the memory with them.
    private static let mostKeyBytes = 4_096

    mutating func remember(_ count: Int, of range: KeyRange, at revision: Int64) {
        guard range.from.count <= Self.mostKeyBytes else { return }
        if case .below(let end) = range.end, end.count > Self.mostKeyBytes { return }
        if let known = closest(containing: range, at: revision), known.range == range { return }
        if entries.count == Self.capacity { entries.removeFirst() }
        entries.append(Entry(revision: revision, range: range, count: count))
    }

    /// The smallest remembered range that has the same end and contains the start of `range`.
    func closest(containing range: KeyRange, at revision: Int64) -> Entry? {
        var best: Entry?
        for entry in entries where entry.revision == revision && entry.range.end == range.end {
            if let best, !best.range.from.precedes(entry.range.from) { continue }
            if entry.range.contains(range.from) { best = entry }
        }
        return best
    }
}
