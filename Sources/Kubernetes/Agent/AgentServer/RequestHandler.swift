import NIOCore
import NIOHTTP1
import TLS

struct Service: Sendable {
    typealias Response = (status: Int, body: [UInt8])

    let method: HTTPMethod
    let bodyLimit: Int
    /// How long a client may take to send a request, or to read its response.
    let timeout: TimeAmount
    /// Called on the event loop, and must not block.
    let respond: @Sendable (_ path: String, _ body: [UInt8], EventLoopPromise<Response>) -> Void
}

/// Collects the requests of one connection, and writes the service's responses.
final class RequestHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    private let service: Service
    private let onHandshake: () -> Void
    private let onError: (TLSError) -> Void
    /// Nil between requests, and after a refusal.
    private var head: HTTPRequestHead?
    private var body: [UInt8] = []
    private var timer: Scheduled<Void>?

    init(
        _ service: Service,
        onHandshake: @escaping () -> Void,
        onError: @escaping (TLSError) -> Void
    ) {
        self.service = service
        self.onHandshake = onHandshake
        self.onError = onError
    }

    func channelActive(context: ChannelHandlerContext) { startTimer(context) }

    func channelInactive(context: ChannelHandlerContext) { timer?.cancel() }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is TLSHandshakeCompleted { onHandshake() }
    }

    /// A client that leaves or sends malformed HTTP harms only itself, and is not reported.
    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if let error = error as? TLSError { onError(error) }
        context.close(promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let request): begin(request, context)
        case .body(let bytes): if head != nil { body.append(contentsOf: bytes.readableBytesView) }
        case .end: finish(context)
        }
    }

    private func begin(_ request: HTTPRequestHead, _ context: ChannelHandlerContext) {
        guard request.method == service.method else {
            return refuse(405, "use \(service.method.rawValue)", context)
        }
        guard !request.headers.contains(name: "transfer-encoding"),
            let count = Int(request.headers.first(name: "content-length") ?? "0")
        else { return refuse(411, "the request needs a valid Content-Length", context) }
        guard count <= service.bodyLimit else {
            return refuse(413, "the request body exceeds \(service.bodyLimit) bytes", context)
        }
        head = request
        body.reserveCapacity(count)
        startTimer(context)
        // libcurl waits a second for this before it sends a large body.
        if request.headers.first(name: "expect")?.lowercased() == "100-continue" {
            let proceed = HTTPResponseHead(version: .http1_1, status: .continue)
            context.writeAndFlush(wrapOutboundOut(.head(proceed)), promise: nil)
        }
    }

    private func finish(_ context: ChannelHandlerContext) {
        guard let request = head else { return }
        let received = body
        (head, body) = (nil, [])
        timer?.cancel()
        let promise = context.eventLoop.makePromise(of: Service.Response.self)
        promise.futureResult.assumeIsolated().whenSuccess { response in
            self.send(response, keepAlive: request.isKeepAlive, context)
        }
        service.respond(request.uri, received, promise)
    }

    private func refuse(_ status: Int, _ message: String, _ context: ChannelHandlerContext) {
        send((status, Array("\(message)\n".utf8)), keepAlive: false, context)
    }

    private func send(
        _ response: Service.Response,
        keepAlive: Bool,
        _ context: ChannelHandlerContext
    ) {
        guard context.channel.isActive else { return }
        startTimer(context)
        var start = HTTPResponseHead(version: .http1_1, status: .init(statusCode: response.status))
        start.headers.add(name: "Content-Length", value: "\(response.body.count)")
        if !keepAlive { start.headers.add(name: "Connection", value: "close") }
        context.write(wrapOutboundOut(.head(start)), promise: nil)
        let bytes = ByteBuffer(bytes: response.body)
        context.write(wrapOutboundOut(.body(.byteBuffer(bytes))), promise: nil)
        let sent = context.writeAndFlush(wrapOutboundOut(.end(nil)))
        if !keepAlive { sent.assumeIsolated().whenComplete { _ in context.close(promise: nil) } }
    }

    private func startTimer(_ context: ChannelHandlerContext) {
        timer?.cancel()
        let channel = context.channel
        timer = context.eventLoop.scheduleTask(in: service.timeout) { channel.close(promise: nil) }
    }
}
