package import EtcdProto

/// Reads a range in key order, a part at a time, and holds only its position in between. All parts
/// are of one revision, so they fail once that is compacted.
package struct RangeCursor {
    /// The keyspace's revision at the start, regardless of the revision being read.
    package let current: Int64
    /// The number of keys in the range, once the read has finished.
    package private(set) var count = 0
    /// Whether the limit left keys out, once it has finished.
    package private(set) var hasMore = false
    private let revision: Int64
    private let request: RangeRequest
    private var rest: KeyRange?
    /// How many more records the limit allows. Further keys are only counted.
    private var wanted: Int
    /// How many of the next records were prefetched.
    private var prefetched = 0

    /// - Parameter request: Must be `isAnsweredInKeyOrder`.
    package init(_ request: RangeRequest, _ keyspace: Keyspace) throws(EtcdError) {
        keyspace.counters.ranges += 1
        current = keyspace.revision
        revision = try keyspace.revisionToRead(request, current: current)
        self.request = request
        rest = KeyRange(key: request.key, rangeEnd: request.rangeEnd)
        wanted = request.countOnly ? 0 : request.limit > 0 ? Int(request.limit) : .max
    }

    /// Nil if `read` can go on. Otherwise it can after this has run.
    package mutating func prefetch(_ keyspace: Keyspace) -> Prefetch? {
        guard keyspace.isCold, prefetched == 0, wanted > 0, let rest else { return nil }
        let versions = keyspace.upcoming(in: rest, at: revision).prefix(wanted)
        prefetched = versions.count
        return versions.isEmpty ? nil : Prefetch(versions: Array(versions))
    }

    /// Looks at up to `keys` keys, and passes about `bytes` of records as the response holds them.
    /// Returns whether the range has finished.
    package mutating func read(
        _ keyspace: Keyspace,
        keys: Int,
        bytes: Int,
        _ body: RecordParts
    ) throws(EtcdError) -> Bool {
        guard let range = rest else { return true }
        guard revision >= keyspace.compactRevision else { throw .compacted }
        var (keysLeft, bytesLeft) = (keys, bytes)
        let next = keyspace.index.consume(range) { page, position in
            let history = page.histories[position]
            guard keysLeft > 0, bytesLeft > 0 else { return false }
            keysLeft -= 1
            guard let version = history.revision(at: revision) else { return true }
            if wanted > 0, prefetched == 0, keyspace.isCold(version) { return false }
            count += 1
            guard wanted > 0 else {
                hasMore = !request.countOnly
                return true
            }
            wanted -= 1
            prefetched = max(prefetched - 1, 0)
            keyspace.withRecord(version, needsValue: !request.keysOnly) { record, fields in
                bytesLeft -= record.count
                fields.split(record, omittingValue: request.keysOnly, body)
            }
            return true
        }
        rest = next
        return next == nil
    }
}
