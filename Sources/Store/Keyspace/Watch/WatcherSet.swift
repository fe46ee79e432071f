/// The watchers of one key or range, and the events currently being delivered to them.
final class WatcherSet {
    let range: KeyRange
    /// The number of watchers in any state.
    var count = 0
    /// Those of them that want previous values.
    var previousCount = 0
    private(set) var synced: [Watcher] = []
    private(set) var catchingUp: [Watcher] = []
    /// The events for its keys from the current transactions or history slice.
    private(set) var events: [WatchEvent] = []
    /// Whether the events of a transaction that is being prepared get their previous values.
    var preparesPrevious = false
    private var selections: [(Selection, Selected)] = []

    /// The cache key for the events of watchers with the same position and options.
    private struct Selection: Hashable {
        let first: Int
        let content: Watch.Options
    }

    enum Selected {
        case nothing
        /// `isCut` if events are left after these.
        case events(WatchEvents, isCut: Bool)
        /// The previous values of the next revision are too large.
        case tooLarge(revision: Int64)
    }

    init(_ range: KeyRange) {
        self.range = range
    }

    // MARK: Members

    func addSynced(_ watcher: Watcher) {
        watcher.slot = synced.count
        synced.append(watcher)
    }

    func removeSynced(_ watcher: Watcher) {
        guard let last = synced.popLast() else { fatalError("a synced watcher is not in its set") }
        guard last !== watcher else { return }
        synced[watcher.slot] = last
        last.slot = watcher.slot
    }

    func addCatchingUp(_ watcher: Watcher) {
        watcher.slot = catchingUp.count
        catchingUp.append(watcher)
    }

    func removeCatchingUp(_ watcher: Watcher) {
        guard let last = catchingUp.popLast() else {
            fatalError("unsynced watcher is not in its set")
        }
        guard last !== watcher else { return }
        catchingUp[watcher.slot] = last
        last.slot = watcher.slot
    }

    // MARK: Events

    private static let mostSelections = 8

    func note(_ event: WatchEvent) {
        events.append(event)
    }

    func clearEvents(_ meter: EventWorkTicker) {
        while events.popLast() != nil { meter.count() }
        events = []
        selections = []
    }

    /// The events to send to a watcher from its position on.
    ///
    /// - Parameters:
    ///   - mostBytes: The selection ends with the revision that reaches this size. It must not
    ///     change until the events are cleared.
    ///   - mostPrevious: The most bytes of previous values in one revision.
    func selection(
        for watcher: Watcher,
        _ keyspace: Keyspace,
        _ number: inout UInt64,
        _ meter: EventWorkTicker,
        mostBytes: Int,
        mostPrevious: Int
    ) -> Selected {
        let first = events.partitionPoint { $0.revision.main < watcher.next }
        let key = Selection(first: first, content: watcher.options.content)
        guard key.first < events.count else { return .nothing }
        if let known = selections.first(where: { $0.0 == key }) { return known.1 }
        var list: [WatchEvent] = []
        var (size, previousSize, complete) = (0, 0, 0)
        var selected = Selected.nothing
        var isCut = false
        for event in events[key.first...] where key.content.admits(event) {
            if event.revision.main != list.last?.revision.main {
                isCut = size >= mostBytes
                if isCut { break }
                (previousSize, complete) = (0, list.count)
            }
            let wantsPrevious = key.content.contains(.previous)
            let sent = wantsPrevious ? event.withPrevious(in: keyspace) : event.withoutPrevious
            meter.count()
            list.append(sent)
            size += sent.size
            previousSize += sent.previous?.count ?? 0
            // One key always passes.
            guard previousSize > mostPrevious, list.count > complete + 1 else { continue }
            list.removeSubrange(complete...)
            (selected, isCut) = (.tooLarge(revision: event.revision.main), true)
            break
        }
        if !list.isEmpty {
            number += 1
            selected = .events(WatchEvents(list, number: number), isCut: isCut)
        }
        if selections.count == WatcherSet.mostSelections { selections.removeFirst() }
        selections.append((key, selected))
        return selected
    }
}
