/// Delivers key changes to watchers. Each gets exactly the history of its keys from its start
/// revision on: in order, in complete revisions, without duplicates or gaps.
///
///     clients:      create, cancel, requestProgress  \
///     transactions: publish                           >  WatchHub  ->  takeReplies(), in order
///     spare time:   catchUp                          /
///
/// A *synced* watcher gets a transaction's events when it is published. A watcher that starts in
/// the past, or whose client reads too slowly, falls behind. It keeps only its next revision, so
/// waiting costs nothing, and `catchUp` sends it history from the keyspace in slices until it is
/// synced.
/// ```
///                 publish, stream full              drained
///        synced -----------------------> stalled ---------------> catching up -+-> synced
///          ^                                ^        stream full       |       |
///          |                                +--------------------------+       +-> compacted
///   created at 0 or in the future                     created in the past -> catching up
/// ```
/// The hub has no clock and no sockets. A stream's `queuedBytes` grows with each reply, and the
/// owner updates it as replies are sent. The keyspace's owner is the only user, and must publish
/// every transaction once, in order.
package final class WatchHub {
    /// The last revision that was published.
    package internal(set) var revision: Int64
    package let meter = EventWorkTicker()
    private(set) var limits: Limits
    var index = WatcherIndex()
    var streams: [WatchStreamID: WatchStream] = [:]
    private var nextStream: UInt64 = 1
    /// The number of watchers, excluding those canceled by a compaction.
    var watcherCount = 0
    /// Those of them that want previous values.
    private var previousCount = 0
    /// The slice of history that was last prefetched. With an end, its previous values were too.
    var prefetched: (first: Int64, last: Int64?)?
    /// In any order.
    var catchingUp: [Watcher] = []
    /// Where the next slice of history begins at the earliest; see `catchUp`.
    var sweep: Int64 = 0
    /// The watcher sets affected by the current transactions or history slice.
    var concerned: [WatcherSet] = []
    /// How many changes of the next transaction are noted in those sets already; see `prepare`.
    var preparedChanges = 0
    /// The bytes of the previous values that were read for those changes.
    var preparedBytes = 0
    /// Requests that wait for that transaction, in order.
    var postponed: [(stream: WatchStream, request: (WatchHub) -> Void)] = []
    var eventsNumber: UInt64 = 0
    private(set) var eventCount = 0
    private var replies: [WatchReply] = []
    private var queuedBytes = 0

    /// Limits on the data queued for slow clients.
    package struct Limits: Sendable {
        /// Queued bytes at which a stream's watchers stall. One reply may exceed it.
        package var streamBytes = 1 << 20
        /// Multiplies the stream limit when more watchers get the same events as the last reply.
        /// They share one buffer, and a watcher that stalls has to read history again.
        package var sharingFactor = 16
        /// Queued bytes across all streams at which each stream's limit drops to a sixteenth.
        package var allBytes = 256 << 20
        /// Rows of one slice of history, which is not cut within a revision.
        package var sliceRows = 1_000
        /// Bytes after which a reply to a synced watcher takes no further revision. It is far below
        /// the 4 MiB that many clients accept.
        package var batchBytes = 64 << 10
        /// The same for a watcher that is catching up. Only previous values fill so much.
        package var sliceBytes = 2 << 20
        /// Bytes of the previous values of one revision, which cannot be split. A watcher that
        /// needs more is canceled as if the revision were compacted, so that its client reads the
        /// keys again. Otherwise one deletion would kill every watched member, after each restart.
        package var previousBytes = Int.max

        package init() {}
    }

    /// - Parameter revision: The keyspace's current revision.
    package init(revision: Int64, limits: Limits = Limits()) {
        self.revision = revision
        self.limits = limits
    }

    /// Changes these two of `Limits`.
    package func limit(allBytes: Int, previousBytes: Int) {
        (limits.allBytes, limits.previousBytes) = (allBytes, previousBytes)
    }

    /// What is left of `Limits.previousBytes`. Shared replies count several times in
    /// `queuedBytes`, so a part is always left.
    var roomForPrevious: Int { max(limits.previousBytes - queuedBytes, limits.previousBytes / 4) }

    /// Ends a watcher that cannot get the history before `revision`.
    func cancel(_ watcher: Watcher, asCompactedAt revision: Int64) {
        leave(watcher)
        watcher.state = .compacted
        // As in etcd, the header carries no revision.
        reply(watcher.stream, watcher.id, revision: 0, .compacted(revision))
    }

    // MARK: Streams

    package func openStream() -> WatchStreamID {
        let id = WatchStreamID(rawValue: nextStream)
        nextStream += 1
        streams[id] = WatchStream(id)
        return id
    }

    /// Removes a stream and its watches. Its queued replies are still returned by `takeReplies`.
    package func closeStream(_ id: WatchStreamID) {
        guard let stream = streams.removeValue(forKey: id) else { return }
        for watcher in stream.watchers.values { leave(watcher) }
        stream.watchers = [:]
        stream.stalled = []
        queuedBytes -= stream.queuedBytes
    }

    /// Updates the number of unsent bytes on a stream, and resumes stalled watchers if it has
    /// drained.
    package func queued(_ bytes: Int, on id: WatchStreamID) {
        guard let stream = streams[id] else { return }
        queuedBytes += bytes - stream.queuedBytes
        stream.queuedBytes = bytes
        guard !stream.stalled.isEmpty, bytes <= room / 2 else { return }
        let waiting = stream.stalled
        stream.stalled = []
        for watcher in waiting where watcher.state == .stalled { place(watcher) }
    }

    /// Whether the stream is backed up, so that no more requests should be read from it.
    package func isFull(_ id: WatchStreamID) -> Bool {
        streams[id].map { !hasRoom($0) || $0.hasPostponedRequests } ?? false
    }

    private var room: Int {
        queuedBytes < limits.allBytes ? limits.streamBytes : limits.streamBytes / 16
    }

    func hasRoom(_ stream: WatchStream) -> Bool {
        stream.queuedBytes < room
    }

    func hasRoom(_ stream: WatchStream, for events: WatchEvents) -> Bool {
        let isShared = stream.lastEventsNumber == events.number
        return stream.queuedBytes < (isShared ? room * limits.sharingFactor : room)
    }

    /// Replies since the last time, in the order in which they are to be sent.
    package func takeReplies() -> [WatchReply] {
        let taken = replies
        replies = []
        return taken
    }

    func reply(
        _ stream: WatchStream,
        _ watch: Int64,
        revision: Int64,
        _ content: WatchReply.Content,
        mayFragment: Bool = false
    ) {
        let reply = WatchReply(
            stream: stream.id,
            watch: watch,
            revision: revision,
            content: content,
            mayFragment: mayFragment
        )
        if case .events(let events) = content { eventCount += events.list.count }
        stream.queuedBytes += reply.size
        queuedBytes += reply.size
        replies.append(reply)
    }

    // MARK: States

    func enter(_ watcher: Watcher) {
        watcherCount += 1
        watcher.keys.count += 1
        countPrevious(of: watcher, by: 1)
        place(watcher)
    }

    private func countPrevious(of watcher: Watcher, by change: Int) {
        guard watcher.options.contains(.previous) else { return }
        previousCount += change
        watcher.keys.previousCount += change
    }

    func wantsPrevious(of key: Span<UInt8>) -> Bool {
        guard previousCount > 0 else { return false }
        var isWanted = false
        index.visit(key) { if $0.previousCount > 0 { isWanted = true } }
        return isWanted
    }

    /// Marks a watcher as synced or catching up, depending on its next revision.
    func place(_ watcher: Watcher) {
        guard watcher.next <= revision else {
            watcher.state = .synced
            return watcher.keys.addSynced(watcher)
        }
        watcher.state = .catchingUp
        watcher.keys.addCatchingUp(watcher)
        watcher.queueSlot = catchingUp.count
        catchingUp.append(watcher)
    }

    func dequeue(_ watcher: Watcher) {
        watcher.keys.removeCatchingUp(watcher)
        guard let last = catchingUp.popLast() else {
            fatalError("unsynced watcher is not in the queue")
        }
        guard last !== watcher else { return }
        catchingUp[watcher.queueSlot] = last
        last.queueSlot = watcher.queueSlot
    }

    /// Parks a watcher whose stream is full. It resumes from `next` when the stream drains.
    func stall(_ watcher: Watcher) {
        watcher.state = .stalled
        watcher.stream.stalled.append(watcher)
    }

    /// Takes a watcher out of everything but its stream's table.
    func leave(_ watcher: Watcher) {
        switch watcher.state {
        case .synced: watcher.keys.removeSynced(watcher)
        case .catchingUp: dequeue(watcher)
        case .stalled: break
        case .compacted, .gone: return
        }
        watcher.state = .gone
        watcherCount -= 1
        watcher.keys.count -= 1
        countPrevious(of: watcher, by: -1)
        if watcher.keys.count == 0 { index.remove(watcher.keys) }
    }
}
