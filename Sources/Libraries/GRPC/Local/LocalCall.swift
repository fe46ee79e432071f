package import NIOCore

/// The client's side of a call that `LocalClient` opened. It lives until it ends or is canceled.
package final class LocalCall: IndirectClient {
    let path: String
    let origin: CallOrigin
    let maxRequestSize: Int
    /// Bytes of responses that `onMessage` has not received yet.
    private(set) var bufferedBytes = 0

    /// What the latest response counts against. It ends with this call, unless the client keeps it.
    package private(set) var charge: ResponseBudget.Charge?

    private let eventLoop: any EventLoop
    private var onMessage: ((ByteBuffer) -> Void)?
    private var onEnd: ((GRPCStatus) -> Void)?
    private var served: ServerCall?
    private var responses = CircularBuffer<ByteBuffer>(initialCapacity: 1)
    private var status: GRPCStatus?
    private var timer: Scheduled<Void>?
    private var isPaused = false
    private var isDeliveryDue = false

    init(
        _ path: String,
        _ origin: CallOrigin,
        _ client: LocalClient,
        onMessage: @escaping (ByteBuffer) -> Void,
        onEnd: @escaping (GRPCStatus) -> Void
    ) {
        self.path = path
        self.origin = origin
        maxRequestSize = client.maxRequestSize
        eventLoop = client.eventLoop
        self.onMessage = onMessage
        self.onEnd = onEnd
    }

    /// Sends a request. The caller must bound how much it sends: unread requests are all kept.
    package func send(_ message: ByteBuffer) { served?.received(message: message) }

    package func finishSending() { served?.receivedEnd() }

    /// Holds responses back. They count toward the stream's `bufferedBytes` until `resume`.
    package func pause() { isPaused = true }

    package func resume() {
        guard isPaused else { return }
        isPaused = false
        deliverSoon()
    }

    /// Cancels the method's side. No callback runs after this.
    package func cancel() {
        let call = served
        release()
        call?.cancel()
    }

    private func release() {
        timer?.cancel()
        timer = nil
        served = nil
        onMessage = nil
        onEnd = nil
        responses.removeAll()
        charge = nil
        bufferedBytes = 0
    }

    // MARK: The method's side

    func start(_ method: GRPCMethod) {
        if let deadline = origin.deadline {
            timer = eventLoop.assumeIsolated().scheduleTask(deadline: deadline) { self.expire() }
        }
        switch method {
        case .unary(let handler): served = UnaryCall(self, handler)
        case .streaming(let handler):
            let stream = ServerStream(self)
            served = stream
            handler(stream)
        }
    }

    private func expire() { served?.abort(.deadlineExceeded) }

    func enqueue(_ response: OutgoingMessage) {
        responses.append(response.joined)
        charge = response.charge
        bufferedBytes += response.size
        deliverSoon()
    }

    func end(_ status: GRPCStatus) {
        self.status = status
        deliverSoon()
    }

    func consumed(_ count: Int) {}

    func drainConnection() {}

    private func deliverSoon() {
        guard !isDeliveryDue else { return }
        isDeliveryDue = true
        eventLoop.assumeIsolated().execute { self.deliver() }
    }

    private func deliver() {
        isDeliveryDue = false
        var hasDelivered = false
        while !isPaused, let response = responses.popFirst() {
            bufferedBytes -= response.readableBytes
            hasDelivered = true
            let receive = onMessage
            receive?(response)
        }
        if responses.isEmpty, let status {
            let notify = onEnd
            release()
            notify?(status)
        } else if hasDelivered, let stream = served as? ServerStream, !stream.isOver {
            stream.onWritable?()
        }
    }
}
