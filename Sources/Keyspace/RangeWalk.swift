package import EtcdProto

/// A range that is read in steps, each of a bounded number of keys, so that a large one does not
/// hold others up. All steps see the revision of the first: the answer is as if it was read at
/// once, then. It copies the records, so it can filter and sort them.
///
/// Entries may be applied between two steps. If a compaction passes the revision, a range that
/// did not ask for one begins anew at the current; another fails as compacted.
package struct RangeWalk {
    private let request: RangeRequest
    private var scan: RangeScan
    private var found: [Record] = []

    /// Fails for a revision that is compacted, or that is not there yet.
    package init(_ request: RangeRequest, _ keyspace: Keyspace) throws(EtcdError) {
        keyspace.counters.ranges += 1
        try self.init(request, keyspace, current: keyspace.revision)
    }

    /// - Parameter current: The revision to take as the newest; within a transaction that has
    ///   changed something, the one that it makes.
    init(_ request: RangeRequest, _ keyspace: Keyspace, current: Int64) throws(EtcdError) {
        self.request = request
        scan = try RangeScan(request, keyspace, current: current, wanted: request.fetchLimit)
    }

    /// Looks at the next keys, at most `keys`, deleted ones among them, and at about `bytes` of
    /// records. Nil: there are more.
    package mutating func step(
        _ keyspace: Keyspace,
        keys: Int,
        bytes: Int = .max
    ) throws(EtcdError) -> RangeRows? {
        if scan.mustRestart(keyspace) { self = try RangeWalk(request, keyspace) }
        var records: [Record] = []
        let isFinished = try scan.advance(keyspace, keys: keys, bytes: bytes) {
            records.append(Record(copying: $0, $1))
        }
        found += records
        guard isFinished else { return nil }
        var rows = RangeRows(revision: scan.current, count: scan.count)
        if !request.countOnly { rows.take(found, for: request) }
        return rows
    }
}
