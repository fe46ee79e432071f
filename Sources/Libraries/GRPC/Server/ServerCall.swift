package import NIOCore

/// The server-side base class of unary calls and streams.
package class ServerCall {
    /// For example `/etcdserverpb.KV/Range`.
    package final let path: String
    package final let metadata: Metadata
    /// When the client stops waiting.
    package final let deadline: NIODeadline?
    /// Whether the client disconnected or cancelled, or the deadline passed. Responses are then
    /// dropped.
    package fileprivate(set) final var isCancelled = false
    /// Called once if the call is cancelled before it finishes.
    package final var onCancel: (() -> Void)?
    /// Set by the application once it has authenticated the caller.
    package final var user: String?
    /// Application state that lives as long as the call.
    package final var context: AnyObject?

    /// The status with which `abort` ended the call.
    private(set) final var abortStatus: GRPCStatus?
    /// A call has either a connection or a client in this process.
    final let connection: ServerConnection?
    final let local: (any IndirectClient)?
    final let id: Int32
    final var slot = 0
    final var reader: MessageReader
    final var queue = MessageQueue()
    /// Set when the call finishes. No messages are queued after that.
    final var trailers: HeaderList?
    final var hasSentHeaders = false
    /// Counts the call's messages, in place of the connection's `unsentBytes`.
    final var budget: ResponseBudget?
    /// Whether the client has read anything since the last check for unread responses.
    final var hasProgressed = true
    /// Whether its frames are interleaved with those of other calls.
    final var isInterleaved = false
    /// Responses use the encoding of the request, as in grpc-go.
    final let usesGzip: Bool
    /// Request bytes counted in the connection's `heldBytes`.
    final var heldBytes = 0
    /// The call's fixed overhead, also counted in the connection's `heldBytes`.
    final let ownSize: Int
    /// Set if the method's calls are counted; `startTime` only if they are timed too.
    final var metrics: MethodMetrics?
    final var startTime: NIODeadline?

    /// The approximate memory of a call's objects, here and in the HTTP/2 session.
    private static let ownSize = 1024

    init(_ head: RequestHead, _ connection: ServerConnection, limit: Int) {
        path = head.path
        metadata = head.metadata
        ownSize = Self.ownSize + head.size
        deadline = head.deadline
        id = head.id
        reader = MessageReader(limit: limit)
        reader.encoding = head.encoding
        usesGzip = head.encoding == Gzip.name
        self.connection = connection
        local = nil
    }

    init(_ local: some IndirectClient) {
        path = local.path
        metadata = local.origin.metadata
        ownSize = 0
        deadline = local.origin.deadline
        id = 0
        reader = MessageReader(limit: local.maxRequestSize)
        usesGzip = false
        connection = nil
        self.local = local
    }

    package final var remoteAddress: SocketAddress? {
        connection?.remoteAddress ?? local?.origin.remoteAddress
    }

    /// Whether the call has finished or been cancelled.
    package final var isOver: Bool { isCancelled || trailers != nil }

    /// Finishes the call. The status is sent after any queued messages.
    final func end(_ status: GRPCStatus, _ metadata: Metadata) {
        guard !isOver else { return }
        metrics?.finished(self, status.code)
        onCancel = nil
        if let connection { return connection.end(self, HeaderList.trailers(status, metadata)) }
        trailers = HeaderList()
        local?.end(status)
    }

    final func cancel() {
        guard !isOver else { return }
        metrics?.finished(self, .cancelled)
        isCancelled = true
        let call = onCancel
        onCancel = nil
        releaseRequestBuffers()
        call?()
    }

    /// Ends the call early: the client gets `status`, and the application's `onCancel` runs.
    package final func abort(_ status: GRPCStatus) {
        guard !isOver else { return }
        let notify = onCancel
        abortStatus = status
        end(status, [:])
        isCancelled = true
        releaseRequestBuffers()
        notify?()
    }

    /// Asks the client to use a new connection for further calls. Calls in progress continue.
    package final func drainConnection() {
        connection?.shutdownGracefully()
        local?.drainConnection()
    }

    /// Frees the request of a cancelled call.
    func releaseRequestBuffers() {}

    func received(_ chunk: ByteBuffer) {}

    /// The client has finished sending.
    func receivedEnd() {}

    /// Bytes have left the send queue.
    func sent() {}
}
