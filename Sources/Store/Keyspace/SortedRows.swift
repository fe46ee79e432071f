import HeapModule

/// Rows that come from the index in key order, and go in revision order.
///
/// A compaction and its hash must work when the index fills the memory. So the rows are in sorted
/// runs that are never copied as a whole.
package struct SortedRows: Sendable {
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

    mutating func add(put revision: Revision) {
        count += 1
        if unsorted.count == Self.runLength { closeRun() }
        let sub = UInt32(revision.sub)
        unsorted.append(PackedRecordKey(main: revision.main, sub: sub, isTombstone: false))
    }

    private mutating func closeRun() {
        guard !unsorted.isEmpty else { return }
        runs.insert(Run(rows: unsorted.sorted()[...]))
        unsorted.removeAll(keepingCapacity: true)
    }

    /// Removes up to `limit` rows, the oldest first.
    package mutating func takeFirst(_ limit: Int) -> [RecordKey] {
        var taken: [RecordKey] = []
        while taken.count < limit, let row = popFirst() { taken.append(row) }
        return taken
    }

    mutating func popFirst() -> RecordKey? {
        closeRun()
        guard var run = runs.popMin() else { return nil }
        count -= 1
        defer { if !run.rows.isEmpty { runs.insert(run) } }
        return run.rows.removeFirst().key
    }
}
