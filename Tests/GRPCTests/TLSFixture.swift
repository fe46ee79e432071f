import FoundationEssentials
import NIOCore
import NIOPosix
import PKI
import Synchronization
import TLS
import TestKit

/// A CA, and settings with which a server and a client accept each other.
struct TLSFixture {
    let authority: CertificateAuthority
    let directory: TemporaryDirectory
    var server = TLSSettings()
    var client = TLSSettings()
    var serverName = "127.0.0.1"

    /// The caller removes `directory`.
    init() throws {
        authority = try CertificateAuthority.create(name: "test")
        directory = try TemporaryDirectory("tls")
        let member = try issue("member", hosts: ["127.0.0.1", "*.example.test"])
        let alice = try issue("alice")
        server.identify(as: member)
        server.trustedCAs = .text(authority.certificate)
        server.requiresClientCertificate = true
        client.identify(as: alice)
        client.trustedCAs = .text(authority.certificate)
    }

    func issue(
        _ name: String,
        hosts: [String] = [],
        usages: [CertificateAuthority.Usage] = [.server, .client],
        validity: Duration = .seconds(3600)
    ) throws -> IssuedCertificate {
        try authority.issue(name: name, hosts: hosts, usages: usages, validity: validity)
    }

    /// Replaces a file in the directory, and returns its path.
    @discardableResult
    func write(_ name: String, bytes: [UInt8]) throws -> String {
        let path = "\(directory.path)/\(name)"
        try Data(bytes).write(to: URL(filePath: path), options: .atomic)
        return path
    }

    @discardableResult
    func write(_ name: String, _ text: String) throws -> String {
        try write(name, bytes: Array(text.utf8))
    }

    /// Writes an unsigned revocation list in DER, and returns its path.
    @discardableResult
    func revoke(_ issued: IssuedCertificate) throws -> String {
        func element(_ tag: UInt8, _ parts: [UInt8]...) -> [UInt8] {
            let content: [UInt8] = parts.flatMap { $0 }
            return [tag, UInt8(content.count)] + content
        }
        let digits = Array(try Certificate(pem: issued.certificate).serialNumber)
        let serial: [UInt8] = stride(from: 0, to: digits.count, by: 2).compactMap { index in
            UInt8(String([digits[index], digits[index + 1]]), radix: 16)
        }
        let time = element(0x17, Array("250101000000Z".utf8))
        let algorithm = element(0x30, element(6, [0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 2]))
        let entry = element(0x30, element(2, serial), time)
        let body = element(0x30, algorithm, element(0x30), time, element(0x30, entry))
        return try write("revoked.der", bytes: element(0x30, body, algorithm, element(3, [0])))
    }

    /// Connects to a new echo server, which then accepts no other connection.
    func connect(
        to context: TLSContext? = nil,
        autoRead: Bool = true
    ) async throws -> TLSConnection {
        let serverContext = try context ?? TLSContext(server: server)
        let clientContext = try TLSContext(client: client)
        let name = serverName
        let serverSide = Recorder()
        let clientSide = Recorder()
        let listener = try await listen { channel in
            try channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
            try channel.pipeline.syncOperations.addHandler(TLSHandler(server: serverContext))
            try channel.pipeline.syncOperations.addHandler(Echo(serverSide, isEchoing: true))
        }
        defer { listener.close(promise: nil) }
        let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .channelOption(.autoRead, value: autoRead)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let tls = try TLSHandler(client: clientContext, serverName: name)
                    try channel.pipeline.syncOperations.addHandler(tls)
                    let recording = Echo(clientSide, isEchoing: false)
                    try channel.pipeline.syncOperations.addHandler(recording)
                }
            }
            .connect(host: "127.0.0.1", port: listener.port).get()
        try await eventually("the server accepts") { serverSide.seen.isAccepted }
        return TLSConnection(channel: channel, server: serverSide, client: clientSide)
    }
}

extension TLSSettings {
    mutating func identify(as issued: IssuedCertificate) {
        certificate = .text(issued.certificate)
        key = .text(issued.key)
    }
}

/// A listener on a free loopback port.
func listen(_ setUp: @escaping @Sendable (any Channel) throws -> Void) async throws -> any Channel {
    try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
        .childChannelInitializer { channel in
            channel.eventLoop.makeCompletedFuture { try setUp(channel) }
        }
        .bind(host: "127.0.0.1", port: 0).get()
}

extension Channel {
    var port: Int { localAddress?.port ?? 0 }
}

struct TLSConnection {
    /// The client's.
    let channel: any Channel
    let server: Recorder
    let client: Recorder

    /// Sends a request, and waits until the server has echoed it or refused the connection.
    func exchange() async throws {
        channel.writeAndFlush(ByteBuffer(string: "ping"), promise: nil)
        try await eventually("the client has a result") {
            client.seen.bytes.readableBytes == 4 || client.seen.isClosed
        }
        channel.close(promise: nil)
        try await awaitEnd()
    }

    func awaitEnd() async throws {
        try await eventually("both sides close") { server.seen.isClosed && client.seen.isClosed }
    }
}

/// What the application on one side of a connection has seen.
final class Recorder: Sendable {
    struct Seen: Sendable {
        var isAccepted = false
        var isEstablished = false
        var isClosed = false
        var peer: PeerCertificate?
        var negotiatedProtocol: String?
        var bytes = ByteBuffer()
        var errors = ""
    }

    private let state = Mutex(Seen())

    var seen: Seen { state.withLock { $0 } }

    func note(_ change: @Sendable (inout Seen) -> Void) { state.withLock { change(&$0) } }
}

/// Records events. When echoing, it closes once the input has ended and its replies are sent.
final class Echo: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let recorder: Recorder
    private let isEchoing: Bool

    init(_ recorder: Recorder, isEchoing: Bool) {
        self.recorder = recorder
        self.isEchoing = isEchoing
        recorder.note { $0.isAccepted = true }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let bytes = unwrapInboundIn(data)
        recorder.note { _ = $0.bytes.writeImmutableBuffer(bytes) }
        if isEchoing { context.writeAndFlush(wrapOutboundOut(bytes), promise: nil) }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is TLSHandshakeCompleted {
            let peer = context.channel.tlsPeerCertificate
            let tls = try? context.pipeline.syncOperations.handler(type: TLSHandler.self)
            let name: String? = tls?.negotiatedProtocol
            recorder.note { seen in
                seen.isEstablished = true
                seen.peer = peer
                seen.negotiatedProtocol = name
            }
        } else if (event as? ChannelEvent) == ChannelEvent.inputClosed {
            let channel = context.channel
            context.writeAndFlush(wrapOutboundOut(ByteBuffer())).whenComplete { _ in
                channel.close(promise: nil)
            }
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        recorder.note { $0.errors += "\(error)" }
    }

    func channelInactive(context: ChannelHandlerContext) {
        recorder.note { $0.isClosed = true }
    }
}
