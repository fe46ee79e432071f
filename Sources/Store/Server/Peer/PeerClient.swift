import NIOCore
import NIOHTTP1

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
final class PeerClient {
    enum Failure: Error {
        case tooMany
        case tooLarge
        case closed
        case timeout
    }

    typealias Reply = (Result<BufferedHTTPResponse, any Error>) -> Void

    private let dialer: PeerDialer
    private let eventLoop: any EventLoop
    private var idle: [ListenURL: [PeerConnection]] = [:]
    private var openCount = 0

    /// Beyond this, a request fails at once; the caller may retry.
    private static let maxConnections = 256
    private static let maxIdle = 8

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
        if let connection = idle[url]?.popLast() { return connection.ask(question) }
        guard openCount < Self.maxConnections else { return reply(.failure(Failure.tooMany)) }
        openCount += 1
        let client = NIOLoopBound(self, eventLoop: eventLoop)
        let connected = dialer.connect(to: url, within: request.timeout, on: eventLoop) {
            PeerConnection(client.value, channel: $0, to: url)
        }
        connected.assumeIsolated()
            .whenComplete { result in
                do {
                    let pipeline = try result.get().pipeline.syncOperations
                    try pipeline.handler(type: PeerConnection.self).ask(question)
                } catch {
                    self.openCount -= 1
                    reply(.failure(error))
                }
            }
    }

    fileprivate func release(_ connection: PeerConnection) {
        let url = connection.url
        guard idle[url, default: []].count < Self.maxIdle else { return connection.close() }
        idle[url, default: []].append(connection)
    }

    fileprivate func closed(_ connection: PeerConnection) {
        openCount -= 1
        idle[connection.url]?.removeAll { $0 === connection }
        if idle[connection.url]?.isEmpty == true { idle[connection.url] = nil }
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
    private var wasOpened = false
    private var timer: Scheduled<Void>?

    /// An idle connection is closed after this long.
    private static let idleTime = TimeAmount.seconds(30)

    init(_ client: PeerClient, channel: any Channel, to url: ListenURL) {
        self.client = client
        self.channel = channel
        self.url = url
    }

    func ask(_ question: PendingRequest) {
        wasOpened = true
        guard channel.isActive else {
            client.closed(self)
            wasOpened = false
            return question.reply(.failure(PeerClient.Failure.closed))
        }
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
        if case .success = result, staysOpen {
            timer = channel.eventLoop.assumeIsolated().scheduleTask(in: Self.idleTime) {
                self.close()
            }
            client.release(self)
        } else {
            close()
        }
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

    func channelInactive(context: ChannelHandlerContext) {
        if wasOpened { client.closed(self) }
        finish(.failure(PeerClient.Failure.closed))
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        finish(.failure(error))
        context.close(promise: nil)
    }
}
