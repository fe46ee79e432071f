import HTTPClient
import HTTPServer
import NIOCore
import NIOPosix
import PKI
import Synchronization
import Testing

@Suite struct MutualTLSTests {
    @Test func `the mutual TLS server repeatedly serves a client with a valid certificate`()
        async throws
    {
        let echo = try TLSEchoServer()
        defer { echo.server.stop() }
        let client = echo.client(try echo.authority.issue(name: "operator", usage: .client))
        for count in [0, 5, MutualTLSServer.bodyLimit, 5] {
            let body = [UInt8](repeating: 7, count: count)
            let request = HTTPRequest(.post, echo.url(), body: HTTPBody(body))
            let response = try await client.send(request)
            let isEchoed = response.body == body
            #expect(response.status == 201)
            #expect(isEchoed)
        }
        #expect(echo.paths.all == ["/echo", "/echo", "/echo", "/echo"])
    }

    @Test func `a missing, foreign, server-only or expired certificate is refused`() async throws {
        let echo = try TLSEchoServer()
        defer { echo.server.stop() }
        let foreign = try CertificateAuthority.create(name: "test")
        let identities: [IssuedCertificate?] = [
            nil,
            try foreign.issue(name: "operator", usage: .client),
            try echo.authority.issue(name: "agent", usage: .server),
            try echo.authority.issue(name: "operator", usage: .client, validity: .seconds(-60)),
        ]
        for identity in identities {
            let kind = await failure(echo.client(identity), echo.url())
            #expect(kind != nil)
        }
        #expect(echo.paths.all.isEmpty)
    }

    @Test func `a wrong server name and plaintext are refused`() async throws {
        let echo = try TLSEchoServer()
        defer { echo.server.stop() }
        let client = echo.client(try echo.authority.issue(name: "operator", usage: .client))
        let wrongName = await failure(client, echo.url(host: "a-0.b-peers.test.svc"))
        #expect(wrongName == HTTPError.Kind.untrusted)
        let plaintext = await failure(client, "http://127.0.0.1:\(echo.server.port)/echo")
        #expect(plaintext != nil)
        #expect(echo.paths.all.isEmpty)
    }

    @Test
    func `a wrong HTTP method or an oversized body does not reach the handler`() async throws {
        let echo = try TLSEchoServer()
        defer { echo.server.stop() }
        let client = echo.client(try echo.authority.issue(name: "operator", usage: .client))
        let wrongMethod = try await client.send(HTTPRequest(.get, echo.url()))
        #expect(wrongMethod.status == 405)
        var request = HTTPRequest(.post, echo.url())
        request.headers.append((name: "Content-Length", value: "\(MutualTLSServer.bodyLimit + 1)"))
        let oversized = try await client.send(request)
        #expect(oversized.status == 413)
        #expect(echo.paths.all.isEmpty)
    }

    @Test
    func `a CA loads only with its own key and issues certificates only for DNS names`() throws {
        let first = try CertificateAuthority.create(name: String(repeating: "a", count: 100))
        let second = try CertificateAuthority.create(name: "second")
        let loaded = try CertificateAuthority(certificate: first.certificate, key: first.key)
        let leaf = try loaded.issue(name: "leaf", usage: .client)
        #expect(throws: PKIError.self) {
            _ = try CertificateAuthority(certificate: first.certificate, key: second.key)
        }
        #expect(throws: PKIError.self) {
            _ = try CertificateAuthority(certificate: leaf.certificate, key: leaf.key)
        }
        #expect(throws: PKIError.self) {
            _ = try loaded.issue(name: "leaf", dnsNames: ["a,DNS:b"], usage: .server)
        }
    }

    @Test func `a probe's HTTP status reflects the result of its check`() async throws {
        let checks: [String: @Sendable () -> Bool] = ["/livez": { true }, "/readyz": { false }]
        let server = try ProbeServer(host: "127.0.0.1", port: 0, checks: checks)
        defer { server.stop() }
        var configuration = HTTPConnection.Configuration()
        configuration.usesProxy = false
        let client = HTTPPool(configuration)
        for (path, status) in [("/livez", 200), ("/readyz", 503), ("/other", 404)] {
            let url = "http://127.0.0.1:\(server.port)\(path)"
            let response = try await client.send(HTTPRequest(.get, url))
            #expect(response.status == status)
        }
        #expect(throws: ListenError.self) {
            _ = try ProbeServer(host: "127.0.0.1", port: server.port, checks: [:])
        }
    }

    @Test func `idle connections to the agent do not lock out the operator`() async throws {
        let echo = try TLSEchoServer()
        defer { echo.server.stop() }
        let bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
        var idle: [any Channel] = []
        for _ in 0..<70 {
            idle.append(
                try await bootstrap.connect(host: "127.0.0.1", port: echo.server.port).get()
            )
        }
        let client = echo.client(try echo.authority.issue(name: "operator", usage: .client))
        #expect(try await client.send(HTTPRequest(.post, echo.url())).status == 201)
        for channel in idle { channel.close(promise: nil) }
    }

    /// Nil if the POST got any response.
    private func failure(_ client: HTTPPool, _ url: String) async -> HTTPError.Kind? {
        do {
            _ = try await client.send(HTTPRequest(.post, url))
            return nil
        } catch {
            return error.kind
        }
    }
}

private final class HandledPaths: Sendable {
    private let paths = Mutex<[String]>([])

    var all: [String] { paths.withLock { $0 } }

    func append(_ path: String) { paths.withLock { $0.append(path) } }
}

/// A loopback server that responds with the request's body.
private struct TLSEchoServer {
    let authority: CertificateAuthority
    let paths: HandledPaths
    let server: MutualTLSServer

    init() throws {
        let authority = try CertificateAuthority.create(name: "test")
        let names = ["*.a-peers.test.svc"]
        let identity = try authority.issue(name: "agent", dnsNames: names, usage: .server)
        let paths = HandledPaths()
        self.authority = authority
        self.paths = paths
        server = try MutualTLSServer(
            host: "127.0.0.1",
            port: 0,
            authority: authority.certificate,
            certificate: identity.certificate,
            key: identity.key,
            handler: { path, body in
                paths.append(path)
                return (status: 201, body: body)
            }
        )
    }

    func url(host: String = "a-0.a-peers.test.svc") -> String {
        "https://\(host):\(server.port)/echo"
    }

    /// Connects to loopback whatever the URL's host is.
    func client(_ identity: IssuedCertificate?) -> HTTPPool {
        var configuration = HTTPConnection.Configuration()
        configuration.usesProxy = false
        configuration.connectTo = "127.0.0.1"
        configuration.trustedCertificatesPEM = authority.certificate
        configuration.clientIdentity = identity.map {
            HTTPConnection.ClientIdentity(certificate: $0.certificate, key: $0.key)
        }
        return HTTPPool(configuration)
    }
}
