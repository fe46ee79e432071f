package import NIOCore
import NIOHTTP1

extension Channel {
    /// Serves HTTP/1.1 with `handler`. The connection is closed if a request's header is still
    /// incomplete `headerTimeout` after its first byte. It may stay idle between requests.
    package func serveHTTP(
        with handler: any ChannelHandler,
        headerTimeout: TimeAmount = .seconds(30)
    ) throws {
        let timeout = HeaderTimeout(headerTimeout)
        try pipeline.syncOperations.addHandler(ReadObserver(timeout))
        try pipeline.syncOperations.configureHTTPServerPipeline()
        try pipeline.syncOperations.addHandlers(timeout, handler)
    }
}

private final class HeaderTimeout: ChannelDuplexHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundIn = HTTPServerResponsePart

    private let limit: TimeAmount
    private var isServingRequest = false
    private var timer: Scheduled<Void>?

    init(_ limit: TimeAmount) {
        self.limit = limit
    }

    func startIfIdle(_ channel: any Channel) {
        guard !isServingRequest, timer == nil else { return }
        timer = channel.eventLoop.scheduleTask(in: limit) { channel.close(promise: nil) }
    }

    /// A new connection must send its first request in time too.
    func handlerAdded(context: ChannelHandlerContext) {
        startIfIdle(context.channel)
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        timer.take()?.cancel()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if case .head = unwrapInboundIn(data) {
            isServingRequest = true
            timer.take()?.cancel()
        }
        context.fireChannelRead(data)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        if case .end = unwrapOutboundIn(data) { isServingRequest = false }
        context.write(data, promise: promise)
    }
}

/// Sits before the HTTP decoder, which passes nothing on until a header is complete.
private final class ReadObserver: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let timeout: HeaderTimeout

    init(_ timeout: HeaderTimeout) {
        self.timeout = timeout
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        timeout.startIfIdle(context.channel)
        context.fireChannelRead(data)
    }
}
