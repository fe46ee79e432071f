import NIOCore
import TLS

/// The first handler of every accepted connection. It tells TLS from plaintext by the first byte,
/// refuses the kind that the port does not serve, and logs failed handshakes. It leaves the
/// pipeline once the connection is admitted.
final class TLSDetector: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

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
    /// Kept because a closed channel no longer reports it.
    private var remote = ""

    /// The content type of a TLS handshake record. No HTTP request starts with it.
    private static let handshakeRecord: UInt8 = 0x16
    /// For the first byte; the TLS handler limits the handshake.
    private static let timeout = TimeAmount.seconds(30)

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
        deadline = context.eventLoop.scheduleTask(in: Self.timeout) {
            channel.close(promise: nil)
        }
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
        case .rejected: break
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
                return context.close(promise: nil)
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

    private func reject(_ reason: String) {
        guard state != .rejected else { return }
        state = .rejected
        rejections.report(reason, side: side, remote: remote)
    }
}
