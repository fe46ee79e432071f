package import NIOCore

/// The client side of a bidirectional streaming call.
package final class ClientStream: Sendable {
    /// The bytes queued in either direction before backpressure applies.
    static let bufferLimit = 64 * 1024

    private let connection: GRPCConnection
    private let number: UInt64
    private let inbox: NIOLoopBound<ClientInbox>

    fileprivate init(_ connection: GRPCConnection, _ number: UInt64, _ inbox: ClientInbox) {
        self.connection = connection
        self.number = number
        self.inbox = NIOLoopBound(inbox, eventLoop: connection.eventLoop)
    }

    deinit {
        // Cancel the call, which can no longer be read or written.
        let (connection, number) = (connection, number)
        connection.eventLoop.execute { connection.loop.value.cancel(number) }
    }

    /// Queues a message, and waits while the send queue is full. Throws the call's status if it has
    /// finished. Cancelling the waiting task cancels the call.
    package func send(_ message: ByteBuffer) async throws(GRPCStatus) {
        let over = await withTaskCancellationHandler {
            await withCheckedContinuation { (waiter: CheckedContinuation<GRPCStatus?, Never>) in
                connection.eventLoop.execute {
                    let inbox = self.inbox.value
                    if let call = self.connection.loop.value.call(self.number) {
                        self.connection.loop.value.send(message, call)
                    }
                    inbox.whenWritable { waiter.resume(returning: $0) }
                }
            }
        } onCancel: {
            self.cancel()
        }
        if let over { throw over }
    }

    /// Half-closes the stream: no more messages will be sent.
    package func finish() {
        connection.eventLoop.execute {
            let connection = self.connection.loop.value
            if let call = connection.call(self.number) { connection.endSending(call) }
        }
    }

    /// Cancels the call. `messages` then throws Cancelled.
    package func cancel() {
        connection.eventLoop.execute { self.connection.loop.value.cancel(self.number) }
    }

    /// The server's messages, for a single reader. The sequence ends if the call succeeds, and
    /// throws its status otherwise. Flow control pauses the server while the reader lags.
    package var messages: Messages { Messages(stream: self) }

    fileprivate func next() async throws(GRPCStatus) -> ByteBuffer? {
        let result = await withTaskCancellationHandler {
            await withCheckedContinuation { (waiter: ClientInbox.Reader) in
                connection.eventLoop.execute { self.take(waiter) }
            }
        } onCancel: {
            self.cancel()
        }
        return try result.get()
    }

    /// The messages that `next` would return without waiting.
    fileprivate func takeArrived() async -> [ByteBuffer] {
        await withCheckedContinuation { (waiter: CheckedContinuation<[ByteBuffer], Never>) in
            connection.eventLoop.execute {
                waiter.resume(returning: self.inbox.value.takeAll())
                self.reopenWindow()
            }
        }
    }

    private func take(_ waiter: ClientInbox.Reader) {
        inbox.value.take(waiter)
        reopenWindow()
    }

    private func reopenWindow() {
        if inbox.value.hasRoom, let call = connection.loop.value.call(number) {
            call.consumesAtOnce = true
            connection.loop.value.consumeHeld(call)
        }
    }

    package struct Messages: AsyncSequence, AsyncIteratorProtocol, Sendable {
        package typealias Element = ByteBuffer
        package typealias Failure = GRPCStatus
        fileprivate let stream: ClientStream

        package func makeAsyncIterator() -> Messages { self }

        package mutating func next() async throws(GRPCStatus) -> ByteBuffer? {
            try await stream.next()
        }

        /// Waits for the next message and returns it with any others already received; nil at the
        /// end. This saves two thread switches per message.
        package mutating func nextBatch() async throws(GRPCStatus) -> [ByteBuffer]? {
            guard let first = try await stream.next() else { return nil }
            let rest = await stream.takeArrived()
            return [first] + rest
        }

        package mutating func next(
            isolation actor: isolated (any Actor)?
        ) async throws(GRPCStatus) -> ByteBuffer? {
            try await stream.next()
        }
    }
}

extension GRPCConnection {
    /// Opens a bidirectional streaming call. A failure to open it is thrown by `messages`.
    package func stream(
        _ path: String,
        metadata: Metadata = [:],
        timeout: TimeAmount? = nil
    ) async -> ClientStream {
        let number = nextNumber()
        return await withCheckedContinuation { waiter in
            eventLoop.execute {
                let inbox = ClientInbox()
                let call = ClientCall(
                    number: number,
                    path: path,
                    metadata: metadata,
                    timeout: timeout,
                    limit: self.configuration.maxReceiveMessageSize,
                    events: inbox.events
                )
                inbox.call = call
                waiter.resume(returning: ClientStream(self, number, inbox))
                self.loop.value.start(call)
            }
        }
    }
}
