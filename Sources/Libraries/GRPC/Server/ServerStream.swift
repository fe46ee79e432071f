package import NIOCore

/// The server side of a bidirectional streaming call. Confined to the connection's event loop.
package final class ServerStream: ServerCall {
    /// Called with each client message. Messages are buffered until this is set.
    package var onMessage: ((ByteBuffer) -> Void)? {
        didSet { deliver() }
    }
    /// Called when the client has finished sending.
    package var onEnd: (() -> Void)? {
        didSet { deliver() }
    }
    /// Called when the send queue shrinks. Check `bufferedBytes` before sending more.
    package var onWritable: (() -> Void)?

    /// Received bytes not yet delivered to the application, copied out of the socket's buffer.
    private var unread = ByteBuffer()
    private var hasEnded = false
    private var isPaused = false
    private var isDelivering = false

    init(_ head: RequestHead, _ connection: ServerConnection) {
        super.init(head, connection, limit: connection.configuration.maxReceiveMessageSize)
    }

    override init(_ local: some IndirectClient) { super.init(local) }

    /// Response bytes not yet written to the socket.
    package var bufferedBytes: Int { local?.bufferedBytes ?? queue.bytes }

    /// Pauses delivery. The client can then send at most one flow-control window more.
    package func pauseReading() { isPaused = true }

    /// Resumes delivery, starting with the buffered messages.
    package func resumeReading() {
        guard isPaused else { return }
        isPaused = false
        deliver()
        connection?.sendSoon()
    }

    /// Sends the response's headers now, without waiting for the first message.
    package func sendHeaders() {
        guard !isOver else { return }
        connection?.sendHeaders(self)
    }

    /// Queues a message. The queue is unbounded: the application must limit it using
    /// `bufferedBytes` and `onWritable`.
    package func send(_ message: ByteBuffer) { send(OutgoingMessage(message)) }

    package func send(_ message: OutgoingMessage) {
        guard !isOver else { return }
        metrics?.sent(message)
        metrics?.onSent?(self, message.size)
        if let local { return local.enqueue(message) }
        connection?.enqueue(message, self)
        connection?.resumeSending(self)
    }

    /// Ends the call once the queued messages have been sent.
    package func finish(_ status: GRPCStatus, trailers: Metadata = [:]) {
        end(status, trailers)
    }

    override func received(_ chunk: ByteBuffer) {
        guard !isOver else { return consume(chunk.readableBytes) }
        var chunk = chunk
        if unread.readableBytes == 0 { deliver(from: &chunk) }
        guard chunk.readableBytes > 0 else { return }
        guard !isOver else { return consume(chunk.readableBytes) }
        unread.writeBuffer(&chunk)
        settleHeldBytes()
    }

    override func receivedEnd() {
        hasEnded = true
        deliver()
    }

    override func sent() {
        guard !isOver, onWritable != nil else { return }
        connection?.notifyWritable(self)
    }

    /// Delivers the buffered messages, then the end of the stream.
    private func deliver() {
        guard !isDelivering, !isOver else { return }
        if unread.readableBytes > 0 {
            var waiting = unread
            unread = ByteBuffer()
            deliver(from: &waiting)
            if waiting.readableBytes > 0 { unread = waiting }
            settleHeldBytes()
        }
        guard hasEnded, !isPaused, !isOver, unread.readableBytes == 0, let onEnd else { return }
        guard reader.isAtBoundary else {
            return abort(GRPCStatus(.internalError, "grpc: the stream ended within a message"))
        }
        hasEnded = false
        self.onEnd = nil
        onEnd()
    }

    /// Delivers the messages in `chunk` until the application pauses.
    private func deliver(from chunk: inout ByteBuffer) {
        guard !isDelivering else { return }
        isDelivering = true
        defer { isDelivering = false }
        do throws(GRPCStatus) {
            while !isPaused, !isOver, chunk.readableBytes > 0, let onMessage {
                let before = chunk.readableBytes
                let message = try reader.next(&chunk)
                consume(before - chunk.readableBytes)
                guard let message else { continue }
                metrics?.received(message)
                metrics?.onReceived?(self, message)
                onMessage(message)
            }
            settleHeldBytes()
        } catch {
            consume(chunk.readableBytes)
            chunk.moveReaderIndex(to: chunk.writerIndex)
            abort(error)
        }
    }

    /// Returns flow control credit to the client.
    private func consume(_ count: Int) {
        connection?.consume(id, count)
        local?.consumed(count)
    }

    /// Updates this stream's share of the connection's `heldBytes`, and aborts if it is over the
    /// limit.
    private func settleHeldBytes() {
        guard let connection else { return }
        let held = unread.readableBytes + reader.heldBytes
        if held > heldBytes, !connection.hold(held - heldBytes) {
            return abort(ServerConnection.heldTooMuch)
        }
        if held < heldBytes { connection.release(heldBytes - held) }
        heldBytes = held
    }
}
