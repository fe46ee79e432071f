import NIOCore
import NIOHTTP1
import TLS

struct PeerRequest {
    var path: String
    var method = HTTPMethod.GET
    var headers: HTTPHeaders = [:]
    var body: [UInt8] = []
    var timeout = TimeAmount.seconds(2)
    /// Whether to keep the connection for reuse. Set it for frequent requests.
    var keepsConnection = false
    /// A longer response fails the request.
    var maxAnswerBytes = 4 << 20

    fileprivate func head(to url: ListenURL) -> HTTPRequestHead {
        var headers = headers
        headers.add(name: "Host", value: url.authority)
        if !keepsConnection { headers.add(name: "Connection", value: "close") }
        if !body.isEmpty || method == .POST {
            headers.add(name: "Content-Length", value: "\(body.count)")
        }
        return HTTPRequestHead(version: .http1_1, method: method, uri: path, headers: headers)
    }
}

/// An HTTP client for peers, with a connection pool. Each request has a connection to itself until
/// its response arrives.
///
/// TLS handshakes run on the Raft loop. So a burst of requests opens only a few connections at a
/// time, waits for whichever is free first, and leaves all of them for the next burst.
final class PeerClient {
    enum Failure: Error {
        case tooLarge
        case closed
        case timeout
    }

    typealias Reply = (Result<BufferedHTTPResponse, any Error>) -> Void

    /// A request without a connection.
    private final class Waiter {
        /// Nil once it has timed out.
        var question: PeerConnection.PendingRequest?
        var timer: Scheduled<Void>?
    }

    /// The connections to one URL that are free or being opened, and the requests that need one.
    private final class Pool {
        var idle: [PeerConnection] = []
        var dialCount = 0
        var waiters = CircularBuffer<Waiter>()

        var oldest: PeerConnection.PendingRequest? {
            while let first = waiters.first, first.question == nil { waiters.removeFirst() }
            return waiters.first?.question
        }

        func takeOldest() -> PeerConnection.PendingRequest? {
            guard let question = oldest else { return nil }
            waiters.removeFirst().timer?.cancel()
            return question
        }
    }

    private let dialer: PeerDialer
    private let eventLoop: any EventLoop
    private var pools: [ListenURL: Pool] = [:]
    private var openCount = 0

    private static let maxConnections = 256
    /// For each URL, at once.
    private static let maxDials = 4

    init(dialer: PeerDialer, eventLoop: any EventLoop) {
        self.dialer = dialer
        self.eventLoop = eventLoop
    }

    /// Calls back exactly once, within the timeout, with the complete response regardless of its
    /// status.
    func ask(_ request: PeerRequest, at url: ListenURL, _ reply: @escaping Reply) {
        let question = PeerConnection.PendingRequest(
            request: request,
            deadline: .now() + request.timeout,
            reply: reply
        )
        let pool = pool(of: url)
        if let connection = pool.idle.popLast() { return connection.ask(question) }
        let waiter = Waiter()
        waiter.question = question
        waiter.timer = eventLoop.assumeIsolated().scheduleTask(deadline: question.deadline) {
            (waiter.question, waiter.timer) = (nil, nil)
            reply(.failure(Failure.timeout))
        }
        pool.waiters.append(waiter)
        dialAsNeeded()
    }

    private func pool(of url: ListenURL) -> Pool {
        let pool = pools[url] ?? Pool()
        pools[url] = pool
        return pool
    }

    private func dialAsNeeded() {
        for (url, pool) in pools {
            while let question = pool.oldest,
                pool.dialCount < min(Self.maxDials, pool.waiters.count)
            {
                guard openCount < Self.maxConnections else {
                    // Such as one to a former leader. Its end leads here again.
                    pools.values.first { !$0.idle.isEmpty }?.idle.removeFirst().close()
                    return
                }
                dial(url, for: pool, within: question.request.timeout)
            }
            if pool.idle.isEmpty, pool.dialCount == 0, pool.waiters.isEmpty { pools[url] = nil }
        }
    }

    private func dial(_ url: ListenURL, for pool: Pool, within timeout: TimeAmount) {
        openCount += 1
        pool.dialCount += 1
        let client = NIOLoopBound(self, eventLoop: eventLoop)
        let connected = dialer.connect(to: url, within: timeout, on: eventLoop) {
            PeerConnection(client.value, channel: $0, to: url)
        }
        func finish(_ error: (any Error)?) {
            // A failure can be immediate, and the next dial must not nest in this one.
            eventLoop.assumeIsolated().execute {
                pool.dialCount -= 1
                if let error {
                    self.openCount -= 1
                    pool.takeOldest()?.reply(.failure(error))
                }
                self.dialAsNeeded()
            }
        }
        connected.assumeIsolated()
            .whenComplete { result in
                do {
                    let pipeline = try result.get().pipeline.syncOperations
                    try pipeline.handler(type: PeerConnection.self).open(finish)
                } catch {
                    finish(error)
                }
            }
    }

