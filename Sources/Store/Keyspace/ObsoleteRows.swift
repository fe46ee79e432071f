import HeapModule

/// The rows that have left the index and are not deleted yet. They come in key order and go in
/// revision order.
///
/// A compaction must work when the index fills the memory. So the rows are in sorted runs that take
/// no more than the index has freed, and that are never copied as a whole.
package struct ObsoleteRows {
    private struct Run: Comparable {
        /// Never empty.
        var rows: ArraySlice<PackedRecordKey>

        static func < (left: Run, right: Run) -> Bool {
            left.rows[left.rows.startIndex] < right.rows[right.rows.startIndex]
        }
    }

    private var runs = Heap<Run>()
    private var unsorted: [PackedRecordKey] = []
    package private(set) var count = 0

    /// Short enough to sort between two requests.
    private static let runLength = 8_192
    /// From this length on, a key's revisions stay in the array that its history had.
    private static let ownRunLength = 1_024

    package init() {}

    /// Adds revisions of one key, in ascending order. Returns how many it had to copy.
    @discardableResult
    mutating func add(_ rows: ArraySlice<PackedRecordKey>) -> Int {
        count += rows.count
        guard rows.count < Self.ownRunLength else {
            runs.insert(Run(rows: rows))
            return 0
        }
        if unsorted.count + rows.count > Self.runLength { closeRun() }
        unsorted += rows
        return rows.count
    }

    private mutating func closeRun() {
        guard !unsorted.isEmpty else { return }
        runs.insert(Run(rows: unsorted.sorted()[...]))
        unsorted.removeAll(keepingCapacity: true)
    }

    /// Removes up to `limit` rows, the oldest first.
    package mutating func takeFirst(_ limit: Int) -> [RecordKey] {
        closeRun()
        var taken: [RecordKey] = []
        while taken.count < limit, var run = runs.popMin() {
            taken.append(run.rows.removeFirst().key)
            if !run.rows.isEmpty { runs.insert(run) }
        }
        count -= taken.count
        return taken
    }
}
