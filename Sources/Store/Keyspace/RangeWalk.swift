package import EtcdProto

/// Finds the versions of a range in the index, in steps of a bounded number of keys, so that a
/// large range does not hold others up. All steps see the revision of the first.
///
/// Entries may be applied between two steps. If a compaction passes the revision, a range that
/// did not ask for one starts again at the current one; another fails as compacted.
package struct RangeWalk {
    private let request: RangeRequest
    private var scan: RangeScan

    /// Fails for a revision that is compacted or in the future.
    package init(_ request: RangeRequest, _ keyspace: Keyspace) throws(EtcdError) {
        keyspace.counters.ranges += 1
        try self.init(request, keyspace, current: keyspace.revision)
    }

    /// - Parameter current: The revision to take as the newest; within a transaction that has
    ///   changed something, the one that it makes.
    init(_ request: RangeRequest, _ keyspace: Keyspace, current: Int64) throws(EtcdError) {
        self.request = request
        scan = try RangeScan(request, keyspace, current: current)
    }

    /// Looks at up to `keys` more keys, deleted ones among them. Returns nil while there are more.
    ///
    /// The result must be read or detached before another entry is applied.
    package mutating func step(_ keyspace: Keyspace, keys: Int) throws(EtcdError) -> RangeRecords? {
        if request.revision <= 0, keyspace.compactRevision > scan.revision {
            scan = try RangeScan(request, keyspace, current: keyspace.revision)
        }
        guard try scan.step(keyspace, keys: keys) else { return nil }
        return RangeRecords(request, &scan, mostHeldBytes: keyspace.mostHeldBytes)
    }
}
