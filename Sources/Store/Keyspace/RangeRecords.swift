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
    /// Records that are yet to be sorted.
    private var held: RecordSelection
    private let mostHeldBytes: Int
    /// Not zero once more records would have to be held than the keyspace allows. The read then
    /// ends without passing any.
    package private(set) var abandonedBytes = 0
    private var pending: PendingWrites?

    init(_ request: RangeRequest, _ scan: RangeScan, mostHeldBytes: Int) {
        self.mostHeldBytes = mostHeldBytes
        held = RecordSelection(request)
        self.request = request
        current = scan.current
        revision = scan.revision
        count = scan.count
        isInKeyOrder = request.isAnsweredInKeyOrder
        hasMore = isInKeyOrder && scan.hasMore
        unread = scan.versions[...]
        // One more than the limit shows that there are more.
        if request.isAnsweredInReverse, request.limit > 0, unread.count > request.limit {
            unread = unread.suffix(Int(request.limit) + 1)
        }
        indexed = scan.indexed
    }

    /// An upper bound on the records in the response, before any is read.
    package var expectedRecords: Int {
        request.limit > 0 ? min(unread.count, Int(request.limit)) : unread.count
    }

    /// How many records are still to be read.
    package var unreadRecords: Int { unread.count }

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
            held.add(Record(copying: record, fields))
            guard held.heldBytes > mostHeldBytes else { return }
            (abandonedBytes, unread) = (held.heldBytes, [])
            held = RecordSelection(request)
        }
    }

    private mutating func passHeld(_ body: RecordParts) {
        guard !isInKeyOrder else { return }
        let records = held.finish()
        hasMore = held.hasMore
        let nothing: [UInt8] = []
        for record in records {
            let stored = record.bytes
            body(stored.span, nothing.span)
        }
    }
}
