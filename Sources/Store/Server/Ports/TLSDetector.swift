import NIOCore
import TLS

/// The first handler of every accepted connection. It tells TLS from plaintext by the first byte,
/// refuses the kind that the port does not serve, and logs failed handshakes. It leaves the
/// pipeline once the connection is admitted.
final class TLSDetector: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private enum State {
        case waiting
        case handshaking
        case admitted
        case rejected
    }

    private let tls: TLSContext?
    private let allowsPlaintext: Bool
    private let side: TLSFlags.Side
    private let rejections: RejectionLog
    private var state = State.waiting
    private var deadline: Scheduled<Void>?
    /// Set while a rejected client has yet to be told why.
    private var refusal: PlaintextRefusal?
    /// Kept because a closed channel no longer reports it.
    private var remote = ""

    /// The content type of a TLS handshake record. No HTTP request starts with it.
    private static let handshakeRecord: UInt8 = 0x16
    /// For the first byte; the TLS handler limits the handshake.
    private static let timeout = TimeAmount.seconds(30)
    /// How long a connection stays open after a refusal. A gRPC client reconnects without a backoff
    /// once it has had a response, so this sets its pace.
    private static let linger = TimeAmount.seconds(1)

    /// A nil `context` refuses TLS.
    init(
        context: TLSContext?,
        allowsPlaintext: Bool,
        side: TLSFlags.Side,
        rejections: RejectionLog
    ) {
        tls = context
        self.allowsPlaintext = allowsPlaintext
        self.side = side
        self.rejections = rejections
    }

    func channelActive(context: ChannelHandlerContext) {
        let channel = context.channel
        if let address = channel.remoteAddress?.unmapped, let ip = address.ipAddress,
            let port = address.port
        {
            remote = ip.contains(":") ? "[\(ip)]:\(port)" : "\(ip):\(port)"
        }
        close(channel, in: Self.timeout)
        context.fireChannelActive()
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        deadline?.cancel()
        deadline = nil
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch state {
        case .waiting: detect(data, context)
        // During the handshake, the TLS handler in front passes on only verified data.
        case .handshaking, .admitted: context.fireChannelRead(data)
        case .rejected: refuse(data, context)
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        context.fireUserInboundEventTriggered(event)
        guard event is TLSHandshakeCompleted, state == .handshaking else { return }
        state = .admitted
        context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // The TLS handler closes the connection itself, after it has sent its alert.
        if error is TLSError { return reject("\(error)") }
        context.close(promise: nil)
    }

    private func detect(_ data: NIOAny, _ context: ChannelHandlerContext) {
        guard let first = unwrapInboundIn(data).readableBytesView.first else { return }
        deadline?.cancel()
        let pipeline = context.pipeline.syncOperations
        if first != Self.handshakeRecord {
            guard allowsPlaintext else {
                reject("tls: first record does not look like a TLS handshake")
                guard side == .client else { return context.close(promise: nil) }
                refusal = PlaintextRefusal()
                close(context.channel, in: Self.timeout)
                return refuse(data, context)
            }
            state = .admitted
            context.fireChannelRead(data)
            return pipeline.removeHandler(context: context, promise: nil)
        }
        guard let tls else {
            reject("received a TLS handshake on a plaintext port")
            return context.close(promise: nil)
        }
        do {
            // In front of this handler, so that the outcome of the handshake arrives here.
            try pipeline.addHandler(TLSHandler(server: tls), position: .before(self))
        } catch {
            reject("\(error)")
            return context.close(promise: nil)
        }
        state = .handshaking
        pipeline.fireChannelRead(data)
    }

    private func refuse(_ data: NIOAny, _ context: ChannelHandlerContext) {
        let bytes = unwrapInboundIn(data)
        guard let response = refusal?.respond(to: bytes) else { return }
        if refusal?.isFinished == true {
            refusal = nil
            close(context.channel, in: Self.linger)
        }
        guard response.readableBytes > 0 else { return }
        context.writeAndFlush(wrapOutboundOut(response), promise: nil)
    }

    /// Replaces any earlier deadline.
    private func close(_ channel: any Channel, in delay: TimeAmount) {
        deadline?.cancel()
        deadline = channel.eventLoop.scheduleTask(in: delay) {
            channel.close(promise: nil)
        }
    }

    private func reject(_ reason: String) {
        guard state != .rejected else { return }
        state = .rejected
        rejections.report(reason, side: side, remote: remote)
    }
}
