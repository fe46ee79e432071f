internal import EtcdProto

/// Reads the records of the versions that a `RangeWalk` has found: first those that a sort or
/// filter needs, then those of the response. The keyspace's owner starts on them, and may leave the
/// rest to another thread.
package struct RangeRecords: Sendable {
    /// The keyspace's revision at the start of the walk, regardless of the revision being read.
    package let current: Int64
    /// The number of keys in the range, ignoring the limit and filters.
    package let count: Int
    private let revision: Int64
    private let limit: Int
    private let omitsValues: Bool
    private let scanHasMore: Bool
    /// The next versions of the response. Without a selection, they are all that remain.
    private var unread: ArraySlice<Revision>
    private let indexed: IndexedRecords?
    private var selection: RecordSelection?
    private var mostHeldBytes: Int
    /// Not zero once more values would have to be held than the keyspace allows. The read then
    /// ends without passing any record.
    package private(set) var abandonedBytes = 0
    package private(set) var hasRead = false
    private var pending: PendingWrites?

    /// Takes the scan's selection, which would be copied at its first change if both had it.
    init(_ request: RangeRequest, _ scan: inout RangeScan, mostHeldBytes: Int) {
        self.mostHeldBytes = mostHeldBytes
        current = scan.current
        revision = scan.revision
        count = scan.count
        limit = request.limit > 0 ? Int(request.limit) : .max
        omitsValues = request.keysOnly
        scanHasMore = scan.hasMore && request.isAnsweredInScanOrder
        unread = scan.versions[...]
        indexed = scan.indexed
        selection = scan.takeSelection()
    }

    /// Whether the limit left records out; final once all are read.
    package var hasMore: Bool { selection?.hasMore ?? scanHasMore }

    /// An upper bound on the records in the response, before any is read.
    package var expectedRecords: Int { min(unreadRecords, limit) }

    /// About the memory that a sort by value will take besides the response.
    package var expectedHeldBytes: Int { min(selection?.expectedHeldBytes ?? 0, mostHeldBytes) }

    /// About how many records are still to be read.
    package var unreadRecords: Int { unread.count + (selection?.count ?? 0) }

    /// The next versions that `read` needs, after it has stopped.
    var upcoming: [Revision] {
        let count = Keyspace.prefetchedPerRange
        return unread.isEmpty ? selection?.firstUnranked(count) ?? [] : Array(unread.prefix(count))
    }

    /// Reads everything at once, whatever memory that takes.
    package func rows(_ keyspace: Keyspace) -> RangeRows {
        var rest = self
        rest.mostHeldBytes = .max
        var records: [Record] = []
        _ = rest.read(keyspace, bytes: .max, pauses: false) {
            records.append(Record(joining: $0, $1))
        }
        return RangeRows(revision: current, count: count, more: rest.hasMore, records: records)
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
        while let version = nextVersion() {
            guard bytesLeft > 0 else { return false }
            if let size = passIndexed(to: body) {
                bytesLeft -= size
                continue
            }
            if pauses, keyspace.isCold(version) { return false }
            keyspace.withRecord(version, needsValue: needsNextValue) { record, fields in
                bytesLeft -= record.count
                take(record, fields, body)
            }
        }
        return true
    }

    /// Prepares for `readRest`, whose view must be opened before another entry is applied. Returns
    /// false if a compaction may have removed records since the walk.
    package mutating func detach(from keyspace: Keyspace) -> Bool {
        guard revision >= keyspace.compactRevision else { return false }
        pending = keyspace.pending
        return true
    }

    /// Like `read`, on any thread. If records are left, `detach` must be called again.
    package mutating func readRest(
        from view: any BackendView,
        bytes: Int = .max,
        _ body: RecordParts
    ) throws(BackendError) -> Bool {
        guard let pending = pending.take() else {
            fatalError("the range was not detached from its keyspace")
        }
        var bytesLeft = bytes
        while let version = nextVersion() {
            guard bytesLeft > 0 else { return false }
            if passIndexed(to: body) != nil { continue }
            try pending.withRecord(version, needsValue: needsNextValue, orFrom: view) {
                bytesLeft -= $0.count
                take($0, $1, body)
            }
        }
        return true
    }

    /// The version that `take` or `passIndexed` consumes next; nil at the end.
    private mutating func nextVersion() -> Revision? {
        if let version = unread.first ?? selection?.nextUnranked { return version }
        unread = selection?.takeFirst(Keyspace.prefetchedPerRange)[...] ?? []
        return unread.first
    }

    /// A record that is read for its rank may be sorted by its value.
    private var needsNextValue: Bool { !omitsValues || unread.isEmpty }

    /// Passes the next record if the index had all of it, and returns its size.
    private mutating func passIndexed(to body: RecordParts) -> Int? {
        guard let size = indexed?.pass(unread.startIndex, to: body) else { return nil }
        unread.removeFirst()
        hasRead = true
        return size
    }

    private mutating func take(_ record: Span<UInt8>, _ fields: RecordFields, _ body: RecordParts) {
        hasRead = true
        if unread.popFirst() != nil {
            return fields.split(record, omittingValue: omitsValues, body)
        }
        selection?.rankNext(record, fields)
        guard let held = selection?.heldBytes, held > mostHeldBytes else { return }
        (abandonedBytes, selection) = (held, nil)
    }
}
