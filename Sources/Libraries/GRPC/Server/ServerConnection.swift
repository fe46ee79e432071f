import NIOCore
import TLS

/// The server side of gRPC on one HTTP/2 connection. Turns streams into calls.
final class ServerConnection: HTTP2Connection {
    let configuration: GRPCServerConfiguration
    private(set) var remoteAddress: SocketAddress?
    /// Lazy, so that it is read after the TLS handshake.
    private(set) lazy var peerCertificate = context?.channel.tlsPeerCertificate
    private var request: RequestHead
    private var calls = SlotTable<ServerCall>()
    private var heldBytes = 0
    private var unsentBytes = 0
    /// Unary calls held back until the client reads earlier responses. Up to half of them may have
    /// been cancelled; those have already freed their requests.
    private var waiting = CircularBuffer<UnaryCall>(initialCapacity: 0)
    private var endedWaiting = 0
    private var writable: [ServerStream] = []
    private var deadlines = DeadlineTimer()
    private var liveness: ServerLiveness
    /// Cancelled when the connection stops; a weak reference would slow down every use of `self`.
    private var checkTask: Scheduled<Void>?
    private var unreadCheck: Scheduled<Void>?
    private var pings: PingPolicy
    private var emptyFrames: TokenBucket

    init(
        eventLoop: any EventLoop,
        flushQueue: FlushQueue?,
        configuration: GRPCServerConfiguration
    ) {
        self.configuration = configuration
        request = RequestHead(configuration)
        liveness = ServerLiveness(configuration.keepalive, now: .now())
        pings = PingPolicy(configuration.keepalive)
        emptyFrames = TokenBucket(
            burst: configuration.limits.emptyFrameBurst,
            perSecond: configuration.limits.emptyFramesPerSecond,
            now: .now()
        )
        super.init(
            eventLoop: eventLoop,
            flushQueue: flushQueue,
            settings: HTTP2Session.Settings(
                isServer: true,
                maxConcurrentStreams: configuration.maxConcurrentStreams,
                maxHeaderListSize: configuration.maxHeaderListSize,
                streamWindow: configuration.streamWindow,
                connectionWindow: configuration.connectionWindow,
                resetBurst: configuration.limits.resetBurst,
                resetsPerSecond: configuration.limits.resetsPerSecond
            )
        )
    }

    // MARK: Lifecycle

    override func started() {
        remoteAddress = context?.channel.remoteAddress?.unmapped
        scheduleCheck(after: liveness.firstCheck)
    }

    override func stopped(because reason: String) {
        deadlines.cancel()
        checkTask?.cancel()
        checkTask = nil
        unreadCheck?.cancel()
        waiting.removeAll()
        endedWaiting = 0
        for call in calls.removeAll() {
            call.queue.removeAll()
            call.cancel()
        }
        heldBytes = 0
        unsentBytes = 0
    }

    /// Sends GOAWAY, and closes once the open calls have finished.
    func shutdownGracefully() {
        guard !isEnding, liveness.beginShutdown(at: .now()) else { return }
        checkTask?.cancel()
        announceShutdown()
        ping()
        sendSoon()
        scheduleCheck(after: configuration.keepalive.shutdownGrace)
    }

    private func scheduleCheck(after time: TimeAmount) {
        checkTask = eventLoop.assumeIsolated().scheduleTask(in: time) { self.check() }
    }

    private func check() {
        guard !isEnding else { return }
        switch liveness.check(lastRead: lastRead, now: .now()) {
        case .again(let time): scheduleCheck(after: time)
        case .ping(let time):
            ping()
            sendSoon()
            scheduleCheck(after: time)
        case .finishShutdown:
            finishShutdown()
            // Open calls may last long, so continue the keepalive checks.
            check()
        case .dead(let reason): end(because: reason)
        }
    }

    private func finishShutdown() {
        guard liveness.finishShutdown() else { return }
        goaway(.noError)
        sendSoon()
    }

    override var expectsOutput: Bool { calls.count > 0 }

    override func settled() {
        if liveness.isShutDown, calls.count == 0 { end(because: "the server is shutting down") }
        while !writable.isEmpty {
            let streams = writable
            writable.removeAll()
            for stream in streams where !stream.isOver { stream.onWritable?() }
        }
        while !waiting.isEmpty, unsentBytes <= configuration.maxUnsentBytes / 2 {
            let call = waiting.removeFirst()
            if call.isOver { endedWaiting -= 1 }
            call.run()
        }
    }

