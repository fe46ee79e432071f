import NIOCore

/// What the loop of a connection tells the loop that serves its calls. A slot names one call, from
/// `unary` or `open` until the other loop has sent `RelayResponse.end`.
enum RelayRequest: Sendable {
    case unary(slot: Int, method: Int, CallOrigin, ByteBuffer)
    case open(slot: Int, method: Int, CallOrigin)
    case message(slot: Int, ByteBuffer)
    case endOfRequests(slot: Int)
    /// Of the first `received` bytes of responses, `buffered` have not left for the socket.
    case written(slot: Int, received: Int, buffered: Int)
    /// With the status that the client got; nil if the client itself gave up.
    case cancel(slot: Int, GRPCStatus?)
}

/// What goes the other way.
enum RelayResponse: Sendable {
    case message(slot: Int, OutgoingMessage)
    /// The method has read this many more bytes of framed requests.
    case consumed(slot: Int, Int)
    case drain(slot: Int)
    /// The last of every call, canceled or not.
    case end(slot: Int, GRPCStatus)
}

enum RelayWindow {
    /// Bytes of a stream's requests that may be on their way before reading pauses.
    static let size = 256 << 10
    /// How many of them the method reads before it says so.
    static let step = 64 << 10
}

/// Collects the items of one pass of an event loop, so that the other thread is woken once.
final class RelayOutbox<Item: Sendable> {
    private let eventLoop: any EventLoop
    private let deliver: ([Item]) -> Void
    private var items: [Item] = []

    init(on eventLoop: any EventLoop, deliver: @escaping ([Item]) -> Void) {
        self.eventLoop = eventLoop
        self.deliver = deliver
    }

    func append(_ item: consuming Item) {
        if items.isEmpty { eventLoop.assumeIsolated().execute { self.flush() } }
        items.append(item)
    }

    private func flush() {
        let batch = items
        items = []
        items.reserveCapacity(min(batch.count, 256))
        deliver(batch)
    }
}
