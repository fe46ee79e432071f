import NIOCore

/// A message from a connection's event loop to the loop that serves its calls. A slot identifies
/// one call, from `unary` or `open` until the serving loop sends `RelayResponse.end`.
enum RelayRequest: Sendable {
    case unary(slot: Int, method: Int, CallOrigin, ByteBuffer)
    case open(slot: Int, method: Int, CallOrigin)
    case message(slot: Int, ByteBuffer)
    case endOfRequests(slot: Int)
    /// `received` response bytes have arrived, of which `buffered` are not yet written to the
    /// socket.
    case written(slot: Int, received: Int, buffered: Int)
    /// Carries the status sent to the client, or nil if the client cancelled.
    case cancel(slot: Int, GRPCStatus?)
}

/// A message from the serving event loop to the connection's loop.
enum RelayResponse: Sendable {
    case message(slot: Int, OutgoingMessage)
    /// The method has read this many more bytes of framed requests.
    case consumed(slot: Int, Int)
    case drain(slot: Int)
    /// The final message of every call, even a cancelled one.
    case end(slot: Int, GRPCStatus)
}

enum RelayWindow {
    /// The request bytes that may be in flight per stream before reading pauses.
    static let size = 256 << 10
    /// The request bytes that the method reads between `consumed` messages.
    static let step = 64 << 10
}

/// Batches the items of one event loop tick, so that the other thread is woken once.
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
