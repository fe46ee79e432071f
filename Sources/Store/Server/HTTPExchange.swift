import GRPC
import NIOCore
import NIOHTTP1

/// Collects the requests of an HTTP/1.1 connection and writes their responses, which may be
/// asynchronous.
///
/// `onHead` limits a request's body before any of it is read, or takes over the connection, as peer
/// streams do.
final class HTTPExchange: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    /// How to handle a request, decided from its head.
    enum BodyHandling {
        case readBody(limit: Int)
        /// Respond at once, without reading the body.
        case answer(BufferedHTTPResponse)
        /// Stream the body to a receiver as it arrives.
        case stream(to: SnapshotReceiver)
        /// The caller has taken over the connection and writes a streaming response.
        case takenOver
    }

    private let onHead: (HTTPRequestHead, any Channel) -> BodyHandling
    private let onRequest:
        (HTTPRequestHead, ByteBuffer, @escaping (BufferedHTTPResponse) -> Void) -> Void
    private let onClosed: (any Channel) -> Void

    /// If false, the next whole response ends the connection.
    var allowsKeepAlive = true

    private var head: HTTPRequestHead?
    private var body = ByteBuffer()
    private var limit = 0
    private var receiver: SnapshotReceiver?
    private var deadline: Scheduled<Void>?

    /// The connection is closed if a body stalls for this long, as etcd does with its peers.
    private static let bodyTimeout = TimeAmount.seconds(5)

    init(
        onHead: @escaping (HTTPRequestHead, any Channel) -> BodyHandling,
        onRequest:
            @escaping (HTTPRequestHead, ByteBuffer, @escaping (BufferedHTTPResponse) -> Void) ->
            Void,
        onClosed: @escaping (any Channel) -> Void
    ) {
        self.onHead = onHead
        self.onRequest = onRequest
        self.onClosed = onClosed
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            switch onHead(head, context.channel) {
            case .readBody(let limit):
                self.head = head
                self.limit = limit
                body.clear()
                awaitMore(context.channel)
            case .answer(let answer): write(answer, keepAlive: false, context)
            case .stream(let receiver): stream(to: receiver, context.channel)
            case .takenOver: break
            }
        case .body(var bytes):
            if let receiver {
                awaitMore(context.channel)
                if !receiver.take(&bytes) { setReading(false, context.channel) }
                return
            }
            guard head != nil else { return }
            guard body.readableBytes + bytes.readableBytes <= limit else {
                head = nil
                deadline?.cancel()
                let answer = BufferedHTTPResponse.error(.payloadTooLarge, "request body too large")
                return write(answer, keepAlive: false, context)
            }
            body.writeBuffer(&bytes)
            awaitMore(context.channel)
        case .end:
            if let receiver {
                // The body is complete, so cancel the timeout: the last write and the load may be
                // slow.
                receiver.onReadable = nil
                setReading(true, context.channel)
                deadline?.cancel()
                let context = NIOLoopBound(context, eventLoop: context.eventLoop)
                return receiver.finish { self.write($0, keepAlive: false, context.value) }
            }
            guard let head else { return }
            self.head = nil
            deadline?.cancel()
            let context = NIOLoopBound(context, eventLoop: context.eventLoop)
            onRequest(head, body) { answer in
                self.write(
                    answer,
                    keepAlive: head.isKeepAlive && self.allowsKeepAlive,
                    context.value
                )
            }
        }
    }

    private func stream(to receiver: SnapshotReceiver, _ channel: any Channel) {
        self.receiver = receiver
        receiver.onReadable = { [weak self] in self?.setReading(true, channel) }
        awaitMore(channel)
    }

    /// Applies backpressure to the sender while the disk is slow.
    private func setReading(_ isReading: Bool, _ channel: any Channel) {
        guard channel.isActive, let options = channel.syncOptions else { return }
        if isReading { awaitMore(channel) } else { deadline?.cancel() }
        do {
            try options.setOption(.autoRead, value: isReading)
        } catch {
            channel.close(promise: nil)
        }
    }

    private func awaitMore(_ channel: any Channel) {
        deadline?.cancel()
        deadline = channel.eventLoop.assumeIsolated().scheduleTask(in: Self.bodyTimeout) {
            channel.close(promise: nil)
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        deadline?.cancel()
        receiver?.onReadable = nil
        receiver?.close()
        onClosed(context.channel)
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    private func write(
        _ answer: BufferedHTTPResponse,
        keepAlive: Bool,
        _ context: ChannelHandlerContext
    ) {
        guard context.channel.isActive else { return }
        var head = HTTPResponseHead(
            version: .http1_1,
            status: answer.status,
            headers: answer.headers
        )
        if answer.status.mayHaveResponseBody {
            head.headers.replaceOrAdd(name: "Content-Length", value: "\(answer.body.count)")
        }
        if !keepAlive { head.headers.replaceOrAdd(name: "Connection", value: "close") }
        context.write(wrapOutboundOut(.head(head)), promise: nil)
        if !answer.body.isEmpty {
            let bytes = IOData.byteBuffer(ByteBuffer(bytes: answer.body))
            context.write(wrapOutboundOut(.body(bytes)), promise: nil)
        }
        let written = context.writeAndFlush(wrapOutboundOut(.end(nil)))
        if let charge = answer.charge { hold(charge, until: written, on: context.channel) }
        if !keepAlive {
            let channel = context.channel
            written.assumeIsolated().whenComplete { _ in channel.close(promise: nil) }
        }
    }

    /// Closes the connection if the response stays unread while other calls wait for memory.
    private func hold(
        _ charge: ResponseBudget.Charge,
        until written: EventLoopFuture<Void>,
        on channel: any Channel
    ) {
        let (budget, interval) = (charge.budget, TimeAmount.seconds(10))
        let check = channel.eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval)
        {
            _ in
            if budget.isWanted { channel.close(promise: nil) }
        }
        written.whenComplete { _ in withExtendedLifetime(charge) { check.cancel() } }
    }
}
