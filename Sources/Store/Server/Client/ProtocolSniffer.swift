package import NIOCore

/// Detects from a connection's first bytes whether the client speaks HTTP/2 (gRPC) or HTTP/1.1.
/// HTTP/2 begins with `PRI * HTTP/2.0`, and no HTTP/1.1 method does.
package final class ProtocolSniffer: ChannelInboundHandler, RemovableChannelHandler {
    package typealias InboundIn = ByteBuffer
    package typealias InboundOut = ByteBuffer

    package enum DetectedProtocol: Hashable, Sendable {
        case http2
        case http1
    }

    private let install: (DetectedProtocol, any Channel) throws -> Void
    private let delay: HandshakeDelay
    private var received: ByteBuffer?
    private var timer: Scheduled<Void>?
    private var isWaiting = false
    private var isDone = false

    /// How long to wait for the first bytes.
    private static let timeout = TimeAmount.seconds(30)

    /// `install` adds the detected protocol's handlers after this one.
    package init(
        delay: HandshakeDelay,
        _ install: @escaping (DetectedProtocol, any Channel) throws -> Void
    ) {
        self.delay = delay
        self.install = install
    }

    /// The detected protocol, or nil if more bytes are needed.
    package static func judge(_ bytes: some Sequence<UInt8>) -> DetectedProtocol? {
        var count = 0
        for (byte, expected) in zip(bytes, "PRI * HTTP/2.0".utf8) {
            if byte != expected { return .http1 }
            count += 1
        }
        // Three octets suffice: no method of HTTP/1.1 begins with them.
        return count >= 3 ? .http2 : nil
    }

    package func channelActive(context: ChannelHandlerContext) {
        let channel = context.channel
        timer = context.eventLoop.scheduleTask(in: Self.timeout) {
            channel.close(promise: nil)
        }
        context.fireChannelActive()
    }

    package func channelInactive(context: ChannelHandlerContext) {
        timer?.cancel()
        context.fireChannelInactive()
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isDone else { return context.fireChannelRead(data) }
        var bytes = unwrapInboundIn(data)
        if var before = received {
            before.writeBuffer(&bytes)
            bytes = before
        }
        received = bytes
        guard !isWaiting, let found = Self.judge(bytes.readableBytesView) else { return }
        timer?.cancel()
        guard found == .http2, delay.isActive else { return handOver(to: found, context) }
        isWaiting = true
        // What the client sends meanwhile stays in the socket.
        setReading(false, context)
        delay.wait(on: context.eventLoop) { [self] in
            guard context.channel.isActive else { return }
            handOver(to: found, context)
        }
    }

    private func handOver(to found: DetectedProtocol, _ context: ChannelHandlerContext) {
        guard let bytes = received else { return }
        isDone = true
        do {
            try install(found, context.channel)
        } catch {
            context.close(promise: nil)
            return
        }
        received = nil
        context.fireChannelRead(wrapInboundOut(bytes))
        context.fireChannelReadComplete()
        if isWaiting { setReading(true, context) }
        context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }

    private func setReading(_ isReading: Bool, _ context: ChannelHandlerContext) {
        guard context.channel.isActive else { return }
        do {
            try context.channel.syncOptions?.setOption(.autoRead, value: isReading)
        } catch {
            context.close(promise: nil)
        }
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }
}
