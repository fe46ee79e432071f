import DiskIO
import EtcdProto
import Glibc
import Keyspace
import Member
import NIOCore
import NIOHTTP1
import NIOPosix
import Raft
import Synchronization

/// Sends a snapshot to a follower that is behind the compacted log. The request body is the
/// message's length (8 bytes, big-endian), the message, and a `SnapshotStream`.
///
/// etcd and older releases get a bbolt file instead, which has to be written first.
struct SnapshotTransfer: Sendable {
    /// Raft's snapshot message. Its snapshot is replaced by one that describes the data sent.
    let message: Message
    let view: any BackendView
    let databaseSize: Int64
    let isStreamed: Bool
    let url: ListenURL
    let dialer: PeerDialer
    let identity: PeerIdentity
    let spool: SnapshotSpool
    let eventLoop: any EventLoop
    /// Grows as long as the peer responds to heartbeats. Called on the event loop.
    let bytesFromPeer: @Sendable () -> Int

    enum Failure: Error {
        case refused(HTTPResponseStatus)
        case closed
    }

    private static let pieceBytes = 512 << 10
    /// How long a write may block while the peer is silent. A peer that still answers heartbeats
    /// may just be waiting for its disk, since it loads the rows as they arrive.
    private static let writeTimeout = TimeAmount.seconds(30)

    /// The peer responds only once it has loaded the file, which can take minutes. Keepalive probes
    /// notice a dead peer much sooner; this ends the wait for one that hangs, since the leader
    /// keeps its log for it meanwhile.
    private static func loadTimeout(for size: Int64) -> TimeAmount { .seconds(600 + size >> 20) }

    /// Returns the size of the snapshot once the peer has taken it.
    func run() async throws -> Int64 {
        let pool = NIOThreadPool.singleton
        // The last view of a replaced database frees its file, which takes time.
        defer { pool.submit { _ in view.close() } }
        // etcd 3.5 takes the membership from the message alone, so it must match the rows.
        let members = try await pool.runIfActive { try Membership(restoring: view).v2Store }
        return isStreamed ? try await sendRows(members) : try await sendFile(members)
    }

    private func sendRows(_ members: [UInt8]) async throws -> Int64 {
        let encoder = SnapshotStream.Encoder(view)
        let snapshot = try await NIOThreadPool.singleton.runIfActive {
            try encoder.snapshot(data: members)
        }
        return try await post(snapshot, fileSize: nil) { _ in
            try encoder.next(size: Self.pieceBytes)
        }
    }

    private func sendFile(_ members: [UInt8]) async throws -> Int64 {
        let pool = NIOThreadPool.singleton
        let file = try await pool.runIfActive {
            try spool.createOutgoing(databaseSize: databaseSize)
        }
        defer { pool.submit { _ in spool.discard(file) } }
        let summary = try await pool.runIfActive {
            // An open view keeps old pages from being used again.
            defer { view.close() }
            return try SnapshotFile.write(view, to: file)
        }
        return try await post(summary.snapshot(data: members), fileSize: summary.size) { offset in
            try file.read(at: offset, count: Self.pieceBytes)
        }
    }

    /// Sends what `read` returns, until that is empty. Returns its size.
    private func post(
        _ snapshot: Snapshot,
        fileSize: Int64?,
        _ read: @escaping @Sendable (_ offset: Int64) throws -> [UInt8]
    ) async throws -> Int64 {
        var message = message
        message.snapshot = snapshot
        let encoded = message.encoded()
        var start = ByteBuffer()
        start.writeInteger(UInt64(encoded.count))
        start.writeBytes(encoded)
        let answer = eventLoop.makePromise(of: HTTPResponseStatus.self)
        let channel: any Channel
        do {
            let connected = dialer.connect(to: url, on: eventLoop) { _ in
                ResponseStatusHandler(answer)
            }
            channel = try await connected.get()
        } catch {
            answer.fail(error)
            throw error
        }
        defer { channel.close(promise: nil) }
        try await enableTCPKeepalive(channel)
        let length = fileSize.map { Int64(start.readableBytes) + $0 }
        try await write(.head(request(length)), to: channel)
        try await write(.body(.byteBuffer(start)), to: channel)
        var offset: Int64 = 0
        while true {
            let piece = try await NIOThreadPool.singleton.runIfActive { [offset] in
                try read(offset)
            }
            if piece.isEmpty { break }
            offset += Int64(piece.count)
            try await write(.body(.byteBuffer(ByteBuffer(bytes: piece))), to: channel)
        }
        try await write(.end(nil), to: channel)
        let status = try await within(Self.loadTimeout(for: offset), answer.futureResult, channel)
        guard status == .noContent else { throw Failure.refused(status) }
        return offset
    }

    /// A file's length is known, and a stream's is not.
    private func request(_ length: Int64?) -> HTTPRequestHead {
        var headers = identity.headers()
        headers.add(name: "Host", value: url.authority)
        headers.add(name: "Content-Type", value: "application/octet-stream")
        if let length {
            headers.add(name: "Content-Length", value: "\(length)")
        } else {
            headers.add(name: "Transfer-Encoding", value: "chunked")
            headers.add(name: StreamedSnapshot.sizeHeader, value: "\(databaseSize)")
        }
        let path = isStreamed ? StreamedSnapshot.path : "/raft/snapshot"
        return HTTPRequestHead(version: .http1_1, method: .POST, uri: path, headers: headers)
    }

    private func write(_ part: HTTPClientRequestPart, to channel: any Channel) async throws {
        let heard = Mutex(-1)
        let check = eventLoop.scheduleRepeatedTask(
            initialDelay: .zero,
            delay: Self.writeTimeout
        ) { _ in
            let bytes = bytesFromPeer()
            if heard.withLock({ exchange(&$0, with: bytes) }) == bytes {
                channel.close(promise: nil)
            }
        }
        defer { check.cancel() }
        try await within(Self.loadTimeout(for: 0), channel.writeAndFlush(part), channel)
    }

    /// Makes the kernel close the connection 30 seconds after the peer's machine has gone.
    private func enableTCPKeepalive(_ channel: any Channel) async throws {
        guard channel.remoteAddress?.port != nil else { return }
        for (name, value) in [TCP_KEEPIDLE: 10, TCP_KEEPINTVL: 5, TCP_KEEPCNT: 4] as [Int32: Int] {
            let option = NIOBSDSocket.Option(rawValue: name)
            try await channel.setOption(.tcpOption(option), value: value).get()
        }
    }

    /// Closes the connection when the future takes too long, which fails it.
    private func within<Value: Sendable>(
        _ timeout: TimeAmount,
        _ future: EventLoopFuture<Value>,
        _ channel: any Channel
    ) async throws -> Value {
        let timer = eventLoop.scheduleTask(in: timeout) { channel.close(promise: nil) }
        defer { timer.cancel() }
        return try await future.get()
    }
}

private final class ResponseStatusHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart

    private let answer: EventLoopPromise<HTTPResponseStatus>

    init(_ answer: EventLoopPromise<HTTPResponseStatus>) {
        self.answer = answer
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if case .head(let head) = unwrapInboundIn(data) { answer.succeed(head.status) }
    }

    func channelInactive(context: ChannelHandlerContext) {
        answer.fail(SnapshotTransfer.Failure.closed)  // no effect after a response
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        answer.fail(error)
        context.close(promise: nil)
    }
}
