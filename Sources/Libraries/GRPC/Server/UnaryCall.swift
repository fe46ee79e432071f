package import NIOCore

/// A call with one request and one response. Respond on the same event loop, immediately or later.
/// A second response is ignored, as is one after cancellation or the deadline.
package final class UnaryCall: ServerCall {
    /// The request's message, without gRPC's prefix.
    package private(set) var request = ByteBuffer()
    private var hasRequest = false
    /// The request is complete, but is held back until the client reads earlier responses.
    var isWaiting = false
    private let handler: (UnaryCall) -> Void

    init(
        _ head: RequestHead,
        _ connection: ServerConnection,
        _ handler: @escaping (UnaryCall) -> Void
    ) {
        self.handler = handler
        super.init(head, connection, limit: connection.configuration.maxReceiveMessageSize)
    }

    /// - Parameter request: Given if another server has already read and checked it.
    init(
        _ local: some IndirectClient,
        request: ByteBuffer? = nil,
        _ handler: @escaping (UnaryCall) -> Void
    ) {
        self.handler = handler
        if let request {
            self.request = request
            hasRequest = true
        }
        super.init(local)
    }

    package func respond(_ message: ByteBuffer, trailers: Metadata = [:]) {
        respond(OutgoingMessage(message), trailers: trailers)
    }

    package func respond(_ message: OutgoingMessage, trailers: Metadata = [:]) {
        guard !isOver else { return }
        metrics?.sent(message)
        guard let connection else {
            local?.enqueue(message)
            return self.end(.ok, trailers)
        }
        metrics?.finished(self, .ok)
        onCancel = nil
        connection.enqueue(message, self)
        connection.end(self, trailers.isEmpty ? .okTrailers : .trailers(.ok, trailers))
    }

    package func fail(_ status: GRPCStatus) {
        end(status, [:])
    }

    override func received(_ chunk: ByteBuffer) {
        connection?.consume(id, chunk.readableBytes)
        guard !isOver else { return }
        var chunk = chunk
        do throws(GRPCStatus) {
            while let message = try reader.next(&chunk) {
                guard !hasRequest else {
                    throw GRPCStatus(.internalError, "grpc: more than one request message")
                }
                hasRequest = true
                request = message
            }
            guard let connection else { return }
            let held = reader.heldBytes + request.readableBytes
            guard connection.hold(held - heldBytes) else { throw ServerConnection.heldTooMuch }
            heldBytes = held
        } catch {
            fail(error)
        }
    }

    override func receivedEnd() {
        guard !isOver else { return }
        guard hasRequest, reader.isAtBoundary else {
            return fail(GRPCStatus(.internalError, "grpc: the request ended before its message"))
        }
        if let connection { connection.dispatch(self) } else { run() }
    }

    override func releaseRequestBuffers() {
        request = ByteBuffer()
        reader = MessageReader(limit: 0)
        connection?.release(heldBytes)
        heldBytes = 0
        if isWaiting {
            isWaiting = false
            connection?.waitingCallWasCancelled()
        }
    }

    func run() {
        isWaiting = false
        guard !isOver else { return }
        connection?.release(heldBytes)
        heldBytes = 0
        handler(self)
    }
}
