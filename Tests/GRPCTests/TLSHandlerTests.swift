import NIOCore
import NIOPosix
import PKI
import TLS
import TestKit
import Testing

@Suite(.timeLimit(.minutes(5))) struct TLSHandlerTests {
    @Test(arguments: [TLSVersion.tls12, TLSVersion.tls13])
    func `both sides of a TLS connection learn the peer's identity and the ALPN protocol`(
        version: TLSVersion
    ) async throws {
        var fixture = try TLSFixture()
        defer { fixture.directory.remove() }
        let bob = try fixture.issue("bob")
        fixture.client.identify(as: bob)
        fixture.client.maximumVersion = version
        fixture.client.applicationProtocols = ["http/1.1", "h2"]
        fixture.server.applicationProtocols = ["h2", "http/1.1"]
        fixture.server.allowedCommonNames = ["carol", "bob"]
        fixture.serverName = "a.example.test"
        let connection = try await fixture.connect()
        try await connection.exchange()
        let expected = try Certificate(pem: bob.certificate)
        let peer = try #require(connection.server.seen.peer)
        #expect(peer.commonName == "bob" && peer.serialNumber == expected.serialNumber)
        #expect(peer.notBefore == expected.notBefore && peer.notAfter == expected.notAfter)
        #expect(connection.client.seen.peer?.commonName == "member")
        #expect(connection.client.seen.negotiatedProtocol == "h2")
        #expect(String(buffer: connection.client.seen.bytes) == "ping")
        #expect(connection.server.seen.errors.isEmpty)
    }

    enum Fault: String, CaseIterable, Sendable {
        case noCertificate = "the client sent no certificate"
        case foreignClient = "the client's certificate: it is not signed by a trusted CA"
        case foreignServer = "the server's certificate: it is not signed by a trusted CA"
        case expired = "certificate has expired"
        case wrongName = "it is not valid for a.b.example.test"
        case commonNameOnly = "it is not valid for member"
        case clientUsage = "the extended key usage lacks clientAuth"
        case serverUsage = "the extended key usage lacks serverAuth"
        case revoked = "the serial number is revoked"
        case commonName = "its common name is not allowed: alice"
        case hostname = "it is valid for no allowed host"
        case address = "address 127.0.0.1 is not among its certificate's hosts: 127.0.0.2"
        case version = "unsupported protocol"
        case cipher = "no shared cipher"
    }

    private func inject(_ fault: Fault, into fixture: inout TLSFixture) throws {
        var identity: IssuedCertificate?
        switch fault {
        case .noCertificate:
            fixture.client.certificate = nil
            fixture.client.key = nil
        case .foreignClient:
            let foreign = try CertificateAuthority.create(name: "other")
            identity = try foreign.issue(name: "alice", usage: .client)
        case .foreignServer:
            let foreign = try CertificateAuthority.create(name: "other")
            fixture.client.trustedCAs = .text(foreign.certificate)
        case .expired: identity = try fixture.issue("alice", validity: .seconds(-60))
        case .wrongName: fixture.serverName = "a.b.example.test"
        case .commonNameOnly:
            let member = try fixture.issue("member")
            fixture.server.identify(as: member)
            fixture.serverName = "member"
        case .clientUsage: identity = try fixture.issue("alice", usages: [.server])
        case .serverUsage:
            let member = try fixture.issue("member", hosts: ["127.0.0.1"], usages: [.client])
            fixture.server.identify(as: member)
        case .revoked:
            let revoked = try fixture.issue("alice")
            let path = try fixture.revoke(revoked)
            fixture.server.revocationList = path
            identity = revoked
        case .commonName: fixture.server.allowedCommonNames = ["bob"]
        case .hostname: fixture.server.allowedHostnames = ["alice"]
        case .address:
            fixture.server.checksClientAddress = true
            identity = try fixture.issue("alice", hosts: ["127.0.0.2"])
        case .version:
            fixture.server.minimumVersion = .tls13
            fixture.client.maximumVersion = .tls12
        case .cipher:
            fixture.server.cipherSuites = ["TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"]
            fixture.client.cipherSuites = ["TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305"]
            fixture.client.maximumVersion = .tls12
        }
        if let identity { fixture.client.identify(as: identity) }
    }

    @Test(arguments: Fault.allCases)
    func `a refused TLS handshake reports its cause and delivers no data`(fault: Fault) async throws
    {
        var fixture = try TLSFixture()
        defer { fixture.directory.remove() }
        try inject(fault, into: &fixture)
        let connection = try await fixture.connect()
        try await connection.exchange()
        let server = connection.server.seen
        let errors: String = server.errors + connection.client.seen.errors
        #expect(errors.contains(fault.rawValue))
        #expect(server.errors.hasPrefix(TLSError.handshakePrefix))
        #expect(!server.isEstablished)
        #expect(server.bytes.readableBytes == 0)
    }

    @Test(arguments: ["", "127.0.0.1", "127.0.0.2 localhost"])
    func `a client certificate with no SAN or with the client's IP passes the address check`(
        hosts: String
    ) async throws {
        var fixture = try TLSFixture()
        defer { fixture.directory.remove() }
        let peer = try fixture.issue("peer", hosts: hosts.split(separator: " ").map { String($0) })
        fixture.client.identify(as: peer)
        fixture.server.checksClientAddress = true
        let connection = try await fixture.connect()
        try await connection.exchange()
        #expect(String(buffer: connection.client.seen.bytes) == "ping")
    }

    @Test func `an unverified certificate gives no identity`() async throws {
        var fixture = try TLSFixture()
        defer { fixture.directory.remove() }
        let own = try IssuedCertificate.selfSigned(hosts: ["127.0.0.2"], validity: .seconds(60))
        fixture.server = TLSSettings()
        fixture.server.identify(as: own)
        fixture.client.skipsVerification = true
        let connection = try await fixture.connect()
        try await connection.exchange()
        #expect(String(buffer: connection.client.seen.bytes) == "ping")
        #expect(connection.client.seen.peer == nil)
        #expect(connection.server.seen.peer == nil)
    }

    @Test(arguments: [
        ("GET / HTTP/1.1\r\n\r\n", "the client does not use TLS"), ("", "timed out after 0.2s"),
    ])
    func `a TLS server disconnects a plaintext or silent client`(request: String, cause: String)
        async throws
    {
        let fixture = try TLSFixture()
        defer { fixture.directory.remove() }
        let context = try TLSContext(server: fixture.server)
        let timeout: TimeAmount = request.isEmpty ? .milliseconds(200) : .seconds(60)
        let server = Recorder()
        let listener = try await listen { channel in
            let tls = try TLSHandler(server: context, handshakeTimeout: timeout)
            try channel.pipeline.syncOperations.addHandler(tls)
            try channel.pipeline.syncOperations.addHandler(Echo(server, isEchoing: true))
        }
        defer { listener.close(promise: nil) }
        let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .connect(host: "127.0.0.1", port: listener.port).get()
        channel.writeAndFlush(ByteBuffer(string: request), promise: nil)
        try await eventually("the server closes") { server.seen.isClosed }
        #expect(server.seen.errors.contains(cause))
    }

    @Test func `writes of any size arrive in order, also after a half-close`() async throws {
        let fixture = try TLSFixture()
        defer { fixture.directory.remove() }
        let connection = try await fixture.connect()
        try await eventually("the handshake ends") { connection.client.seen.isEstablished }
        var expected = ByteBuffer()
        var writes: [EventLoopFuture<Void>] = []
        let sizes: [Int] = [0, 1, 16_383, 16_384, 5, 16_385, 0, 32_768, 8_000_000, 7, 100_000]
        for (index, size) in sizes.enumerated() {
            let bytes = ByteBuffer(repeating: UInt8(index), count: size)
            expected.writeImmutableBuffer(bytes)
            let write: EventLoopFuture<Void> = connection.channel.write(bytes)
            writes.append(write)
        }
        connection.channel.close(mode: .output, promise: nil)
        for write in writes { try await write.get() }
        try await connection.awaitEnd()
        let isEqual = connection.client.seen.bytes == expected
        #expect(isEqual)
        #expect(connection.client.seen.errors.isEmpty)
        #expect(connection.server.seen.errors.isEmpty)
    }

    @Test
    func `unflushed writes make the channel unwritable, and fail when it is closed`() async throws {
        let fixture = try TLSFixture()
        defer { fixture.directory.remove() }
        let connection = try await fixture.connect()
        try await eventually("the handshake ends") { connection.client.seen.isEstablished }
        let bytes = ByteBuffer(repeating: 1, count: 200_000)
        let write: EventLoopFuture<Void> = connection.channel.write(bytes)
        try await eventually("the channel is full") { !connection.channel.isWritable }
        try await connection.channel.close().get()
        await #expect(throws: ChannelError.self) { try await write.get() }
    }

    @Test func `without autoRead, the handshake completes and data waits for a read`() async throws
    {
        let fixture = try TLSFixture()
        defer { fixture.directory.remove() }
        let connection = try await fixture.connect(autoRead: false)
        // The record is larger than the socket's first reads.
        try await connection.channel.writeAndFlush(ByteBuffer(repeating: 1, count: 16_384)).get()
        try await eventually("the server has it") {
            connection.server.seen.bytes.readableBytes == 16_384
        }
        #expect(connection.client.seen.bytes.readableBytes == 0)
        connection.channel.read()
        try await eventually("the record arrives") {
            connection.client.seen.bytes.readableBytes == 16_384
        }
        try await connection.channel.close().get()
    }
}
