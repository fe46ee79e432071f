package import NIOCore

/// What a unary call and a stream have in common on the server.
package class ServerCall {
    /// For example `/etcdserverpb.KV/Range`.
    package final let path: String
    /// What the client sent along.
    package final let metadata: Metadata
    /// When the client stops waiting.
    package final let deadline: NIODeadline?
    /// The client has gone, has cancelled, or its deadline has passed: answers are not sent any
    /// more.
    package fileprivate(set) final var isCancelled = false
    /// Called once if the call is cancelled before it was answered.
    package final var onCancel: (() -> Void)?
    /// Set by the application once it knows who calls.
    package final var user: String?
    /// Whatever the application wants to keep for as long as the call lasts.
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
    /// The end of the answer; set once it is decided, nothing is queued after that.
    final var trailers: HeaderList?
    final var hasSentHeaders = false
    /// Counts the call's messages, in place of the connection's `unsentBytes`.
    final var budget: ResponseBudget?
    /// Whether the client has taken anything since the last check for unread responses.
    final var hasProgressed = true
    /// Its frames take turns with those of other calls.
    final var isInterleaved = false
    /// Responses use the encoding of the request, as in grpc-go.
    final let usesGzip: Bool
    /// Octets of requests counted in the connection's `heldBytes`.
    final var heldBytes = 0
    /// What else the call counts there, as long as it lasts.
    final let ownSize: Int
    /// Set if the method's calls are counted; `startTime` only if they are timed too.
    final var metrics: MethodMetrics?
    final var startTime: NIODeadline?

    /// About what the objects of a call take, here and in the HTTP/2 session.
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

    /// The client's address.
    package final var remoteAddress: SocketAddress? {
        connection?.remoteAddress ?? local?.origin.remoteAddress
    }

    /// It was answered to its end, or is cancelled.
    package final var isOver: Bool { isCancelled || trailers != nil }

    /// Sends the status and ends the call, with no more messages than are queued already.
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
        letGo()
        call?()
    }

    /// Ends the call against the application's will: it is told so, the client gets the status.
    package final func abort(_ status: GRPCStatus) {
        guard !isOver else { return }
        let notify = onCancel
        abortStatus = status
        end(status, [:])
        isCancelled = true
        letGo()
        notify?()
    }

    /// Asks the client to open a new connection for its next calls. Those in progress go on.
    package final func drainConnection() {
        connection?.shutdownGracefully()
        local?.drainConnection()
    }

    /// Nobody will use the request any more.
    func letGo() {}

    /// Data have arrived.
    func received(_ chunk: ByteBuffer) {}

    /// The client has said all.
    func receivedEnd() {}

    /// Octets have left the queue.
    func sent() {}
}
