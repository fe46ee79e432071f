extension WatchHub {
    /// Sends the events of applied transactions. A watcher gets them in as few replies as
    /// `Limits.batchBytes` allows, as in etcd when it catches up.
    ///
    /// - Parameters:
    ///   - transactions: The changes of each transaction, in order; empty if it changed nothing.
    ///   - keyspace: At or after the last of these transactions.
    package func publish(_ transactions: [[Change]], _ keyspace: Keyspace) {
        guard transactions.contains(where: { !$0.isEmpty }) else { return }
        for changes in transactions {
            guard let main = changes.first?.revision.main else { continue }
            guard main == revision + 1 else {
                fatalError("revision \(main) is published after \(revision)")
            }
            revision = main
            let unprepared = changes.dropFirst(preparedChanges)
            (preparedChanges, preparedBytes) = (0, 0)
            guard watcherCount > 0 else { continue }
            for change in unprepared { note(change) }
        }
        for set in concerned {
            while sendNextBatch(of: set, keyspace) {}
            set.clearEvents(meter)
        }
        concerned.removeAll(keepingCapacity: true)
        runPostponedRequests()
    }

    /// Collects the events of the next transaction while it is being applied, so that publishing a
    /// large one takes little time. New watches, which would miss them, wait until then.
    package func prepare(_ changes: [Change], _ keyspace: Keyspace) {
        preparedChanges += changes.count
        guard watcherCount > 0 else { return }
        for change in changes {
            // Also for watchers that are stalled now, which may be synced again by then.
            visitSets(of: change) { set, event in
                if set.events.isEmpty {
                    set.preparesPrevious = set.synced.contains { $0.options.contains(.previous) }
                }
                guard set.preparesPrevious, preparedBytes < limits.previousBytes / 2 else {
                    return note(event(), for: set)
                }
                let complete = event().withPrevious(in: keyspace)
                preparedBytes += complete.previous?.count ?? 0
                note(complete, for: set)
            }
        }
    }

    /// Gives each synced watcher one reply, so that watchers with equal options share its events.
    /// Returns whether events may be left for any of them.
    private func sendNextBatch(of set: WatcherSet, _ keyspace: Keyspace) -> Bool {
        guard let newest = set.events.last?.revision.main else { return false }
        var hasMore = false
        // Iterate backwards, because removing a stalled watcher moves the last one into its slot.
        for position in set.synced.indices.reversed() {
            let watcher = set.synced[position]
            guard let (events, _) = select(for: watcher, keyspace, mostBytes: limits.batchBytes)
            else { continue }
            guard hasRoom(watcher.stream, for: events) else {
                watcher.next = events.firstRevision
                set.removeSynced(watcher)
                stall(watcher)
                continue
            }
            // The header is the one that etcd sends with the last of these revisions.
            send(watcher, events, revision: events.lastRevision)
            watcher.next = events.lastRevision + 1
            if watcher.next <= newest { hasMore = true }
        }
        return hasMore
    }

    /// Nil if the watcher has no events, or has been canceled because they are too large.
    func select(
        for watcher: Watcher,
        _ keyspace: Keyspace,
        mostBytes: Int
    ) -> (events: WatchEvents, isCut: Bool)? {
        let room = roomForPrevious
        let selected = watcher.keys.selection(
            for: watcher,
            keyspace,
            &eventsNumber,
            meter,
            mostBytes: mostBytes,
            mostPrevious: room
        )
        switch selected {
        case .nothing: return nil
        case .events(let events, let isCut): return (events, isCut)
        case .tooLarge(let revision):
            cancel(watcher, asCompactedAt: revision + 1)
            return nil
        }
    }

    private func note(_ change: Change) {
        visitSets(of: change) { set, event in
            if !set.synced.isEmpty { note(event(), for: set) }
        }
    }

    /// The event is built lazily, at most once.
    private func visitSets(of change: Change, _ body: (WatcherSet, () -> WatchEvent) -> Void) {
        meter.count()
        guard let key = Record(change.record)?.key else {
            fatalError("cannot decode the change at revision \(change.revision)")
        }
        let row = RecordKey(change.revision, isTombstone: change.isTombstone)
        var event: WatchEvent?
        index.visit(key.span) { set in
            body(set) {
                let known = event ?? WatchEvent(row, record: change.record)
                event = known
                return known
            }
        }
    }

    func note(_ event: WatchEvent, for set: WatcherSet) {
        if set.events.isEmpty { concerned.append(set) }
        set.note(event)
    }

    func send(_ watcher: Watcher, _ events: WatchEvents, revision: Int64) {
        reply(
            watcher.stream,
            watcher.id,
            revision: revision,
            .events(events),
            mayFragment: watcher.options.contains(.fragments)
        )
        watcher.isProgressDue = false
        watcher.lastEventRevision = events.lastRevision
        watcher.stream.lastEventsNumber = events.number
    }

    /// Switches to the keyspace of a received snapshot. Synced watchers resume after the last
    /// published revision and catch up from the new keyspace's history.
    package func restore(_ keyspace: Keyspace) {
        let known = revision
        revision = keyspace.revision
        sweep = 0
        prefetched = nil
        for set in concerned { set.clearEvents(meter) }
        concerned = []
        (preparedChanges, preparedBytes) = (0, 0)
        defer { runPostponedRequests() }
        let all = streams.values.flatMap(\.watchers.values)
        // Sort by ID, so that the order of replies is deterministic.
        for watcher in all.sorted(by: { ($0.stream.id, $0.id) < ($1.stream.id, $1.id) }) {
            switch watcher.state {
            case .synced:
                watcher.next = max(watcher.next, known + 1)
                watcher.keys.removeSynced(watcher)
            case .catchingUp: dequeue(watcher)
            case .stalled, .compacted, .gone: continue
            }
            place(watcher)
        }
    }
}
