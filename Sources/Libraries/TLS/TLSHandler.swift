import Libc
package import NIOCore

/// The user inbound event that precedes the first decrypted bytes.
package struct TLSHandshakeCompleted: Sendable {}

/// Encrypts a channel of `ByteBuffer`s, and otherwise behaves like the socket beneath it.
///
/// Add it before the channel becomes active, or later and then pass it the bytes already read.
/// Writes wait for the handshake. A failure is reported as `errorCaught(TLSError)`, and closes the
/// channel. A connection that ends without close_notify is no failure, since HTTP detects
/// truncation itself.
///
/// Any call into the pipeline can re-enter this handler. It therefore updates its state first, and
/// checks `phase` again afterwards.
package final class TLSHandler: ChannelDuplexHandler {
    package typealias InboundIn = ByteBuffer
    package typealias InboundOut = ByteBuffer
    package typealias OutboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    private enum Phase { case idle, handshaking, checkingAddress, open, closed }
    private enum Output { case open, closesAfterHandshake, closed }

    /// Set when the handshake completes, if the other side's certificate was verified.
    package private(set) var peerCertificate: PeerCertificate?
    /// The protocol chosen by ALPN.
    package private(set) var negotiatedProtocol: String?

    private let session: TLSSession
    private let checksAddress: Bool
    private let handshakeTimeout: TimeAmount
    private var timer: Scheduled<Void>?
    private var phase = Phase.idle
    private var output = Output.open
    /// Completes every write since the last flush.
    private var writePromise: EventLoopPromise<Void>?
    private var isFlushHeld = false
    /// A later handler has asked to read, and has received nothing since.
    private var isReadRequested = false
    private var hasReceivedData = false

    package convenience init(
        server context: TLSContext,
        handshakeTimeout: TimeAmount = .seconds(10)
    ) throws(TLSError) {
        guard context.isServer else { throw TLSError("a TLS server needs a server's context") }
        let session = try TLSSession(context.currentConfiguration(), serverName: "")
        self.init(session, checksAddress: context.settings.checksClientAddress, handshakeTimeout)
    }

    /// `serverName` is a DNS name, or an IP address without brackets.
    package convenience init(
        client context: TLSContext,
        serverName: String,
        handshakeTimeout: TimeAmount = .seconds(10)
    ) throws(TLSError) {
        guard !context.isServer else { throw TLSError("a TLS client needs a client's context") }
        let session = try TLSSession(context.currentConfiguration(), serverName: serverName)
        self.init(session, checksAddress: false, handshakeTimeout)
    }

    private init(_ session: TLSSession, checksAddress: Bool, _ handshakeTimeout: TimeAmount) {
        self.session = session
        self.checksAddress = checksAddress
        self.handshakeTimeout = handshakeTimeout
    }

    // MARK: Inbound

    package func handlerAdded(context: ChannelHandlerContext) {
        if context.channel.isActive { start(context) }
    }

    package func handlerRemoved(context: ChannelHandlerContext) {
        end()?.fail(ChannelError.ioOnClosedChannel)
    }

    package func channelActive(context: ChannelHandlerContext) {
        start(context)
        if phase != .closed { context.fireChannelActive() }
    }

    package func channelInactive(context: ChannelHandlerContext) {
        if isNegotiating { fail(Self.closedEarly, context) }
        end()?.fail(ChannelError.ioOnClosedChannel)
        context.fireChannelInactive()
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard isNegotiating else { return context.fireErrorCaught(error) }
        fail(TLSError(plainMessage(of: error)), context)
    }

    package func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if isNegotiating, (event as? ChannelEvent) == ChannelEvent.inputClosed {
            return fail(Self.closedEarly, context)
        }
        context.fireUserInboundEventTriggered(event)
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard phase != .closed else { return }
        session.receive(unwrapInboundIn(data))
        switch phase {
        case .idle: start(context)
        case .handshaking: continueHandshake(context)
        case .open: deliver(context)
        case .checkingAddress, .closed: break
        }
    }

    package func channelReadComplete(context: ChannelHandlerContext) {
        // Without autoRead, nothing else asks for the rest of a handshake or of a record.
        if phase == .handshaking || (phase == .open && isReadRequested) { context.read() }
        context.fireChannelReadComplete()
    }

    private func deliver(_ context: ChannelHandlerContext) {
        guard phase == .open else { return }
        let plaintext = session.decrypt()
        if plaintext.readableBytes > 0 {
            hasReceivedData = true
            isReadRequested = false
            context.fireChannelRead(wrapInboundOut(plaintext))
        }
        if let failure = session.failure { return fail(failure, context) }
        guard session.hasReceivedCloseNotify, phase == .open else { return }
        // The same events as at the end of a TCP stream.
        context.fireChannelReadComplete()
        let allowsHalf: Bool? = try? context.channel.syncOptions?.getOption(.allowRemoteHalfClosure)
        close(context: context, mode: allowsHalf == true ? .input : .all, promise: nil)
    }

    // MARK: Handshake

    private static let closedEarly = TLSError("the other side closed the connection")

    private var isNegotiating: Bool { phase == .handshaking || phase == .checkingAddress }

    private func start(_ context: ChannelHandlerContext) {
        guard phase == .idle else { return }
        phase = .handshaking
        let seconds = Double(handshakeTimeout.nanoseconds) / 1e9
        timer = context.eventLoop.assumeIsolated().scheduleTask(in: handshakeTimeout) {
            let what = "TLS handshake \(TLSError.timeoutWords) \(seconds)s"
            self.abort(TLSError(what, connection: .timedOut), context)
        }
        continueHandshake(context)
        if phase == .handshaking { context.read() }
    }

    private func continueHandshake(_ context: ChannelHandlerContext) {
        let isComplete: Bool
        do throws(TLSError) {
            isComplete = try session.handshake()
        } catch {
            return fail(error, context)
        }
        guard isComplete else { return sendCiphertext(context) }
        if checksAddress { checkAddress(context) } else { finishHandshake(context) }
    }

    private func checkAddress(_ context: ChannelHandlerContext) {
        phase = .checkingAddress
        let address: String = context.channel.remoteAddress?.unmapped.ipAddress ?? "(none)"
        let check = AddressCheck(address: address, hosts: session.peerHosts)
        sendCiphertext(context)
        check.run(on: context.eventLoop).assumeIsolated().whenSuccess { isAllowed in
            guard self.phase == .checkingAddress else { return }
            guard isAllowed else { return self.fail(check.refusal, context) }
            let isReadHeld = self.isReadRequested
            self.finishHandshake(context)
            guard self.phase == .open else { return }
            context.fireChannelReadComplete()
            if isReadHeld { context.read() }
        }
    }

    private func finishHandshake(_ context: ChannelHandlerContext) {
        phase = .open
        timer?.cancel()
        timer = nil
        peerCertificate = session.peerCertificate
        negotiatedProtocol = session.negotiatedProtocol
        context.fireUserInboundEventTriggered(TLSHandshakeCompleted())
        guard phase == .open else { return }
        if output == .closesAfterHandshake {
            closeOutput(context, promise: nil)
        } else if isFlushHeld {
            flush(context: context)
        } else {
            sendCiphertext(context)
        }
        deliver(context)
    }

    // MARK: Outbound

    package func read(context: ChannelHandlerContext) {
        isReadRequested = true
        if phase != .checkingAddress { context.read() }
    }

    package func write(
        context: ChannelHandlerContext,
        data: NIOAny,
        promise: EventLoopPromise<Void>?
    ) {
        guard phase != .closed, output == .open else {
            let error: ChannelError = phase == .closed ? .ioOnClosedChannel : .outputClosed
            promise?.fail(error)
            return
        }
        writePromise.setOrCascade(to: promise)
        guard phase == .open else { return session.hold(unwrapOutboundIn(data)) }
        do throws(TLSError) {
            try session.send(unwrapOutboundIn(data))
        } catch {
            return fail(error, context)
        }
        // Full records go down before the flush, so that they count toward `isWritable`.
        let records = session.takeCiphertext()
        if records.readableBytes > 0 { context.write(wrapOutboundOut(records), promise: nil) }
    }

    package func flush(context: ChannelHandlerContext) {
        guard phase == .open else {
            isFlushHeld = true
            return
        }
        sendQueued(context, isLast: false)
    }

    package func close(
        context: ChannelHandlerContext,
        mode: CloseMode,
        promise: EventLoopPromise<Void>?
    ) {
        switch mode {
        case .all:
            closeAll(context, promise: promise)
        case .output where phase == .open && output != .closed:
            closeOutput(context, promise: promise)
        case .output where phase != .open && phase != .closed:
            output = .closesAfterHandshake
            writePromise.setOrCascade(to: promise)
        case .output, .input:
            context.close(mode: mode, promise: promise)
        }
    }

    private func sendQueued(_ context: ChannelHandlerContext, isLast: Bool) {
        do throws(TLSError) {
            try session.flush()
        } catch {
            return fail(error, context)
        }
        if isLast { session.close() }
        sendCiphertext(context, promise: writePromise.take())
    }

    private func sendCiphertext(
        _ context: ChannelHandlerContext,
        promise: EventLoopPromise<Void>? = nil
    ) {
        let records = session.takeCiphertext()
        if records.readableBytes > 0 || promise != nil {
            context.write(wrapOutboundOut(records), promise: promise)
        }
        context.flush()
    }

    // MARK: Closing

    private func closeOutput(_ context: ChannelHandlerContext, promise: EventLoopPromise<Void>?) {
        output = .closed
        sendQueued(context, isLast: true)
        context.close(mode: .output, promise: promise)
    }

    /// Like a socket, drops unsent data instead of waiting for a peer that may not be reading.
    private func closeAll(_ context: ChannelHandlerContext, promise: EventLoopPromise<Void>?) {
        let sendsCloseNotify = phase == .open && output != .closed && session.failure == nil
        let dropped = end()
        defer { dropped?.fail(ChannelError.ioOnClosedChannel) }
        guard sendsCloseNotify else { return context.close(mode: .all, promise: promise) }
        context.channel.closeFuture.cascade(to: promise)
        var isSent = false
        let sent = context.eventLoop.makePromise(of: Void.self)
        sent.futureResult.assumeIsolated().whenComplete { _ in isSent = true }
        session.close()
        sendCiphertext(context, promise: sent)
        if isSent { return context.close(mode: .all, promise: nil) }
        // If a write's promise caused this call, the socket continues only after it has returned.
        context.eventLoop.assumeIsolated().execute { context.close(mode: .all, promise: nil) }
    }

    private func fail(_ reason: TLSError, _ context: ChannelHandlerContext) {
        // In TLS 1.3 a client learns only after its own handshake that the server refused it.
        let prefix = hasReceivedData ? "TLS connection failed: " : TLSError.handshakePrefix
        abort(TLSError(prefix + reason.description, connection: reason.connection), context)
    }

    private func abort(_ error: TLSError, _ context: ChannelHandlerContext) {
        guard phase != .closed else { return }
        let dropped = end()
        // The alert tells the other side why.
        sendCiphertext(context)
        context.fireErrorCaught(error)
        dropped?.fail(error)
        context.close(mode: .all, promise: nil)
    }

    /// Returns the promise of the writes that will not be sent.
    private func end() -> EventLoopPromise<Void>? {
        phase = .closed
        timer?.cancel()
        timer = nil
        return writePromise.take()
    }
}

extension Channel {
    /// The other side's verified certificate, if the channel has TLS. Use it on the event loop.
    package var tlsPeerCertificate: PeerCertificate? {
        (try? pipeline.syncOperations.handler(type: TLSHandler.self))?.peerCertificate
    }
}
