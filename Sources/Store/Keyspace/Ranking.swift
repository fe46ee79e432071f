import HeapModule

/// Keeps the versions with the lowest ranks, up to a limit. It is a heap, so sorting is spread over
/// the calls, and none of them takes long.
struct Ranking<Rank: Comparable & Sendable>: Sendable {
    struct Entry: Comparable, Sendable {
        let rank: Rank
        /// Orders equal ranks.
        let position: Int
        let version: Revision

        static func < (left: Entry, right: Entry) -> Bool {
            left.rank == right.rank ? left.position < right.position : left.rank < right.rank
        }
    }

    private let limit: Int
    private var heap = Heap<Entry>()

    init(limit: Int) {
        self.limit = limit
    }

    var count: Int { heap.count }

    /// The entry that a further one must precede to be kept; nil while there is room.
    var cutoff: Entry? { heap.count < limit ? nil : heap.max }

    mutating func reserveCapacity(_ count: Int) { heap.reserveCapacity(min(count, limit)) }

    /// Returns the entry that the limit leaves out, which may be the new one.
    @discardableResult
    mutating func add(_ entry: Entry) -> Entry? {
        if let cutoff { return entry < cutoff ? heap.replaceMax(with: entry) : entry }
        heap.insert(entry)
        return nil
    }

    /// Removes up to `count` versions, the lowest rank first.
    mutating func takeFirst(_ count: Int) -> [Revision] {
        (0..<min(count, heap.count)).map { _ in heap.removeMin().version }
    }
}