    /// Records that a waiting call was cancelled, and purges such calls once they are the majority.
    func waitingCallWasCancelled() {
        endedWaiting += 1
        guard 2 * endedWaiting > waiting.count else { return }
        waiting.removeAll { $0.isOver }
        endedWaiting = 0
    }

    /// Bytes of the requests in `waiting`.
    var waitingBytes: Int { waiting.reduce(0) { $0 + $1.request.readableBytes } }

    // MARK: Requests

    override func headersBegan(_ stream: Int32) { request.begin(stream) }

    override func header(name: RawSpan, value: RawSpan) {
        guard !isEnding else { return }
        request.add(name: name, value: value)
        if request.isFarTooLarge {
            cut(.enhanceYourCalm, because: "the client sent too many header fields")
        }
    }

    override func headersEnded(_ stream: Int32, slot: Int?, isFirst: Bool, endsStream: Bool) {
        guard !isEnding else { return }
        guard isFirst else {
            if endsStream { streamEnded(stream, slot: slot) }
            return
        }
        guard !request.isTooLarge else { return reset(stream, .frameSizeError) }
        if let refusal = request.finish() {
            return submitResponse(stream, refusal, slot: nil)
        }
        guard let call = open(request) else { return }
        if endsStream { call.receivedEnd() }
    }

    /// Creates the call for a valid request. Nil if it would exceed `maxHeldBytes`.
    private func open(_ head: RequestHead) -> ServerCall? {
        guard let method = head.method else { return nil }
        let call: ServerCall
        switch method {
        case .unary(let handler): call = UnaryCall(head, self, handler)
        case .streaming: call = ServerStream(head, self)
        }
        guard hold(call.ownSize) else {
            let headers = HeaderList.onlyTrailers(Self.heldTooMuch, [:])
            submitResponse(call.id, headers, slot: nil)
            return nil
        }
        call.slot = calls.insert(call)
        bind(call.id, slot: call.slot)
        if let deadline = call.deadline { watch(deadline) }
        if case .streaming(let handler) = method, let stream = call as? ServerStream {
            handler(stream)
        }
        return call
    }

    override func dataArrived(_ stream: Int32, slot: Int?, _ chunk: ByteBuffer) {
        consumeConnection(chunk.readableBytes)
        guard let slot, let call = calls[slot] else { return }
        call.received(chunk)
    }

    override func streamEnded(_ stream: Int32, slot: Int?) {
        guard let slot, let call = calls[slot] else { return }
        call.receivedEnd()
    }

    override func streamClosed(_ stream: Int32, slot: Int?, code: UInt32) {
        guard let slot, let call = calls.remove(slot) else { return }
        if call.budget == nil { unsentBytes -= call.queue.bytes }
        call.queue.removeAll()
        call.cancel()
        release(call.heldBytes + call.ownSize)
    }

    /// Runs a unary call whose request is complete, or queues it while too many response bytes are
    /// unsent.
    func dispatch(_ call: UnaryCall) {
        if unsentBytes > configuration.maxUnsentBytes || !waiting.isEmpty {
            call.isWaiting = true
            waiting.append(call)
        } else {
            call.run()
        }
    }

    // MARK: Response data for the session

    override func outgoing(slot: Int) -> Outgoing {
        guard let call = calls[slot] else { return Outgoing(available: 0, ends: false) }
        return Outgoing(available: call.queue.bytes, ends: call.trailers != nil)
    }

    override func trailers(slot: Int) -> HeaderList? { calls[slot]?.trailers }

    override func write(slot: Int, count: Int) {
        guard let call = calls[slot] else { fatalError("data requested for a closed stream") }
        call.queue.write(count, to: &outbound)
        pings.noteProgress()
        if call.budget == nil { unsentBytes -= count }
        call.hasProgressed = true
        call.sent()
    }

    override func endSent(_ stream: Int32) {
        // The response is complete, so tell the client to stop sending.
        if isRemoteOpen(stream) { reset(stream, .noError) }
    }

    // MARK: Connection frames

