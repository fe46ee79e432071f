internal import EtcdProto

/// Filters, sorts and limits the versions of a range. Equal ones stay in the order of their
/// arrival, in both directions.
///
/// The index has the revisions and the version number of each key's latest record. Only an older
/// record, or a value to sort by, must be read to be ranked.
struct RecordSelection: Sendable {
    private struct SortValue: Comparable, Sendable {
        let bytes: [UInt8]
        let isDescending: Bool

        static func < (left: SortValue, right: SortValue) -> Bool {
            left.isDescending ? right.bytes.precedes(left.bytes) : left.bytes.precedes(right.bytes)
        }
    }

    private let filter: RevisionFilter
    private let target: RangeRequest.SortTarget
    private let isDescending: Bool
    private let limit: Int
    /// The target decides which of the two is used.
    private var byNumber: Ranking<Int64>
    private var byValue: Ranking<SortValue>
    private var unranked: ArraySlice<(position: Int, version: Revision)> = []
    private var arrived = 0
    /// How many versions have passed the filter.
    private var admitted = 0
    /// The size of the values that were copied to sort by them.
    private(set) var heldBytes = 0

    /// What `heldBytes` will reach, judging by the values so far.
    var expectedHeldBytes: Int { heldBytes / max(1, byValue.count) * min(count, limit) }

    init(_ request: RangeRequest) {
        filter = RevisionFilter(request)
        // An unknown sort order leaves the records in key order.
        if case .UNRECOGNIZED = request.sortOrder {
            target = .key
        } else {
            target = request.sortTarget
        }
        isDescending = request.sortOrder == .descend
        limit = request.limit > 0 ? Int(request.limit) : .max
        byNumber = Ranking(limit: limit)
        byValue = Ranking(limit: limit)
    }

    /// Whether the limit has left versions out; final once all are ranked.
    var hasMore: Bool { admitted > limit }

    /// The versions that are yet to be ranked or taken.
    var count: Int { unranked.count + byNumber.count + byValue.count }

    // MARK: Ranking by the index

    mutating func reserveCapacity(_ count: Int) {
        if case .value = target { return unranked.reserveCapacity(count) }
        byNumber.reserveCapacity(count)
    }

    /// Call in key order; for a descending sort by key, in reverse.
    mutating func add(_ version: Revision, of history: KeyHistory) {
        arrived += 1
        guard filter.admits(modRevision: version.main) else { return }
        guard !needsRecord(isLatest: history.modified.revision == version) else {
            return unranked.append((arrived, version))
        }
        guard filter.admits(createRevision: history.createRevision) else { return }
        rank(version, at: arrived, created: history.createRevision, number: history.version)
    }

    private func needsRecord(isLatest: Bool) -> Bool {
        switch target {
        case .value: true
        case .create, .version: !isLatest
        case .key, .mod, .UNRECOGNIZED: !isLatest && filter.boundsCreation
        }
    }

    private mutating func rank(_ version: Revision, at position: Int, created: Int64, number: Int64)
    {
        let rank: Int64 =
            switch target {
            case .create: created
            case .mod: version.main
            case .version: number
            case .key, .value, .UNRECOGNIZED: 0
            }
        admitted += 1
        byNumber.add(.init(rank: isDescending ? ~rank : rank, position: position, version: version))
    }

    // MARK: Ranking by records

    /// The version whose record `rankNext` needs; nil once all are ranked.
    var nextUnranked: Revision? { unranked.first?.version }

    func firstUnranked(_ count: Int) -> [Revision] { unranked.prefix(count).map(\.version) }

    mutating func rankNext(_ record: Span<UInt8>, _ fields: RecordFields) {
        let (position, version) = unranked.removeFirst()
        guard filter.admits(createRevision: fields.createRevision) else { return }
        guard case .value = target else {
            let created = fields.createRevision
            return rank(version, at: position, created: created, number: fields.version)
        }
        admitted += 1
        let value = record.extracting(fields.value)
        // Only a value that makes the cut is copied. An equal one does not, as it has come later.
        if let last = byValue.cutoff?.rank.bytes {
            guard isDescending ? last.span.precedes(value) : value.precedes(last.span) else {
                return
            }
        }
        let rank = SortValue(bytes: [UInt8](copying: value), isDescending: isDescending)
        let dropped = byValue.add(.init(rank: rank, position: position, version: version))
        heldBytes += value.count - (dropped?.rank.bytes.count ?? 0)
    }

    // MARK: The result

    /// Removes the next versions of the response, up to `count`. All must have been ranked.
    mutating func takeFirst(_ count: Int) -> [Revision] {
        if case .value = target { return byValue.takeFirst(count) }
        return byNumber.takeFirst(count)
    }
}
