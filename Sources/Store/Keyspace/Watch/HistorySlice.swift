/// Limits one scan of history. Revisions are never split, so the last one may exceed the budget.
struct HistoryBudget {
    var rows: Int
    var bytes = 1 << 20
    /// Where it ends at the latest.
    var last = Int64.max
    /// Whether it also ends once the cache has turned cold.
    var endsWhenCold = false

    var isSpent: Bool { rows <= 0 || bytes <= 0 }
}

extension Keyspace {
    /// Visits the rows written at or after revision `first`, which must not be compacted, in order.
    ///
    /// - Returns: The last revision covered, which may have no rows.
    func visitHistory(
        from first: Int64,
        _ budget: HistoryBudget,
        _ body: (RecordKey, Span<UInt8>) -> Void
    ) -> Int64 {
        var budget = budget
        var last: RecordKey?
        var isCut = false
        /// Returns false to stop.
        func take(_ row: RecordKey, _ value: Span<UInt8>) -> Bool {
            // Rows above the revision belong to an entry that is still being applied.
            guard row.revision.main <= revision else { return false }
            if let last, row.revision.main != last.revision.main,
                budget.isSpent || row.revision.main > budget.last || budget.endsWhenCold && isCold
            {
                isCut = true
                return false
            }
            budget.rows -= 1
            budget.bytes -= value.count
            body(row, value)
            last = row
            return true
        }
        let start = RecordKey(Revision(main: first))
        if !pending.holdsAll(from: start) {
            do throws(BackendError) {
                try backend.scan(.key, from: start.bytes) { key, value in
                    guard let row = RecordKey(key) else {
                        fatalError("bucket key has a record whose key is not a revision")
                    }
                    return take(row, value)
                }
            } catch {
                fatalError("cannot read from revision \(first) on: \(error)")
            }
        }
        for batch in pending.records where !isCut {
            let resumeKey = last ?? start
            for record in batch[batch.partitionPoint({ $0.key < resumeKey })...] {
                if let last, record.key <= last { continue }
                guard take(record.key, record.value.span) else { break }
            }
        }
        guard isCut, let last else { return revision }
        return last.revision.main
    }
}

extension PendingWrites {
    /// Whether all rows from `row` on are pending, so the backend need not be read.
    func holdsAll(from row: RecordKey) -> Bool {
        guard let first = records.lazy.compactMap(\.first).first else { return false }
        return first.key <= row
    }
}