    fileprivate func release(_ connection: PeerConnection) {
        let pool = pool(of: connection.url)
        if let question = pool.takeOldest() { return connection.ask(question) }
        pool.idle.append(connection)
        if openCount >= Self.maxConnections { dialAsNeeded() }
    }

    fileprivate func closed(_ connection: PeerConnection) {
        openCount -= 1
        pools[connection.url]?.idle.removeAll { $0 === connection }
        dialAsNeeded()
    }
}

/// One connection of a `PeerClient`, with one request at a time.
private final class PeerConnection: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundOut = HTTPClientRequestPart

    struct PendingRequest {
        let request: PeerRequest
        let deadline: NIODeadline
        let reply: PeerClient.Reply
    }

    let url: ListenURL
    private let client: PeerClient
    private let channel: any Channel
    private var question: PendingRequest?
    private var answer: BufferedHTTPResponse?
    private var staysOpen = false
    private var awaitsHandshake: Bool
    private var opening: (((any Error)?) -> Void)?
    private var wasOpened = false
    private var timer: Scheduled<Void>?

    /// An idle connection is closed after this long.
    private static let idleTime = TimeAmount.seconds(30)

    init(_ client: PeerClient, channel: any Channel, to url: ListenURL) {
        self.client = client
        self.channel = channel
        self.url = url
        awaitsHandshake = url.usesTLS
    }

    /// Hands a new connection to the client after any handshake, and calls back with nil or the
    /// error. The client learns of its end only if it was opened.
    func open(_ done: @escaping ((any Error)?) -> Void) {
        opening = done
        guard channel.isActive else { return finishOpening(PeerClient.Failure.closed) }
        if !awaitsHandshake { finishOpening(nil) }
    }

    private func finishOpening(_ error: (any Error)?) {
        guard let done = opening else { return }
        (opening, wasOpened) = (nil, error == nil)
        done(error)
        if wasOpened { becomeIdle() }
    }

    private func becomeIdle() {
        timer = channel.eventLoop.assumeIsolated().scheduleTask(in: Self.idleTime) { self.close() }
        client.release(self)
    }

    func ask(_ question: PendingRequest) {
        guard channel.isActive else { return question.reply(.failure(PeerClient.Failure.closed)) }
        self.question = question
        timer?.cancel()
        timer = channel.eventLoop.assumeIsolated().scheduleTask(deadline: question.deadline) {
            self.finish(.failure(PeerClient.Failure.timeout))
        }
        let request = question.request
        channel.write(HTTPClientRequestPart.head(request.head(to: url)), promise: nil)
        if !request.body.isEmpty {
            let bytes = IOData.byteBuffer(ByteBuffer(bytes: request.body))
            channel.write(HTTPClientRequestPart.body(bytes), promise: nil)
        }
        channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
    }

    func close() {
        timer?.cancel()
        channel.close(promise: nil)
    }

    /// The connection can be reused only after a complete response.
    private func finish(_ result: Result<BufferedHTTPResponse, any Error>) {
        guard let question else { return }
        self.question = nil
        answer = nil
        timer?.cancel()
        if case .success = result, staysOpen { becomeIdle() } else { close() }
        question.reply(result)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            staysOpen = head.isKeepAlive && question?.request.keepsConnection == true
            answer = BufferedHTTPResponse(head.status, head.headers)
        case .body(let bytes):
            answer?.body += bytes.readableBytesView
            if let count = answer?.body.count, let question,
                count > question.request.maxAnswerBytes
            {
                finish(.failure(PeerClient.Failure.tooLarge))
            }
        case .end:
            if let answer { finish(.success(answer)) }
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is TLSHandshakeCompleted {
            awaitsHandshake = false
            finishOpening(nil)
        }
        context.fireUserInboundEventTriggered(event)
    }

    func channelInactive(context: ChannelHandlerContext) {
        finishOpening(PeerClient.Failure.closed)
        if wasOpened { client.closed(self) }
        finish(.failure(PeerClient.Failure.closed))
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        finishOpening(error)
        finish(.failure(error))
        context.close(promise: nil)
    }
}
