extension WatchHub {
    /// Whether `catchUp` has work to do.
    package var isBehind: Bool { !catchingUp.isEmpty && preparedChanges == 0 }

    /// Sends one bounded slice of history to the watchers that are behind.
    ///
    /// A slice is read once for all watchers whose positions lie in it. Slices are chosen like an
    /// elevator scan: each starts at the lowest position after the previous slice, wrapping around
    /// at the end. No watcher starves, however many new ones fall behind.
    ///
    /// - Parameter keyspace: Must be at the last published revision.
    /// - Returns: What must run before the next call, if the slice could wait for the disk.
    @discardableResult
    package func catchUp(_ keyspace: Keyspace) -> Prefetch? {
        guard keyspace.revision == revision else {
            fatalError(
                "keyspace is at revision \(keyspace.revision), but \(revision) was published"
            )
        }
        guard preparedChanges == 0 else { return nil }
        endCompacted(keyspace)
        let ready = prefetched.flatMap { $0.first >= keyspace.compactRevision ? $0 : nil }
        prefetched = nil
        guard let first = ready?.first ?? nextPosition() else { return nil }
        var budget = HistoryBudget(rows: limits.sliceRows, last: ready?.last ?? .max)
        if ready == nil, !keyspace.pending.holdsAll(from: RecordKey(Revision(main: first))) {
            guard !keyspace.isCold else {
                prefetched = (first, nil)
                return Prefetch(history: (first, budget))
            }
            budget.endsWhenCold = true
        }
        let last = keyspace.visitHistory(from: first, budget) { note($0, $1) }
        if ready?.last == nil, let prefetch = prefetchForPreviousValues(keyspace) {
            for set in concerned { set.clearEvents(meter) }
            concerned.removeAll(keepingCapacity: true)
            prefetched = (first, last)
            return prefetch
        }
        var unfinished: [(watcher: Watcher, next: Int64)] = []
        for set in concerned {
            for position in set.catchingUp.indices.reversed() {
                let watcher = set.catchingUp[position]
                guard (first...last).contains(watcher.next),
                    let (events, isCut) = select(
                        for: watcher,
                        keyspace,
                        mostBytes: limits.sliceBytes
                    )
                else { continue }
                if hasRoom(watcher.stream, for: events) {
                    send(watcher, events, revision: revision)
                    guard isCut else { continue }
                    dequeue(watcher)
                    unfinished.append((watcher, events.lastRevision + 1))
                } else {
                    dequeue(watcher)
                    stall(watcher)
                }
            }
            set.clearEvents(meter)
        }
        concerned.removeAll(keepingCapacity: true)
        advance(from: first, through: last)
        for (watcher, next) in unfinished {
            watcher.next = next
            if hasRoom(watcher.stream) { place(watcher) } else { stall(watcher) }
        }
        return nil
    }

    /// Reads the previous values of the noted events while that is fast, and returns the others.
    private func prefetchForPreviousValues(_ keyspace: Keyspace) -> Prefetch? {
        guard keyspace.prefetches else { return nil }
        var versions: [Revision] = []
        for set in concerned where set.previousCount > 0 {
            for event in set.events {
                guard let version = event.previousVersion(in: keyspace) else { continue }
                if keyspace.isCold(version) {
                    versions.append(version)
                } else {
                    keyspace.touch(version)
                }
                meter.count()
            }
        }
        return versions.isEmpty ? nil : Prefetch(versions: versions)
    }

    private func endCompacted(_ keyspace: Keyspace) {
        let compacted = keyspace.compactRevision
        for position in catchingUp.indices.reversed() {
            let watcher = catchingUp[position]
            if watcher.next < compacted { cancel(watcher, asCompactedAt: compacted) }
        }
    }

    private func nextPosition() -> Int64? {
        var lowest: Int64?
        var inSweep: Int64?
        for watcher in catchingUp {
            lowest = min(lowest ?? .max, watcher.next)
            if watcher.next >= sweep { inSweep = min(inSweep ?? .max, watcher.next) }
        }
        return inSweep ?? lowest
    }

    private func note(_ row: RecordKey, _ value: Span<UInt8>) {
        meter.count()
        guard let fields = RecordFields(value) else {
            fatalError("the record of revision \(row.revision) is damaged")
        }
        var event: WatchEvent?
        index.visit(value.extracting(fields.key)) { set in
            guard !set.catchingUp.isEmpty else { return }
            let known = event ?? WatchEvent(row, record: [UInt8](copying: value))
            event = known
            note(known, for: set)
        }
    }

    private func advance(from first: Int64, through last: Int64) {
        sweep = last + 1
        for position in catchingUp.indices.reversed() {
            let watcher = catchingUp[position]
            guard (first...last).contains(watcher.next) else { continue }
            watcher.next = last + 1
            if last == revision {
                dequeue(watcher)
                place(watcher)
            } else if !hasRoom(watcher.stream) {
                dequeue(watcher)
                stall(watcher)
            }
        }
    }
}
