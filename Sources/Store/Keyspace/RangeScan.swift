internal import EtcdProto
internal import FoundationEssentials

/// Collects the versions of a range in key order or its reverse, in bounded steps, and counts its
/// keys. All steps see the revision of the first; entries may be applied between them.
struct RangeScan {
    /// The keyspace's revision at the start, regardless of the revision being read.
    let current: Int64
    let revision: Int64
    private(set) var versions: [Revision] = []
    /// Nil unless the response has the versions in this order, without values.
    private(set) var indexed: IndexedRecords?
    /// Gets the versions instead, if they are to be filtered or sorted.
    private var selection: RecordSelection?
    private let range: KeyRange
    private let isReversed: Bool
    private let limit: Int64
    /// The most versions to collect; further keys are only counted.
    private let wanted: Int
    /// The keys that have not been visited.
    private var rest: KeyRange?
    /// The number of keys in the range and in `surplus`; nil if the scan must count them.
    private var known: Int?
    /// Keys before the range that a remembered count includes, and that are still to be subtracted.
    private var surplus: KeyRange?
    private var counted = 0

    /// Fails for a revision that is compacted or in the future.
    init(_ request: RangeRequest, _ keyspace: Keyspace, current: Int64) throws(EtcdError) {
        let revision = try keyspace.revisionToRead(request, current: current)
        let range = KeyRange(key: request.key, rangeEnd: request.rangeEnd)
        self.current = current
        self.revision = revision
        self.range = range
        isReversed = request.isScannedInReverse
        wanted = request.fetchLimit
        limit = request.countOnly ? 0 : request.limit
        rest = range
        if !request.isAnsweredInScanOrder {
            selection = RecordSelection(request)
        } else if request.keysOnly {
            indexed = IndexedRecords()
        }
        // The index counts what an unfinished entry has changed, which only that entry may see.
        if revision == current, current > keyspace.revision || !keyspace.hasPartialWrites {
            known = keyspace.index.liveCount(range)
        } else if let earlier = keyspace.rangeCounts.closest(containing: range, at: revision) {
            known = earlier.count
            surplus = KeyRange(from: earlier.range.from, end: .below(range.from))
        }
    }

    /// The number of keys in the range, once the scan has finished.
    var count: Int { known ?? counted }

    /// Whether the limit left keys out, once the scan has finished.
    var hasMore: Bool { limit > 0 && count > limit }

    /// Looks at up to `keys` keys, deleted ones among them. Returns true when the scan has
    /// finished, and fails if a compaction has passed its revision.
    mutating func step(_ keyspace: Keyspace, keys: Int) throws(EtcdError) -> Bool {
        guard revision >= keyspace.compactRevision else { throw .compacted }
        var keysLeft = keys
        if let earlier = surplus, let total = known {
            var found = 0
            let next = keyspace.index.consume(earlier) { page, position in
                guard keysLeft > 0 else { return false }
                keysLeft -= 1
                if page.histories[position].revision(at: revision) != nil { found += 1 }
                return true
            }
            known = total - found
            surplus = next
            guard next == nil else { return false }
        }
        if let unvisited = rest, !isComplete {
            if counted == 0, let known { reserveCapacity(min(known, wanted)) }
            let next = keyspace.index.consume(unvisited, isReversed: isReversed) { page, position in
                guard keysLeft > 0, !isComplete else { return false }
                keysLeft -= 1
                let history = page.histories[position]
                guard let version = history.revision(at: revision) else { return true }
                counted += 1
                guard counted <= wanted else { return true }
                if selection?.add(version, of: history) != nil { return true }
                versions.append(version)
                indexed?.add(version, of: history, at: position, in: page)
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

    mutating func takeSelection() -> RecordSelection? { selection.take() }

    private mutating func reserveCapacity(_ count: Int) {
        if selection?.reserveCapacity(count) == nil { versions.reserveCapacity(count) }
    }

    /// Whether the remaining keys are needed neither for their records nor for the count.
    private var isComplete: Bool {
        guard let known else { return false }
        return counted >= min(known, wanted)
    }
}

extension KeyIndex {
    /// Offers the entries of a range in key order, or its reverse, until `body` declines one.
    ///
    /// - Returns: The range of the declined key and those not offered; nil if none was declined.
    func consume(
        _ range: KeyRange,
        isReversed: Bool = false,
        _ body: (IndexPage, _ position: Int) -> Bool
    ) -> KeyRange? {
        var rest: KeyRange?
        if isReversed {
            visitInReverse(range) { page, positions in
                for position in positions.reversed() where !body(page, position) {
                    rest = KeyRange(from: range.from, end: .below(Array(page.keys[position]) + [0]))
                    return false
                }
                return true
            }
        } else {
            visit(range) { page, positions in
                for position in positions where !body(page, position) {
                    rest = KeyRange(from: Array(page.keys[position]), end: range.end)
                    return false
                }
                return true
            }
        }
        return rest
    }
}
