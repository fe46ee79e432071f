import DiskIO
import EtcdClient
import EtcdProto
import Glibc
import NIOCore
import NIOPosix
import PKI
import TLS
import TestKit
import Testing

/// A directory with certificates, in which members and curl run, so that paths can be relative.
///
/// `client-ca.crt` has issued `server` and `client`; `peer-ca.crt` has issued `peer`. Each of
/// those is a `.crt` and a `.key` file.
final class TLSTestbed {
    let clientCA: CertificateAuthority
    let peerCA: CertificateAuthority
    private let directory: ServerTests.TemporaryDirectory
    private let ports = FreePorts.find(12)
    private var processes: [ChildProcess] = []

    static let clientFlags = [
        "--cert-file=server.crt", "--key-file=server.key", "--trusted-ca-file=client-ca.crt",
    ]
    static let peerFlags = [
        "--peer-cert-file=peer.crt", "--peer-key-file=peer.key",
        "--peer-trusted-ca-file=peer-ca.crt",
    ]
    static let mutualFlags = clientFlags + peerFlags

    init() throws {
        directory = try ServerTests.TemporaryDirectory()
        clientCA = try CertificateAuthority.create(name: "client-ca")
        peerCA = try CertificateAuthority.create(name: "peer-ca")
        try write("client-ca.crt", clientCA.certificate)
        try write("peer-ca.crt", peerCA.certificate)
        try issue("server", by: clientCA)
        try issue("client", by: clientCA)
        try issue("peer", by: peerCA)
    }

    // MARK: Files

    func path(_ name: String) -> String { "\(directory.path)/\(name)" }

    func write(_ name: String, _ text: String) throws {
        try FileDisk().replace(path(name), with: Array(text.utf8))
    }

    func read(_ name: String) throws -> String {
        String(decoding: try FileDisk().read(path(name)), as: UTF8.self)
    }

    /// Issues a certificate for both usages and one day, with `name` as its common name.
    func issue(
        _ name: String,
        by authority: CertificateAuthority,
        hosts: [String] = ["127.0.0.1", "localhost"],
        at time: Int64? = nil
    ) throws {
        let issued = try authority.issue(
            name: name,
            hosts: hosts,
            usages: [.server, .client],
            validity: .seconds(86_400),
            now: time
        )
        try write("\(name).key", issued.key)
        try write("\(name).crt", issued.certificate)
    }

    // MARK: Members

    func clientURL(_ index: Int = 0, scheme: String = "https") -> String {
        "\(scheme)://127.0.0.1:\(ports[2 * index])"
    }

    func peerURL(_ index: Int = 0, scheme: String = "https") -> String {
        "\(scheme)://127.0.0.1:\(ports[2 * index + 1])"
    }

    /// A URL that no member has as its client or peer URL.
    func spareURL(_ index: Int, scheme: String) -> String {
        "\(scheme)://127.0.0.1:\(ports[8 + index])"
    }

    /// Starts member `m<index>` of the cluster with these peer URLs; later flags win.
    func start(
        member index: Int = 0,
        peers: [String]? = nil,
        program: String? = nil,
        _ extra: [String]
    ) throws -> ChildProcess {
        let urls: [String] = peers ?? [peerURL()]
        let cluster: [String] = urls.indices.map { "m\($0)=\(urls[$0])" }
        let arguments: [String] = [
            "--name=m\(index)", "--data-dir=m\(index)",
            "--listen-client-urls=\(clientURL(index))",
            "--advertise-client-urls=\(clientURL(index))",
            "--listen-peer-urls=\(urls[index])", "--initial-advertise-peer-urls=\(urls[index])",
            "--initial-cluster=\(cluster.joined(separator: ","))",
            "--heartbeat-interval=50", "--election-timeout=500",
        ]
        return try launch(arguments + extra, program: program)
    }

    func launch(
        _ arguments: [String],
        environment: [String] = [],
        program: String? = nil
    ) throws -> ChildProcess {
        let binary: String = try #require(program ?? Programs.member)
        let process = try ChildProcess(
            "/usr/bin/env",
            ["-C", directory.path, binary] + arguments,
            environment: environment,
            output: path("log\(processes.count)")
        )
        processes.append(process)
        return process
    }

    /// Kills the members that are still running.
    func stop() {
        processes = []
    }

    // MARK: Clients

    /// The settings of a client that trusts the client CA and presents the named certificate.
    func settings(presenting name: String?) -> TLSSettings {
        var settings = TLSSettings()
        settings.trustedCAs = .file(path("client-ca.crt"))
        if let name {
            settings.certificate = .file(path("\(name).crt"))
            settings.key = .file(path("\(name).key"))
        }
        return settings
    }

    /// Runs `body` on a new gRPC connection.
    func call<Value>(
        _ url: String,
        presenting name: String? = "client",
        _ body: (EtcdClient) async throws -> Value
    ) async throws -> Value {
        let tls = settings(presenting: name)
        let client = EtcdClient(
            endpoint: url,
            group: MultiThreadedEventLoopGroup.singleton,
            tls: { tls }
        )
        do {
            let value = try await body(client)
            await client.close()
            return value
        } catch {
            await client.close()
            throw error
        }
    }

    /// The error of a put; nil if it succeeds.
    func putFailure(
        _ url: String,
        key: String = "key",
        presenting name: String? = "client"
    ) async throws -> EtcdClientError? {
        do {
            _ = try await call(url, presenting: name) { try await $0.put(PutRequest(key, url)) }
            return nil
        } catch let error as EtcdClientError {
            return error
        }
    }

    /// Writes through one member and reads through another, retrying across elections.
    func expectReplication(from source: String, to target: String) async throws {
        try await eventually("\(source) takes a put") {
            try await putFailure(source, key: source) == nil
        }
        let read = try await call(target) { try await $0.range(RangeRequest(source)) }
        #expect(read.values == [source])
    }

    /// The HTTP status of a GET, or 0 without a response. Over TLS, curl offers h2 and HTTP/1.1.
    func status(
        _ url: String,
        presenting name: String? = "client",
        _ options: [String] = ["--cacert", "client-ca.crt"]
    ) async throws -> Int? {
        var arguments: [String] = ["-q", "-s", "--noproxy", "*", "-m", "10", "-o", "response"]
        arguments += ["-w", "%{http_code}", url]
        if let name { arguments += ["--cert", "\(name).crt", "--key", "\(name).key"] }
        return Int(try await run("curl", arguments + options).output)
    }

    /// Runs a tool from `PATH`; skips the test if it is missing.
    func run(_ tool: String, _ arguments: [String]) async throws -> Program.Outcome {
        let found = installed(tool)
        try require(tool, isThere: found != nil)
        return try await Program.run(found ?? tool, arguments, directory: directory.path)
    }
}

extension ChildProcess {
    /// Fails the test, with the process's log, unless it logs this text.
    func expectLine(_ text: String) async throws {
        let isLogged = try await waits(for: text, seconds: 20)
        let log = output
        try #require(isLogged, "no \"\(text)\" in:\n\(log)")
    }

    func expectReady() async throws {
        try await expectLine("ready to serve client requests")
    }

    func killAndWait() {
        signal(SIGKILL)
        _ = wait()
    }
}
