internal import EtcdProto

/// Filters, sorts and limits the records of a range, which arrive in key order. It holds little
/// more than what the response will have.
struct RecordSelection: Sendable {
    private let request: RangeRequest
    /// In key order.
    private var held: [Record] = []
    private(set) var heldBytes = 0
    /// Whether the limit has left records out.
    private(set) var hasMore = false

    init(_ request: RangeRequest) {
        self.request = request
    }

    mutating func add(_ record: Record) {
        guard isWithin(record.modRevision, request.minModRevision, request.maxModRevision),
            isWithin(record.createRevision, request.minCreateRevision, request.maxCreateRevision)
        else { return }
        let kept = request.keysOnly && request.sortTarget != .value ? record.withoutValue : record
        held.append(kept)
        heldBytes += kept.bytes.count
        // Dropping many at once keeps the cost per record logarithmic.
        guard request.limit > 0, held.count / 2 > request.limit else { return }
        let best = takeBest().sorted()
        held = best.map { held[$0] }
        heldBytes = held.reduce(0) { $0 + $1.bytes.count }
    }

    /// The records of the response.
    mutating func finish() -> [Record] {
        let best = takeBest()
        let records = best.map { held[$0] }
        (held, heldBytes) = ([], 0)
        let hasValues = request.keysOnly && request.sortTarget == .value
        return hasValues ? records.map(\.withoutValue) : records
    }

    /// Zero is no bound.
    private func isWithin(_ revision: Int64, _ least: Int64, _ most: Int64) -> Bool {
        (most == 0 || revision <= most) && (least == 0 || revision >= least)
    }

    /// The positions in `held` that the limit allows, in the order of the response.
    private mutating func takeBest() -> [Int] {
        guard request.limit > 0, held.count > request.limit else { return order }
        hasMore = true
        return Array(order.prefix(Int(request.limit)))
    }

    private var order: [Int] {
        let isDescending: Bool
        switch request.sortOrder {
        // Targets other than the key default to ascending order.
        case .none, .ascend: isDescending = false
        case .descend: isDescending = true
        // An unknown sort order leaves the records in key order.
        case .UNRECOGNIZED: return Array(held.indices)
        }
        return switch request.sortTarget {
        case .version: sorted(isDescending) { $0.version < $1.version }
        case .create: sorted(isDescending) { $0.createRevision < $1.createRevision }
        case .mod: sorted(isDescending) { $0.modRevision < $1.modRevision }
        case .value: sorted(isDescending) { $0.value.precedes($1.value) }
        case .key where isDescending: Array(held.indices.reversed())
        case .key, .UNRECOGNIZED: Array(held.indices)
        }
    }

    /// Equal records stay in key order, in both directions.
    private func sorted(_ isDescending: Bool, by precedes: (Record, Record) -> Bool) -> [Int] {
        held.indices.sorted { left, right in
            let (first, second) = isDescending ? (right, left) : (left, right)
            if precedes(held[first], held[second]) { return true }
            if precedes(held[second], held[first]) { return false }
            return left < right
        }
    }
}
