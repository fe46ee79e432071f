import NIOCore
import NIOHTTP1
import TLS

/// Collects the requests of one connection, and writes the service's responses.
final class RequestHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    private let service: HTTPService
    private let onHandshake: () -> Void
    private let onError: (TLSError) -> Void
    /// Nil between requests, and after a refusal.
    private var head: HTTPRequestHead?
    private var body: [UInt8] = []
    private var timer: Scheduled<Void>?

    init(
        _ service: HTTPService,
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
        func refuse(_ status: HTTPResponseStatus, _ message: String) {
            let response = HTTPService.Response(status, "\(message)\n")
            send(response, to: request, keepAlive: false, context)
        }
        guard service.methods.contains(request.method) else {
            let methods = service.methods.map(\.rawValue).joined(separator: " or ")
            return refuse(.methodNotAllowed, "use \(methods)")
        }
        guard !request.headers.contains(name: "transfer-encoding"),
            let count = Int(request.headers.first(name: "content-length") ?? "0")
        else { return refuse(.lengthRequired, "the request needs a valid Content-Length") }
        guard count <= service.bodyLimit else {
            return refuse(.payloadTooLarge, "the request body exceeds \(service.bodyLimit) bytes")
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
        let promise = context.eventLoop.makePromise(of: HTTPService.Response.self)
        promise.futureResult.assumeIsolated().whenSuccess { response in
            let closes = response.headers.first(name: "connection") == "close"
            self.send(response, to: request, keepAlive: request.isKeepAlive && !closes, context)
        }
        service.respond(request.uri, received, promise)
    }

    private func send(
        _ response: HTTPService.Response,
        to request: HTTPRequestHead,
        keepAlive: Bool,
        _ context: ChannelHandlerContext
    ) {
        guard context.channel.isActive else { return }
        startTimer(context)
        var headers = response.headers
        headers.add(name: "Content-Length", value: "\(response.body.count)")
        if !keepAlive { headers.replaceOrAdd(name: "Connection", value: "close") }
        // NIO delivers the next request at `.end`. Writing that only once the body is sent keeps a
        // client that does not read from piling up responses.
        let sent = context.eventLoop.makePromise(of: Void.self)
        sent.futureResult.assumeIsolated().whenComplete { _ in
            guard keepAlive else { return context.close(promise: nil) }
            context.writeAndFlush(self.wrapOutboundOut(.end(nil)), promise: nil)
        }
        let start = HTTPResponseHead(version: .http1_1, status: response.status, headers: headers)
        context.write(wrapOutboundOut(.head(start)), promise: nil)
        let bytes = ByteBuffer(bytes: request.method == .HEAD ? [] : response.body)
        context.writeAndFlush(wrapOutboundOut(.body(.byteBuffer(bytes))), promise: sent)
    }

    private func startTimer(_ context: ChannelHandlerContext) {
        timer?.cancel()
        let channel = context.channel
        timer = context.eventLoop.scheduleTask(in: service.timeout) { channel.close(promise: nil) }
    }
}
