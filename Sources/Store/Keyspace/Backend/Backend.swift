/// Finds single rows of the `key` bucket.
package protocol RecordSource: AnyObject, Sendable {
    /// Calls `body` with a row of the `key` bucket, without copying it where that is possible.
    /// Returns false if there is no such row. The body must not call the backend.
    func withRecord(_ key: RecordKey, _ body: (Span<UInt8>) -> Void) throws(BackendError) -> Bool

    /// Like `withRecord`, for a caller that does not need the value. The record may lack it.
    func withOutline(_ key: RecordKey, _ body: (Span<UInt8>) -> Void) throws(BackendError) -> Bool
}

extension RecordSource {
    package func withOutline(
        _ key: RecordKey,
        _ body: (Span<UInt8>) -> Void
    ) throws(BackendError) -> Bool {
        try withRecord(key, body)
    }
}

/// Durable storage for a keyspace: one ordered byte map per bucket, changed by atomic batches.
///
/// `commit` runs on the backend thread; the keyspace's owner calls everything else, possibly
/// concurrently. Reads see the state at the last `renewReader`, so a commit becomes visible only
/// when the owner is ready for it.
package protocol Backend: RecordSource {
    /// Applies the whole batch in one transaction, durable when it returns; nothing on an error.
    func commit(_ batch: WriteBatch) throws(BackendError)

    /// Adds rows to a backend that is being filled, in one transaction that may still run when it
    /// returns. The next `append` or `commit` waits for it. If it failed, they throw its error, and
    /// the backend must be discarded.
    func append(_ records: PackedRecords) throws(BackendError)

    func get(_ bucket: Bucket, _ key: [UInt8]) throws(BackendError) -> [UInt8]?

    /// Walks the rows from `from` on in key order until `body` returns false. The body must not
    /// call the backend.
    func scan(
        _ bucket: Bucket,
        from: [UInt8],
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError)

    /// Scans the `key` bucket for a caller that does not need the values. Records may lack them.
    func scanOutlines(_ body: (_ key: Span<UInt8>, _ outline: Span<UInt8>) -> Bool)
        throws(BackendError)

    /// Opens a snapshot view of everything committed so far. Its only cost is that space freed by
    /// later commits cannot be reused while it is open. It may outlive the backend.
    func openView() throws(BackendError) -> any BackendView

    /// Lets reads see everything committed so far.
    func renewReader() throws(BackendError)

    /// As of the last commit.
    var upkeep: UpkeepState { get }

    /// Makes the next commits give back all unused space. Open views keep their files.
    func beginDefragmentation()

    /// The error that has ended a defragmentation or other upkeep since the last call. It has
    /// changed no data.
    func takeUpkeepFailure() -> BackendError?

    /// Writes files again that were deleted while they were open, and returns their names. Runs on
    /// the backend thread.
    func putBackDeletedFiles() throws(BackendError) -> [String]

    /// Whether a read has lately waited for the disk, so that the next one may too.
    var isCold: Bool { get }

    var sizeOnDisk: Int64 { get }
    /// The bytes that hold live data, as of the last commit. The quota counts these.
    var sizeInUse: Int64 { get }

    /// The bytes that commits have freed since the view was opened, and that it keeps from reuse.
    /// Another thread may be reading the view.
    func bytesPinned(by view: any BackendView) throws(BackendError) -> Int64

    /// Frees everything; later calls throw. Repeating it is harmless.
    func close()
}

extension Backend {
    package func append(_ records: PackedRecords) throws(BackendError) {
        var batch = WriteBatch(number: 0)
        batch.records = try records.unpacked()
        try commit(batch)
    }

    package func scanOutlines(
        _ body: (_ key: Span<UInt8>, _ outline: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        try scan(.key, from: [], body)
    }

    package func putBackDeletedFiles() throws(BackendError) -> [String] { [] }

    package var isCold: Bool { false }

    package var upkeep: UpkeepState { .idle }

    package func beginDefragmentation() {}

    package func takeUpkeepFailure() -> BackendError? { nil }

    package func bytesPinned(by view: any BackendView) throws(BackendError) -> Int64 { 0 }

    package func withRecord(
        _ key: RecordKey,
        _ body: (Span<UInt8>) -> Void
    ) throws(BackendError) -> Bool {
        guard let record = try get(.key, key.bytes) else { return false }
        body(record.span)
        return true
    }
}

/// A snapshot of a backend at one commit. One thread at a time may use it, concurrently with the
/// keyspace's owner and the backend thread.
package protocol BackendView: RecordSource {
    /// Walks the rows from `from` on in key order until `body` returns false.
    func scan(
        _ bucket: Bucket,
        from: [UInt8],
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError)

    /// Releases the view, as dropping the last reference does; later scans throw. Idempotent.
    func close()
}

extension BackendView {
    package func get(_ bucket: Bucket, _ key: [UInt8]) throws(BackendError) -> [UInt8]? {
        var found: [UInt8]?
        try scan(bucket, from: key) { candidate, value in
            if candidate.isEqual(to: key.span) { found = [UInt8](copying: value) }
            return false
        }
        return found
    }

    /// Reads every row of these buckets, so that any damage is found.
    package func verify(_ buckets: [Bucket] = Bucket.allCases) throws(BackendError) {
        for bucket in buckets { try scan(bucket, from: []) { _, _ in true } }
    }

    package func withRecord(
        _ key: RecordKey,
        _ body: (Span<UInt8>) -> Void
    ) throws(BackendError) -> Bool {
        var isFound = false
        try scan(.key, from: key.bytes) { found, value in
            isFound = RecordKey(found) == key
            if isFound { body(value) }
            return false
        }
        return isFound
    }
}
