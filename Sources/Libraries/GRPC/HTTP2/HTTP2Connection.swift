import NIOCore

/// An HTTP/2 session on a NIO channel, confined to the channel's event loop. Output is flushed once
/// per burst of reads. Reading and writing both pause while the peer is not keeping up.
class HTTP2Connection: HTTP2Session {
    /// The bytes collected for one write.
    private static let writeSize = 64 * 1024
    /// The number of frames that may queue for a peer that does not read before we stop reading
    /// from it.
    private static let maxQueuedFrames = 1000
    /// How long a connection may send continuously before it yields the event loop.
    private static let sendTime = TimeAmount.milliseconds(2)
    /// How long the peer has to read the remaining output and notice the close.
    private static let lingerTime = TimeAmount.seconds(3)

    final let eventLoop: any EventLoop
    final let flushQueue: FlushQueue
    private(set) final var context: ChannelHandlerContext?
    private(set) final var lastRead: NIODeadline
    private final var isReceiving = false
    private final var isPumping = false
    private final var isFlushQueued = false
    private final var isResumeScheduled = false
    private final var isReadHeld = false
    private final var hasHungUp = false
    /// A ping's acknowledgement is written, but not flushed.
    private final var holdsOutput = false
    private final var isUnhurriedFlushQueued = false
    /// Set once reading has stopped. The remaining output is sent, then the channel is closed.
    private(set) final var isEnding = false

    init(eventLoop: any EventLoop, flushQueue: FlushQueue?, settings: HTTP2Session.Settings) {
        self.eventLoop = eventLoop
        self.flushQueue = flushQueue ?? FlushQueue(eventLoop: eventLoop)
        self.lastRead = .now()
        super.init(settings)
    }

    // MARK: For subclasses

    /// Called once, when the channel becomes active.
    func started() {}

    /// Called once, when the channel closes or starts to shut down.
    func stopped(because reason: String) {}

    /// Called after each burst of I/O, when it is safe to call into the application.
    func settled() {}

    /// Whether the acknowledgement of a ping may wait for other output.
    var expectsOutput: Bool { false }

    /// Schedules submitted frames to be sent at the end of the current read or event loop tick.
    final func sendSoon() {
        guard !isReceiving, !isPumping, !isFlushQueued, context != nil else { return }
        isFlushQueued = true
        flushQueue.add(self)
    }

    /// Sends the queued frames, including GOAWAY, and closes. Further input is ignored.
    final func end(because reason: String) {
        guard !isEnding else { return }
        isEnding = true
        stopped(because: reason)
        guard let channel = context?.channel else { return }
        sendSoon()
        eventLoop.assumeIsolated().scheduleTask(in: Self.lingerTime) {
            channel.close(mode: .all, promise: nil)
        }
    }

    /// Sends GOAWAY with `code`, then closes.
    final func cut(_ code: HTTP2ErrorCode, debug: StaticString = "", because reason: String) {
        guard !isEnding else { return }
        goaway(code, debug: debug)
        end(because: reason)
    }

    // MARK: From the channel

    final func start(_ context: ChannelHandlerContext) {
        guard self.context == nil, !isEnding else { return }
        self.context = context
        lastRead = .now()
        started()
        pump()
    }

    final func channelRead(_ bytes: ByteBuffer) {
        guard !isEnding else { return }
        lastRead = .now()
        isReceiving = true
        do {
            try receive(bytes)
            isReceiving = false
        } catch {
            isReceiving = false
            cut(error.code, because: error.reason)
        }
    }

    final func readHeld(_ context: ChannelHandlerContext) -> Bool {
        isReadHeld =
            !isEnding && !context.channel.isWritable && queuedFrames > Self.maxQueuedFrames
        return isReadHeld
    }

    final func channelGone(because reason: String) {
        context = nil
        guard !isEnding else { return }
        isEnding = true
        stopped(because: reason)
    }

    /// Writes and flushes as much as flow control and the socket allow.
    final func pump() {
        isFlushQueued = false
        guard let context, !isReceiving, !isPumping else { return }
        isPumping = true
        var hasMore = true
        var pause: NIODeadline?
        do {
            repeat {
                var writtenBytes = 0
                while hasMore, context.channel.isWritable {
                    outbound.clear()
                    hasMore = try collect(limit: Self.writeSize)
                    if outbound.readableBytes > 0 {
                        context.write(NIOAny(outbound), promise: nil)
                        writtenBytes += outbound.readableBytes
                    }
                }
                guard writtenBytes > 0 else { break }
                if isLonePingAck(writtenBytes), !hasMore, !isEnding, !holdsOutput, expectsOutput {
                    holdOutput()
                    break
                }
                holdsOutput = false
                context.flush()
                // Keep looping: if the flush emptied the buffer, its writability event fired while
                // `isPumping` was set and was ignored.
                guard hasMore else { break }
                if let pause, pause < .now() {
                    resumeLater()
                    break
                }
                pause = pause ?? .now() + Self.sendTime
            } while self.context != nil
            isPumping = false
        } catch {
            isPumping = false
            end(because: error.reason)
            context.close(mode: .all, promise: nil)
            return
        }
        if outbound.capacity > Self.writeSize { outbound = ByteBuffer() }
        let wasEnding = isEnding
        settled()
        if isReadHeld, !readHeld(context) { context.read() }
        if !isAlive || (wasEnding && !hasMore) { hangUp(context) }
    }

    private func isLonePingAck(_ writtenBytes: Int) -> Bool {
        // Nine bytes of header, which begins with the length, the type and the flags.
        writtenBytes == 17
            && outbound.getInteger(at: outbound.readerIndex + 3, as: UInt16.self) == 0x06_01
    }

    /// Go's client pings after nearly every burst of responses, to estimate the bandwidth. Sending
    /// the acknowledgement with the next response saves both sides a packet.
    private func holdOutput() {
        holdsOutput = true
        if !exchange(&isUnhurriedFlushQueued, with: true) { flushQueue.addUnhurried(self) }
    }

    final func flushHeldOutput() {
        isUnhurriedFlushQueued = false
        if exchange(&holdsOutput, with: false) { context?.flush() }
    }

    /// Uses a timer because the event loop runs all `execute` tasks before it reads a socket.
    private func resumeLater() {
        guard !isResumeScheduled else { return }
        isResumeScheduled = true
        eventLoop.assumeIsolated().scheduleTask(in: .microseconds(50)) {
            self.isResumeScheduled = false
            self.pump()
        }
    }

    /// Closes only our direction for now. A full close with unread input would reset the connection
    /// and discard our last frames.
    private func hangUp(_ context: ChannelHandlerContext) {
        end(because: "the connection was shut down")
        guard !hasHungUp else { return }
        hasHungUp = true
        if exchange(&holdsOutput, with: false) { context.flush() }
        context.close(mode: .output, promise: nil)
    }
}
