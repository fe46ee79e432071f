import Encoding

/// The second phase of a hash, after the index walk: reads and hashes all rows. It may run on any
/// thread, with its own backend view.
package struct HashJob: Sendable {
    let revision: Int64
    let compacted: Int64
    /// Whether it goes on to the end of every bucket, so that the backend checks all of them.
    let readsEverything: Bool
    /// The rows at or below the compacted revision that are hashed.
    let rows: SortedRows
    /// Rows that the backend may still have, but that are deleted; in any order.
    let deleted: [RecordKey]
    /// Rows that the backend may not have yet: batches in order of revisions.
    let pending: [[WriteBatch.Record]]

    /// Hashes a view, which must have been opened right after the job was created, before any
    /// further commit or apply.
    package func run(on view: any BackendView) throws(BackendError) -> KeyspaceHash {
        if readsEverything { try view.verify(Bucket.small) }
        return try run { body throws(BackendError) in try view.scan(.key, from: [], body) }
    }

    /// - Parameter scan: Scans the `key` bucket in order until the body returns false. It may see a
    ///   later commit than the keyspace did.
    func run(
        _ scan: (_ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool) throws(BackendError)
            -> Void
    ) throws(BackendError) -> KeyspaceHash {
        var counted = HashRowFilter(compacted, rows, deleted.sorted())
        var checksum = CRC32C()
        var last: RecordKey?
        checksum.update(Array(Bucket.key.rawValue.utf8))
        try scan { key, value in
            guard let row = RecordKey(key) else {
                fatalError("bucket key has a record whose key is not a revision")
            }
            guard row.revision.main <= revision else { return readsEverything }
            last = row
            if counted.includes(row) {
                checksum.update(key)
                checksum.update(value)
            }
            return true
        }
        for record in pending.joined() where record.key.revision.main <= revision {
            if let last, record.key <= last { continue }
            guard counted.includes(record.key) else { continue }
            checksum.update(record.key.bytes.span)
            checksum.update(record.value.span)
        }
        return KeyspaceHash(
            hash: checksum.value,
            compactRevision: compacted,
            hashedRevision: revision
        )
    }
}

package struct KeyspaceHash: Hashable, Sendable {
    package let hash: UInt32
    /// The compacted revision at the time; -1 for none.
    package let compactRevision: Int64
    /// The last revision it covers.
    package let hashedRevision: Int64

    package init(hash: UInt32, compactRevision: Int64, hashedRevision: Int64) {
        self.hash = hash
        self.compactRevision = compactRevision
        self.hashedRevision = hashedRevision
    }
}

/// Decides which rows are hashed. Rows must be queried in ascending order.
private struct HashRowFilter {
    private let compacted: Int64
    /// Rows up to the compacted revision that count, after `nextRow`.
    private var rows: SortedRows
    private var nextRow: Revision?
    private let deleted: [RecordKey]
    private var nextDeleted = 0

    init(_ compacted: Int64, _ rows: SortedRows, _ deleted: [RecordKey]) {
        self.compacted = compacted
        self.rows = rows
        self.deleted = deleted
        nextRow = self.rows.popFirst()?.revision
    }

    mutating func includes(_ row: RecordKey) -> Bool {
        while nextDeleted < deleted.count, deleted[nextDeleted] < row { nextDeleted += 1 }
        if nextDeleted < deleted.count, deleted[nextDeleted] == row { return false }
        guard row.revision.main <= compacted else { return true }
        while let next = nextRow, next < row.revision { nextRow = rows.popFirst()?.revision }
        return nextRow == row.revision && !row.isTombstone
    }
}