    override func controlFrame(_ frame: ControlFrame) {
        switch frame {
        case .settings:
            liveness.isGreeted = true
            countEmptyFrame()
        case .emptyData:
            countEmptyFrame()
        case .ping:
            if !pings.accept(at: .now(), hasCalls: calls.count > 0) {
                let reason = "the client sent too many pings"
                cut(.enhanceYourCalm, debug: "too_many_pings", because: reason)
            }
        case .pingAck:
            if liveness.isShuttingDown { finishShutdown() }
        case .goaway, .windowUpdate:
            break
        }
    }

    private func countEmptyFrame() {
        if !emptyFrames.take(at: .now()) {
            cut(.enhanceYourCalm, because: "the client sent too many empty frames")
        }
    }
}

// MARK: - Responses

extension ServerConnection {
    static let heldTooMuch = GRPCStatus(
        .resourceExhausted,
        "grpc: too much unread data on this connection"
    )

    /// Adds `count` to `heldBytes`. Returns false instead if that would exceed the limit.
    func hold(_ count: Int) -> Bool {
        guard heldBytes + count <= configuration.maxHeldBytes else { return false }
        heldBytes += count
        return true
    }

    func release(_ count: Int) { heldBytes -= count }

    func enqueue(_ message: OutgoingMessage, _ call: ServerCall) {
        let compressed = call.usesGzip ? Gzip.compress(message.joined) : nil
        var body = compressed.map { OutgoingMessage($0) } ?? message
        body.charge = message.charge
        if let budget = message.charge?.budget {
            call.budget = budget
            if unreadCheck == nil { scheduleUnreadCheck() }
        } else {
            unsentBytes += body.size + 5
        }
        if call.queue.bytes == 0 { call.hasProgressed = true }
        call.queue.append(body, isCompressed: compressed != nil)
        if call.queue.bytes > Self.frameSize, !call.isInterleaved {
            call.isInterleaved = true
            interleave(call.id)
        }
    }

    private func scheduleUnreadCheck() {
        unreadCheck = eventLoop.assumeIsolated().scheduleTask(in: configuration.unreadTimeout) {
            self.checkUnread()
        }
    }

    private func checkUnread() {
        unreadCheck = nil
        let unread = calls.all.filter { $0.budget != nil && $0.queue.bytes > 0 }
        if unread.contains(where: { !$0.hasProgressed && $0.budget?.isWanted == true }) {
            let reason = "the client leaves responses unread while other calls wait for memory"
            return cut(.enhanceYourCalm, debug: "unread_responses", because: reason)
        }
        for call in unread { call.hasProgressed = false }
        if !unread.isEmpty { scheduleUnreadCheck() }
    }

    func sendHeaders(_ call: ServerCall) {
        guard !call.hasSentHeaders, !isEnding else { return }
        call.hasSentHeaders = true
        pings.noteProgress()
        submitResponse(call.id, call.usesGzip ? .gzipHeaders : .okHeaders, slot: call.slot)
        sendSoon()
    }

    /// Tells the session that the call has something to send.
    func resumeSending(_ call: ServerCall) {
        guard !isEnding else { return }
        if !call.hasSentHeaders { return sendHeaders(call) }
        resume(call.id)
        pings.noteProgress()
        sendSoon()
    }

    /// Sends the call's queued messages and then its trailers, or a trailers-only response if it
    /// has sent nothing.
    func end(_ call: ServerCall, _ trailers: HeaderList) {
        call.trailers = trailers
        guard !isEnding else { return }
        if call.hasSentHeaders || call.queue.bytes > 0 { return resumeSending(call) }
        call.hasSentHeaders = true
        pings.noteProgress()
        var headers = HeaderList.okHeaders
        headers.add(trailers)
        submitResponse(call.id, headers, slot: nil)
        sendSoon()
    }

    func notifyWritable(_ stream: ServerStream) {
        if writable.last !== stream { writable.append(stream) }
    }
}

// MARK: - Deadlines

extension ServerConnection {
    private func watch(_ deadline: NIODeadline) {
        guard let wait = deadlines.add(deadline, now: .now()) else { return }
        deadlines.task = eventLoop.assumeIsolated().scheduleTask(in: wait) { self.expire() }
    }

    private func expire() {
        let now = NIODeadline.now()
        deadlines.fired()
        for call in calls.all {
            guard let deadline = call.deadline, !call.isOver else { continue }
            if deadline <= now {
                call.abort(.deadlineExceeded)
            } else {
                watch(deadline)
            }
        }
    }
}
