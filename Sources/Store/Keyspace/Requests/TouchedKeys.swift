/// The keys that a list of operations puts and deletes, nested transactions included.
///
/// A transaction may put a key once, and not together with deleting it, except that a nested
/// transaction's two branches may share keys. The order of operations does not count within a
/// level; among nested transactions, only deletions before a put do, as in etcd.
struct TouchedKeys {
    private struct Key: Hashable {
        let bytes: ArraySlice<UInt8>

        /// All bytes at once: a slice would add them one by one.
        func hash(into hasher: inout Hasher) {
            unsafe bytes.withUnsafeBytes { unsafe hasher.combine(bytes: $0) }
        }
    }

    private var puts: Set<Key> = []
    private var deletions = IntervalSet()

    static func check(_ operations: [KeyRequest]) throws(EtcdError) {
        let isNested = if case .txn = operations.first { true } else { false }
        if operations.count > 1 || isNested { _ = try TouchedKeys(operations) }
    }

    private init(_ operations: [KeyRequest]) throws(EtcdError) {
        var own: [Interval] = []
        for case .delete(let deletion) in operations {
            if let interval = Interval(deletion) { own.append(interval) }
        }
        deletions.formUnion(IntervalSet(own))
        puts.reserveCapacity(operations.count)
        for case .txn(let txn) in operations {
            let onSuccess = try TouchedKeys(txn.success)
            let onFailure = try TouchedKeys(txn.failure)
            for key in onSuccess.puts.union(onFailure.puts) { try add(key) }
            deletions.formUnion(onSuccess.deletions)
            deletions.formUnion(onFailure.deletions)
        }
        for case .put(let put) in operations { try add(Key(bytes: put.key)) }
    }

    private mutating func add(_ key: Key) throws(EtcdError) {
        guard !deletions.contains(key.bytes), puts.insert(key).inserted else { throw .duplicateKey }
    }
}

/// The keys from `from` up to but excluding `to`.
struct Interval {
    let from: [UInt8]
    let to: [UInt8]

    /// Nil for an empty range. An open-ended range (`range_end` is one zero byte) is taken
    /// literally and is therefore empty: etcd allows it together with puts.
    init?(_ request: KeyRequest.Deletion) {
        from = Array(request.key)
        to = request.rangeEnd.isEmpty ? from + [0] : Array(request.rangeEnd)
        guard from.precedes(to) else { return nil }
    }

    init(from: [UInt8], to: [UInt8]) {
        self.from = from
        self.to = to
    }
}

/// Intervals in ascending order that neither overlap nor touch.
struct IntervalSet {
    private var intervals: [Interval] = []

    init(_ intervals: [Interval] = []) {
        join(intervals.sorted { $0.from.precedes($1.from) })
    }

    func contains(_ key: ArraySlice<UInt8>) -> Bool {
        let next = intervals.partitionPoint { !key.precedes($0.from[...]) }
        return next > 0 && key.precedes(intervals[next - 1].to[...])
    }

    mutating func formUnion(_ other: IntervalSet) {
        guard !other.intervals.isEmpty else { return }
        var merged: [Interval] = []
        merged.reserveCapacity(intervals.count + other.intervals.count)
        var left = intervals[...]
        var right = other.intervals[...]
        while let first = left.first, let second = right.first {
            if second.from.precedes(first.from) {
                merged.append(second)
                right.removeFirst()
            } else {
                merged.append(first)
                left.removeFirst()
            }
        }
        join(merged + left + right)
    }

    /// Replaces the set with the union of the intervals, which must be sorted by start key.
    private mutating func join(_ ascending: [Interval]) {
        intervals = []
        for interval in ascending {
            if let last = intervals.last, !last.to.precedes(interval.from) {
                let to = last.to.precedes(interval.to) ? interval.to : last.to
                intervals[intervals.count - 1] = Interval(from: last.from, to: to)
            } else {
                intervals.append(interval)
            }
        }
    }
}
