/// Writes that are not yet committed to the backend, or not yet visible to its reader.
///
/// One batch is open for writes; sealed batches are waiting to be committed. Reads check all of
/// them before the backend. A batch is sealed only between entries, so a crash never persists part
/// of an entry.
struct PendingWrites: Sendable {
    private(set) var open = WriteBatch(number: 1)
    private var sealed: [WriteBatch] = []
    /// The last batch that the reader sees.
    private(set) var committedNumber: UInt64 = 0

    /// The size of the largest sliced entry that is pending, and the batch that holds it.
    private(set) var excusedBytes = 0
    private var excusedBatch: UInt64 = 0

    var byteCount: Int { sealed.reduce(open.byteCount) { $0 + $1.byteCount } }

    /// Estimated memory overhead of a row or write, in bytes.
    private static let overhead = 64

    mutating func append(_ key: RecordKey, _ value: [UInt8]) {
        open.records.append(WriteBatch.Record(key: key, value: value))
        open.byteCount += value.count + PendingWrites.overhead
    }

    /// Notes the size of a sliced entry in the open batch.
    mutating func noteSlicedEntry(_ bytes: Int) {
        if bytes > excusedBytes { (excusedBytes, excusedBatch) = (bytes, open.number) }
    }

    mutating func removeLast(_ number: Int) {
        for record in open.records.suffix(number) {
            open.byteCount -= record.value.count + PendingWrites.overhead
        }
        open.records.removeLast(number)
        excusedBytes = min(excusedBytes, byteCount)
    }

    mutating func write(_ bucket: Bucket, _ key: [UInt8], _ value: [UInt8]?) {
        open.writes.append(WriteBatch.Write(bucket: bucket, key: key, value: value))
        open.byteCount += key.count + (value?.count ?? 0) + PendingWrites.overhead
    }

    mutating func delete(_ rows: [RecordKey]) {
        open.deletions += rows
        open.byteCount += rows.count * PendingWrites.overhead
    }

    // MARK: Reading

    /// The record of a version that was written since the reader's view; nil if the backend has it.
    func record(_ revision: Revision) -> [UInt8]? {
        if let value = open.record(revision) { return value }
        for batch in sealed.reversed() {
            if let value = batch.record(revision) { return value }
        }
        return nil
    }

    /// Calls `body` with the record of a version that exists, here or in the backend. Without
    /// `needsValue`, the record may lack its value.
    func withRecord(
        _ revision: Revision,
        needsValue: Bool,
        orFrom backend: any RecordSource,
        _ body: (Span<UInt8>, RecordFields) -> Void
    ) throws(BackendError) {
        func take(_ bytes: Span<UInt8>) {
            guard let fields = RecordFields(bytes) else {
                fatalError("the record of revision \(revision) is damaged")
            }
            body(bytes, fields)
        }
        if let bytes = record(revision) { return take(bytes.span) }
        let key = RecordKey(revision)
        let isFound =
            try needsValue
            ? backend.withRecord(key) { take($0) } : backend.withOutline(key) { take($0) }
        if !isFound { fatalError("the record of revision \(revision) is lost") }
    }

    /// Rows with a pending deletion, in no particular order.
    var deletedRows: [RecordKey] {
        sealed.flatMap(\.deletions) + open.deletions
    }

    /// The records of each batch, in revision order; all of them are above what the reader sees.
    var records: [[WriteBatch.Record]] { sealed.map(\.records) + [open.records] }

    // MARK: Batch lifecycle

    mutating func seal() -> WriteBatch {
        open.deletions.sort()
        let batch = open
        sealed.append(batch)
        open = WriteBatch(number: batch.number + 1)
        return batch
    }

    /// Forgets the batches up to a number, which the reader must see by now.
    mutating func forget(upTo number: UInt64) {
        guard number < open.number else {
            fatalError("batch \(number) was reported committed, but is still open")
        }
        sealed.removeAll { $0.number <= number }
        if excusedBatch <= number { excusedBytes = 0 }
        committedNumber = max(committedNumber, number)
    }
}

extension WriteBatch {
    fileprivate func record(_ revision: Revision) -> [UInt8]? {
        guard let first = records.first, first.key.revision <= revision else { return nil }
        let found = records.partitionPoint { $0.key.revision < revision }
        guard found < records.count, records[found].key.revision == revision else { return nil }
        return records[found].value
    }
}
