import Keyspace

/// The simulation's counterpart of `WatchService`: one member's watch streams.
final class SimulatedWatchService {
    var hub: WatchHub
    var connections: [WatchConnection] = []
    var isCatchUpDue = false

    init(_ hub: WatchHub) {
        self.hub = hub
    }

    func connection(_ stream: WatchStreamID) -> WatchConnection? {
        connections.first { $0.stream == stream }
    }
}

/// A client's watch stream, including the data buffered in the sockets.
final class WatchConnection {
    enum Call {
        case create(Watch)
        case cancel(Int64)
        case progress
    }

    let machine: Int
    var stream: WatchStreamID
    unowned let client: WatchingClient
    /// Replies that the client has not read yet.
    var unsent: [WatchReply] = []
    /// Requests that arrived while the stream was full.
    var calls: [Call] = []
    var isOpen = true
    /// Whether a read by the client is scheduled.
    var isReading = false
    var hasReports = false
    /// The pending watches; `begun` has the active ones by ID. Used by an injected bug.
    var asked: [Watch] = []
    var begun: [Int64: Watch] = [:]

    init(_ machine: Int, _ stream: WatchStreamID, _ client: WatchingClient) {
        self.machine = machine
        self.stream = stream
        self.client = client
    }

    var unsentBytes: Int { unsent.reduce(0) { $0 + $1.size } }
}
