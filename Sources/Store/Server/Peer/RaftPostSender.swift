import EtcdProto
import NIOCore
import NIOHTTP1
import Raft

/// Sends single messages as `POST /raft`, one after the other on one connection, while there is no
/// stream. The queue is as long as etcd's.
final class RaftPostSender {
    private let peer: MemberID
    private let addresses: PeerAddresses
    private let context: PeerContext
    private let metrics: PeerMetrics
    private let onUnreachable: (MemberID) -> Void
    private var queue = CircularBuffer<[UInt8]>()
    private var connection: RaftPostHandler?
    private var isConnecting = false
    private var isStopped = false

    private static let maxQueued = 64

    init(
        peer: MemberID,
        addresses: PeerAddresses,
        context: PeerContext,
        metrics: PeerMetrics,
        _ onUnreachable: @escaping (MemberID) -> Void
    ) {
        self.peer = peer
        self.addresses = addresses
        self.context = context
        self.metrics = metrics
        self.onUnreachable = { peer in
            metrics.sendFailures += 1
            onUnreachable(peer)
        }
    }

    /// Queues a message; false when it must be dropped.
    func post(_ message: Message) -> Bool {
        guard !isStopped, queue.count < Self.maxQueued else { return false }
        queue.append(message.encoded())
        if let connection { connection.sendNext() } else { connect() }
        return true
    }

    func stop() {
        isStopped = true
        queue.removeAll()
        connection?.close()
    }

    func next() -> [UInt8]? {
        guard let body = queue.popFirst() else { return nil }
        metrics.bytesSent += body.count
        return body
    }

    func request(_ body: [UInt8], at url: ListenURL) -> HTTPRequestHead {
        var headers = context.identity.headers()
        headers.add(name: "Host", value: url.authority)
        headers.add(name: "Content-Type", value: "application/protobuf")
        headers.add(name: "Content-Length", value: "\(body.count)")
        return HTTPRequestHead(version: .http1_1, method: .POST, uri: "/raft", headers: headers)
    }

    func answered(_ status: HTTPResponseStatus) {
        switch status {
        case .noContent: break
        case .forbidden: context.onRemoved(peer)
        default: onUnreachable(peer)
        }
    }

    /// Handles a closed connection. A message that was in flight is lost, which is reported to
    /// Raft.
    func closed(_ handler: RaftPostHandler, withLoss: Bool) {
        guard connection === handler else { return }
        connection = nil
        if withLoss && !isStopped { onUnreachable(peer) }
        if !queue.isEmpty && !isStopped { connect() }
    }

    private func connect() {
        guard !isConnecting, let url = addresses.current else { return }
        isConnecting = true
        let poster = NIOLoopBound(self, eventLoop: context.eventLoop)
        let attempt = context.dialer.connect(to: url, on: context.eventLoop) {
            RaftPostHandler(poster.value, channel: $0, at: url)
        }
        attempt.assumeIsolated()
            .whenComplete { result in
                self.isConnecting = false
                switch result {
                case .success(let channel): self.connected(channel)
                case .failure:
                    self.addresses.failed(url)
                    self.connection = nil
                    self.queue.removeAll()
                    if !self.isStopped { self.onUnreachable(self.peer) }
                }
            }
    }
}

extension RaftPostSender {
    /// A name with several addresses gives several attempts; this is the one that succeeded.
    private func connected(_ channel: any Channel) {
        let pipeline = channel.pipeline.syncOperations
        guard !isStopped, let handler = try? pipeline.handler(type: RaftPostHandler.self) else {
            return channel.close(promise: nil)
        }
        connection = handler
        handler.sendNext()
    }
}

/// One connection of a `RaftPostSender`: one request at a time.
final class RaftPostHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundOut = HTTPClientRequestPart

    private let poster: RaftPostSender
    private let channel: any Channel
    private let url: ListenURL
    private var isWaiting = false
    private var deadline: Scheduled<Void>?

    init(_ poster: RaftPostSender, channel: any Channel, at url: ListenURL) {
        self.poster = poster
        self.channel = channel
        self.url = url
    }

    func sendNext() {
        guard channel.isActive, !isWaiting, let body = poster.next() else { return }
        isWaiting = true
        deadline = channel.eventLoop.assumeIsolated().scheduleTask(in: PeerContext.readTimeout) {
            self.close()
        }
        let request = poster.request(body, at: url)
        channel.write(HTTPClientRequestPart.head(request), promise: nil)
        let bytes = IOData.byteBuffer(ByteBuffer(bytes: body))
        channel.write(HTTPClientRequestPart.body(bytes), promise: nil)
        channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
    }

    func close() {
        channel.close(promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head): poster.answered(head.status)
        case .body: break
        case .end:
            isWaiting = false
            deadline?.cancel()
            sendNext()
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        deadline?.cancel()
        poster.closed(self, withLoss: isWaiting)
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }
}
