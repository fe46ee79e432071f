internal import EtcdProto

/// Reads the records of the versions that a `RangeWalk` has found, and filters and sorts them. The
/// keyspace's owner starts on them, and may leave the rest to another thread.
package struct RangeRecords: Sendable {
    /// The keyspace's revision at the start of the walk, regardless of the revision being read.
    package let current: Int64
    /// The number of keys in the range, ignoring the limit and filters.
    package let count: Int
    /// Whether the limit left records out; final once all are read.
    package private(set) var hasMore: Bool
    private let request: RangeRequest
    private let revision: Int64
    private let isInKeyOrder: Bool
    private var unread: ArraySlice<Revision>
    private let indexed: IndexedRecords?
    /// Records that are yet to be filtered or sorted.
    private var held: [Record] = []
    private var pending: PendingWrites?

    init(_ request: RangeRequest, _ scan: RangeScan) {
        self.request = request
        current = scan.current
        revision = scan.revision
        count = scan.count
        isInKeyOrder = request.isAnsweredInKeyOrder
        hasMore = isInKeyOrder && scan.hasMore
        unread = scan.versions[...]
        indexed = scan.indexed
    }

    /// An upper bound on the records in the response, before any is read.
    package var expectedRecords: Int { unread.count }

    var upcoming: ArraySlice<Revision> { unread.prefix(Keyspace.prefetchedPerRange) }

    package func rows(_ keyspace: Keyspace) -> RangeRows {
        var rows = RangeRows(revision: current, count: count, more: hasMore)
        rows.take(unread.map(keyspace.record), for: request)
        return rows
    }

    /// Reads about `bytes` of records, and passes them as the response holds them. Returns whether
    /// none is left. If it `pauses`, it also stops before a record that could wait for the disk.
    package mutating func read(
        _ keyspace: Keyspace,
        bytes: Int,
        pauses: Bool = true,
        _ body: RecordParts
    ) -> Bool {
        var bytesLeft = bytes
        while bytesLeft > 0, let version = unread.first {
            if let size = indexed?.pass(unread.startIndex, to: body) {
                unread.removeFirst()
                bytesLeft -= size
                continue
            }
            if pauses, keyspace.isCold(version) { break }
            unread.removeFirst()
            keyspace.withRecord(version) { record, fields in
                bytesLeft -= record.count
                take(record, fields, body)
            }
        }
        if unread.isEmpty { passHeld(body) }
        return unread.isEmpty
    }

    /// Prepares for `readRest`, whose view must be opened before another entry is applied. Returns
    /// false if a compaction may have removed records since the walk.
    package mutating func detach(from keyspace: Keyspace) -> Bool {
        guard revision >= keyspace.compactRevision else { return false }
        pending = keyspace.pending
        return true
    }

    /// Reads the remaining records on any thread.
    package mutating func readRest(
        from view: any BackendView,
        _ body: RecordParts
    ) throws(BackendError) {
        guard let pending else { fatalError("the range was not detached from its keyspace") }
        while let version = unread.popFirst() {
            if indexed?.pass(unread.startIndex - 1, to: body) != nil { continue }
            try pending.withRecord(version, orFrom: view) { take($0, $1, body) }
        }
        self.pending = nil
        passHeld(body)
    }

    private mutating func take(_ record: Span<UInt8>, _ fields: RecordFields, _ body: RecordParts) {
        if isInKeyOrder {
            fields.split(record, omittingValue: request.keysOnly, body)
        } else {
            held.append(Record(copying: record, fields))
        }
    }

    private mutating func passHeld(_ body: RecordParts) {
        guard !isInKeyOrder else { return }
        var rows = RangeRows(revision: current, count: count)
        rows.take(held, for: request)
        held = []
        hasMore = rows.more
        let nothing: [UInt8] = []
        for record in rows.records {
            let stored = record.bytes
            body(stored.span, nothing.span)
        }
    }
}
