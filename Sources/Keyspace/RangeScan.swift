package import EtcdProto
internal import FoundationEssentials

/// Visits the records of a range in key order, in bounded steps, and counts its keys. All steps see
/// the revision of the first; entries may be applied between them.
package struct RangeScan {
    /// The keyspace's revision at the start, whatever revision is read.
    package let current: Int64
    private let revision: Int64
    private let range: KeyRange
    private let limit: Int64
    private let keysOnly: Bool
    private let namesRevision: Bool
    /// The most records to visit; further keys are only counted.
    private let wanted: Int
    /// The keys that have not been visited.
    private var rest: KeyRange?
    /// All keys of the range, plus those of `surplus`; nil where they are counted on the way.
    private var known: Int?
    /// Keys before the range that a remembered count includes, and that are still to be subtracted.
    private var surplus: KeyRange?
    private var counted = 0

    /// Visits the records of the response to a request that `isAnsweredInKeyOrder`. Fails for a
    /// revision that is compacted or in the future.
    package init(_ request: RangeRequest, _ keyspace: Keyspace) throws(EtcdError) {
        keyspace.counters.ranges += 1
        let wanted = request.limit > 0 ? Int(request.limit) : Int.max
        try self.init(request, keyspace, current: keyspace.revision, wanted: wanted)
    }

    /// - Parameter current: The revision to take as the newest; within a transaction that has
    ///   changed something, the one that it makes.
    init(
        _ request: RangeRequest,
        _ keyspace: Keyspace,
        current: Int64,
        wanted: Int
    ) throws(EtcdError) {
        let revision = try keyspace.revisionToRead(request, current: current)
        let range = KeyRange(key: request.key, rangeEnd: request.rangeEnd)
        self.current = current
        self.revision = revision
        self.range = range
        self.wanted = request.countOnly ? 0 : wanted
        limit = request.countOnly ? 0 : request.limit
        keysOnly = request.keysOnly
        namesRevision = request.revision > 0
        rest = range
        if revision == current {
            known = keyspace.index.liveCount(range)
        } else if let earlier = keyspace.rangeCounts.closest(containing: range, at: revision) {
            known = earlier.count
            surplus = KeyRange(from: earlier.range.from, end: .below(range.from))
        }
    }

    /// All keys of the range, once the scan has finished.
    package var count: Int { known ?? counted }

    /// Whether the limit left keys out, once the scan has finished.
    package var hasMore: Bool { limit > 0 && count > limit }

    /// About how many records the scan visits; nil while that is unknown.
    package var expectedRecords: Int? { known.map { min($0, wanted) } }

    /// Whether a compaction has passed a revision that the client did not ask for. A new scan then
    /// answers the request, while this one would fail.
    package func mustRestart(_ keyspace: Keyspace) -> Bool {
        !namesRevision && keyspace.compactRevision > revision
    }

    /// Takes one step, and passes each record as the response holds it. Returns true when the scan
    /// has finished, and fails if a compaction has passed its revision.
    package mutating func step(
        _ keyspace: Keyspace,
        keys: Int,
        bytes: Int,
        _ body: RecordParts
    ) throws(EtcdError) -> Bool {
        let keysOnly = keysOnly
        return try advance(keyspace, keys: keys, bytes: bytes) { record, fields in
            fields.split(record, omittingValue: keysOnly, body)
        }
    }

    /// Looks at up to `keys` keys, deleted ones among them, and stops early once it has visited
    /// `bytes` of records. Otherwise like `step`, but with whole records.
    mutating func advance(
        _ keyspace: Keyspace,
        keys: Int,
        bytes: Int,
        _ body: (Span<UInt8>, RecordFields) -> Void
    ) throws(EtcdError) -> Bool {
        guard revision >= keyspace.compactRevision else { throw .compacted }
        var keysLeft = keys
        var bytesLeft = bytes
        if let earlier = surplus, let total = known {
            var found = 0
            let next = keyspace.index.consume(earlier) { history in
                guard keysLeft > 0 else { return false }
                keysLeft -= 1
                if history.revision(at: revision) != nil { found += 1 }
                return true
            }
            known = total - found
            surplus = next
            guard next == nil else { return false }
        }
        if let unvisited = rest, !isComplete {
            let next = keyspace.index.consume(unvisited) { history in
                guard keysLeft > 0, bytesLeft > 0, !isComplete else { return false }
                keysLeft -= 1
                guard let version = history.revision(at: revision) else { return true }
                counted += 1
                guard counted <= wanted else { return true }
                keyspace.withRecord(version) { record, fields in
                    bytesLeft -= record.count
                    body(record, fields)
                }
                return true
            }
            rest = next
        }
        guard rest == nil || isComplete else { return false }
        // The revision of an open transaction may still change, or be rolled back.
        if hasMore, revision <= keyspace.revision {
            keyspace.rangeCounts.remember(count, of: range, at: revision)
        }
        return true
    }

    /// Whether the remaining keys are needed neither for their records nor for the count.
    private var isComplete: Bool {
        guard let expectedRecords else { return false }
        return counted >= expectedRecords
    }
}

extension KeyIndex {
    /// Offers the histories of a range in key order until `body` declines one.
    ///
    /// - Returns: The range from the declined key on; nil if none was declined.
    fileprivate func consume(_ range: KeyRange, _ body: (KeyHistory) -> Bool) -> KeyRange? {
        var rest: KeyRange?
        visit(range) { page, positions in
            for position in positions where !body(page.histories[position]) {
                rest = KeyRange(from: Array(page.keys[position]), end: range.end)
                return false
            }
            return true
        }
        return rest
    }
}
