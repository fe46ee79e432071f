/// One watch of one client.
final class Watcher {
    enum State {
        /// Up to date; gets each transaction's events as it is applied.
        case synced
        /// Behind; gets history slice by slice.
        case catchingUp
        /// Behind, and its stream is full.
        case stalled
        /// Its next revision was compacted, so it gets no more events. As in etcd, it keeps its ID
        /// until the client cancels it.
        case compacted
        case gone
    }

    let id: Int64
    let stream: WatchStream
    let keys: WatcherSet
    let options: Watch.Options
    /// As requested by the client; 0 for none.
    let startRevision: Int64
    /// The next revision to send. For a synced watcher it may be stale, and lower than that.
    var next: Int64
    var state = State.gone
    /// Its index in `keys.synced` or `keys.catchingUp`.
    var slot = 0
    /// Its index in the hub's `catchingUp`.
    var queueSlot = 0
    /// Whether no events were sent since the last periodic progress report.
    var isProgressDue = true
    /// The revision of the last event sent; initially the revision before its start.
    var lastEventRevision: Int64

    init(_ request: Watch, id: Int64, stream: WatchStream, keys: WatcherSet, next: Int64) {
        self.id = id
        self.stream = stream
        self.keys = keys
        options = request.options
        startRevision = request.startRevision
        self.next = next
        lastEventRevision = next - 1
    }
}

/// The watches on one client stream, and the size of its unsent replies.
final class WatchStream {
    let id: WatchStreamID
    var watchers: [Int64: Watcher] = [:]
    private var nextID: Int64 = 0
    var queuedBytes = 0
    var hasPostponedRequests = false
    /// The keys of the watches that those requests will create.
    var postponedRanges: [KeyRange] = []
    /// The number of the last events that it was sent.
    var lastEventsNumber: UInt64?
    /// Watchers waiting for the stream to drain. May include canceled ones.
    var stalled: [Watcher] = []

    init(_ id: WatchStreamID) {
        self.id = id
    }

    /// The id for a new watch; nil if the one asked for is taken.
    func freeID(_ wanted: Int64) -> Int64? {
        guard wanted == 0 else { return watchers[wanted] == nil ? wanted : nil }
        while watchers[nextID] != nil { nextID += 1 }
        defer { nextID += 1 }
        return nextID
    }
}
