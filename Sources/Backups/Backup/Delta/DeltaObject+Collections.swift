// Three weeks of segments take 12 MB, so these methods avoid copying a log that is already sorted.

extension BackupSeries.Contents {
    /// The usable segments of one timeline, in the order of their first revisions.
    package func segments(of timelineName: String) -> ArraySlice<DeltaObject> {
        deltas.inOrder.drop { $0.timelineName != timelineName }.prefix {
            $0.timelineName == timelineName
        }
    }

    /// The last revision that replaying the log onto a backup reaches.
    package func replayEnd(from backup: Backup) -> Int64 {
        var reached = backup.revision
        if backup.isAstray == true { return reached }
        segments(of: backup.timelineName).replay(after: backup.revision) { reached = $0.last }
        return reached
    }
}

extension [DeltaObject] {
    private var isInOrder: Bool { zip(self, dropFirst()).allSatisfy { $0.precedes($1) } }

    /// The segments, sorted and without duplicates.
    var inOrder: [DeltaObject] {
        var all = self
        all.putInOrder()
        return all
    }

    /// Sorts and removes duplicates, keeping the first copy.
    mutating func putInOrder() {
        if isInOrder { return }
        sort { $0.precedes($1) }
        var kept = 1
        for index in 1..<count where self[kept - 1].precedes(self[index]) {
            self[kept] = self[index]
            kept += 1
        }
        removeLast(count - kept)
    }

    /// Reserves ample capacity once. Doubling would briefly hold a long log twice, while unused
    /// capacity takes no memory.
    mutating func appendToLog(_ segment: DeltaObject) {
        if count == 1 << 12 { reserveCapacity(1 << 19) }
        append(segment)
    }

    /// Removes and returns the segments that match.
    @discardableResult
    mutating func extract(where matches: (DeltaObject) -> Bool) -> [DeltaObject] {
        let found = filter(matches)
        if !found.isEmpty { removeAll(where: matches) }
        return found
    }

    /// Finds a segment in this sorted array, ignoring its size.
    func counterpart(of segment: DeltaObject) -> DeltaObject? {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if self[middle].precedes(segment) { low = middle + 1 } else { high = middle }
        }
        return low < count && !segment.precedes(self[low]) ? self[low] : nil
    }

    /// Merges two sorted logs.
    func union(_ other: [DeltaObject]) -> [DeltaObject] {
        if other.allSatisfy({ counterpart(of: $0) != nil }) { return self }
        if allSatisfy({ other.counterpart(of: $0) != nil }) { return other }
        var all = self + other.filter { counterpart(of: $0) == nil }
        all.putInOrder()
        return all
    }
}

/// For the segments of one timeline, in the order of revisions.
extension Collection<DeltaObject> {
    /// The first revision after the last gap, or the very first revision if there is no gap.
    package var firstAfterHole: Int64? {
        guard var begin = first?.first else { return nil }
        var digests: Set<UInt64>?
        for (part, next) in zip(self, dropFirst()) {
            if next.first > part.last + 1 || !hasPredecessor(of: next, likely: part, &digests) {
                begin = next.first
            }
        }
        return begin
    }

    /// Visits the segments that continue from a revision without a gap.
    func replay(after start: Int64, upTo target: Int64 = .max, _ visit: (DeltaObject) -> Void) {
        let later = self.lazy.filter { $0.last > start }
        var remaining = later.makeIterator()
        var next = remaining.next()
        var digests: Set<UInt64>?
        var last: DeltaObject?
        var reached = start
        while reached < target {
            // Two operators may have written the same revisions.
            var best: DeltaObject?
            while let part = next, part.first <= reached + 1 {
                next = remaining.next()
                // Segments before the backup may have been pruned.
                let follows =
                    part.first <= start + 1
                    || later.hasPredecessor(of: part, likely: last, &digests)
                if follows, part.last > (best?.last ?? reached) { best = part }
            }
            guard let best else { return }
            visit(best)
            (last, reached) = (best, best.last)
        }
    }

    /// Whether the segment before `part` is in this collection, or `part` starts the log.
    ///
    /// - Parameter digests: A lazily filled cache of all segments' digests.
    private func hasPredecessor(
        of part: DeltaObject,
        likely: DeltaObject?,
        _ digests: inout Set<UInt64>?
    ) -> Bool {
        if part.previousDigest == 0 || part.previousDigest == likely?.digest { return true }
        let all: Set<UInt64> = digests ?? Set(map { $0.digest })
        digests = all
        return all.contains(part.previousDigest)
    }
}
