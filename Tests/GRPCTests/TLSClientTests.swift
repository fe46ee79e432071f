import EtcdClient
import EtcdProto
import FoundationEssentials
import GRPC
import Glibc
import Libc
import NIOCore
import NIOPosix
import PKI
import TLS
import TestKit
import Testing

/// gRPC over TLS between the Swift client and server, and with etcd and etcdctl.
@Suite(.timeLimit(.minutes(5))) struct TLSClientTests {
    /// Denies every call, naming the caller's certificate.
    private struct Denying: GRPCRouter {
        func method(_ path: String) -> GRPCMethod? { .unary(deny) }

        private func deny(_ call: UnaryCall) {
            let name: String = call.peerCertificate?.commonName ?? "anonymous"
            call.fail(GRPCStatus(.permissionDenied, "denied \(name)"))
        }
    }

    private func serve(_ settings: TLSSettings) async throws -> any Channel {
        var settings = settings
        settings.applicationProtocols = ["h2"]
        let context = try TLSContext(server: settings)
        return try await listen { channel in
            let configuration = GRPCServerConfiguration(router: Denying())
            let server = GRPCServerHandler(configuration: configuration)
            try channel.pipeline.syncOperations.addHandler(TLSHandler(server: context))
            try channel.pipeline.syncOperations.addHandler(server)
        }
    }

    private func client(
        _ port: Int,
        timeout: TimeAmount = .seconds(60),
        tls: @escaping TLSSettings.Source
    ) -> EtcdClient {
        var configuration = GRPCClientConfiguration()
        configuration.connectTimeout = timeout
        return EtcdClient(
            endpoint: "https://127.0.0.1:\(port)",
            group: MultiThreadedEventLoopGroup.singleton,
            tls: tls,
            configuration: configuration
        )
    }

    /// Closes the client after one request that must fail.
    private func failure(of client: EtcdClient) async throws -> EtcdClientError {
        let error = await #expect(throws: EtcdClientError.self) {
            try await client.status(timeout: .seconds(60))
        }
        await client.close()
        return try #require(error)
    }

    @Test func `a handler can read the client certificate's name`() async throws {
        let fixture = try TLSFixture()
        defer { fixture.directory.remove() }
        let listener = try await serve(fixture.server)
        defer { listener.close(promise: nil) }
        let settings = fixture.client
        let error = try await failure(of: client(listener.port) { settings })
        #expect(error.status.message == "denied alice")
        #expect(!error.isHandshakeFailure)
    }

    @Test(arguments: [TLSVersion.tls12, TLSVersion.tls13])
    func `a certificate that either side rejects is reported as a handshake failure`(
        version: TLSVersion
    ) async throws {
        var fixture = try TLSFixture()
        defer { fixture.directory.remove() }
        let foreign = try CertificateAuthority.create(name: "other")
        fixture.server.maximumVersion = version
        let listener = try await serve(fixture.server)
        defer { listener.close(promise: nil) }
        var refused = fixture.client
        refused.identify(as: try foreign.issue(name: "alice", usage: .client))
        var refusing = fixture.client
        refusing.trustedCAs = .text(foreign.certificate)
        for settings in [refused, refusing] {
            let error = try await failure(of: client(listener.port) { settings })
            #expect(error.isHandshakeFailure, "\(error)")
        }
    }

    @Test func `a TLS client reports a plaintext server as a handshake failure`() async throws {
        var settings = TLSSettings()
        settings.skipsVerification = true
        let server = try await TestServer.start()
        let error = try await failure(of: client(server.port) { [settings] in settings })
        #expect(error.isHandshakeFailure, "\(error)")
        await server.stop()
    }

    @Test(arguments: [ConnectionFailure.unknownCA, .wrongName, .expired, .wrongScheme])
    func `a failed TLS handshake has its cause`(cause: ConnectionFailure) async throws {
        var fixture = try TLSFixture()
        defer { fixture.directory.remove() }
        let member = try fixture.issue(
            "member",
            hosts: [cause == .wrongName ? "other.test" : "127.0.0.1"],
            validity: .seconds(cause == .expired ? -60 : 3600)
        )
        fixture.server.identify(as: member)
        var settings = fixture.client
        if cause == .unknownCA {
            settings.trustedCAs = .text(try CertificateAuthority.create(name: "other").certificate)
        }
        let listener: any Channel
        if cause == .wrongScheme {
            listener = try await listen { channel in
                let response = ByteBuffer(string: "HTTP/1.1 400 Bad Request\r\n\r\n")
                channel.eventLoop.execute { channel.writeAndFlush(response, promise: nil) }
            }
        } else {
            listener = try await serve(fixture.server)
        }
        defer { listener.close(promise: nil) }
        let error = try await failure(of: client(listener.port) { [settings] in settings })
        #expect(error.status.connection == cause, "\(error)")
    }

    @Test func `a plaintext client learns that the server may speak only TLS`() async throws {
        let fixture = try TLSFixture()
        defer { fixture.directory.remove() }
        let listener = try await serve(fixture.server)
        defer { listener.close(promise: nil) }
        let plain = EtcdClient(
            endpoint: "http://127.0.0.1:\(listener.port)",
            group: MultiThreadedEventLoopGroup.singleton
        )
        let error = try await failure(of: plain)
        #expect(error.status.connection == .closedPlaintext, "\(error)")
    }

    @Test
    func `a timeout and a missing key file are not reported as handshake failures`() async throws {
        let fixture = try TLSFixture()
        defer { fixture.directory.remove() }
        let listener = try await listen { _ in }
        defer { listener.close(promise: nil) }
        var settings = fixture.client
        let hasty = client(listener.port, timeout: .milliseconds(200)) { [settings] in settings }
        let silence = try await failure(of: hasty)
        #expect(silence.status.message.contains("timed out"))
        #expect(!silence.isHandshakeFailure)
        #expect(silence.status.connection == .timedOut)
        settings.key = .file("\(fixture.directory.path)/absent")
        let missing = try await failure(of: client(listener.port) { [settings] in settings })
        #expect(missing.status.code == .unauthenticated)
        #expect(missing.status.message.contains("absent: No such file"))
    }

    @Test(.realEtcd)
    func `etcdctl connects to the Swift gRPC server over mutual TLS`() async throws {
        let fixture = try TLSFixture()
        defer { fixture.directory.remove() }
        let listener = try await serve(fixture.server)
        defer { listener.close(promise: nil) }
        let bob = try fixture.issue("bob")
        let pair = try fixture.write("bob.pem", bob.certificate + bob.key)
        let bundle = try fixture.write("ca.pem", fixture.authority.certificate)
        let etcdctl = try #require(installed("etcdctl"))
        let arguments: [String] = [
            "--endpoints=https://127.0.0.1:\(listener.port)", "--cacert=\(bundle)",
            "--cert=\(pair)", "--key=\(pair)", "get", "a",
        ]
        let outcome = try await Program.run(etcdctl, arguments, environment: ["ETCDCTL_API": "3"])
        #expect(outcome.errors.contains("denied bob"))
    }

    @Test(.realEtcd) func `the Swift gRPC client connects to etcd over mutual TLS`() async throws {
        let fixture = try TLSFixture()
        defer { fixture.directory.remove() }
        let member = try fixture.issue("member", hosts: ["127.0.0.1"])
        let pair = try fixture.write("member.pem", member.certificate + member.key)
        let bundle = try fixture.write("ca.pem", fixture.authority.certificate)
        let ports = freePorts(2)
        let url = "https://127.0.0.1:\(ports[0])"
        let peer = "http://127.0.0.1:\(ports[1])"
        let arguments: [String] = [
            "--name=a", "--data-dir=\(fixture.directory.path)/data", "--initial-cluster=a=\(peer)",
            "--listen-client-urls=\(url)", "--advertise-client-urls=\(url)",
            "--listen-peer-urls=\(peer)", "--initial-advertise-peer-urls=\(peer)",
            "--cert-file=\(pair)", "--key-file=\(pair)", "--trusted-ca-file=\(bundle)",
        ]
        let etcd = try Program(try #require(installed("etcd")), arguments)
        defer { etcd.signal(SIGKILL) }
        var settings = fixture.client
        let known = client(ports[0]) { [settings] in settings }
        try await eventually("etcd serves") { (try? await known.status()) != nil }
        var put = PutRequest()
        put.key = Data("k".utf8)
        put.value = Data(repeating: 1, count: 500_000)
        let response = try await known.put(put, timeout: .seconds(60))
        #expect(response.header.revision == 2)
        await known.close()
        settings.certificate = nil
        settings.key = nil
        let error = try await failure(of: client(ports[0]) { [settings] in settings })
        #expect(error.isHandshakeFailure, "\(error)")
    }
}
