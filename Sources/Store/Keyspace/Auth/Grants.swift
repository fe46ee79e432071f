internal import EtcdProto
internal import FoundationEssentials

/// The keys that one user may read and write.
struct Grants: Sendable {
    let isRoot: Bool
    let readable: KeySet
    let writable: KeySet

    init(isRoot: Bool, _ permissions: [AuthpbPermission]) {
        self.isRoot = isRoot
        readable = KeySet(permissions.filter { $0.permType == .read || $0.permType == .readwrite })
        writable = KeySet(permissions.filter { $0.permType == .write || $0.permType == .readwrite })
    }
}

/// A union of key ranges. Adjacent ranges are merged, so one request may span several permissions.
struct KeySet: Sendable {
    private struct Interval: Sendable {
        let from: [UInt8]
        /// Exclusive; nil means no upper bound.
        var to: [UInt8]?

        /// An empty range stands for its first key, as in etcd's permission check.
        init(_ range: KeyRange) {
            from = range.from
            switch range.end {
            case .unbounded: to = nil
            case .below(let end) where !range.isEmpty: to = end
            case .below, .single: to = range.from + [0]
            }
        }

        /// Whether it ends at or after an upper bound.
        func reaches(_ bound: [UInt8]?) -> Bool {
            guard let to else { return true }
            guard let bound else { return false }
            return !to.precedes(bound)
        }
    }

    /// Sorted, with a gap between neighbors.
    private var intervals: [Interval] = []

    init(_ permissions: [AuthpbPermission]) {
        // Older etcd releases stored invalid ranges, which permit nothing.
        let valid = permissions.filter(\.hasValidRange)
        let ranges = valid.map { Interval(KeyRange(key: $0.key, rangeEnd: $0.rangeEnd)) }
        for next in ranges.sorted(by: { $0.from.precedes($1.from) }) {
            if let last = intervals.last, last.reaches(next.from) {
                if !last.reaches(next.to) { intervals[intervals.count - 1].to = next.to }
            } else {
                intervals.append(next)
            }
        }
    }

    /// Takes a request's `key` and `range_end`.
    func covers(_ key: Span<UInt8>, to end: Span<UInt8>) -> Bool {
        let next = intervals.partitionPoint { interval in
            let from = interval.from
            return !key.precedes(from.span)
        }
        guard next > 0 else { return false }
        guard let to = intervals[next - 1].to else { return true }
        return key.precedes(to.span) && !end.isUnboundedEnd && !to.span.precedes(end)
    }
}

extension AuthpbPermission {
    var hasValidRange: Bool { !key.isEmpty && !KeyRange(key: key, rangeEnd: rangeEnd).isEmpty }
}
