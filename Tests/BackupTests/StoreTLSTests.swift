import Backup
import ClusterAPI
import DiskIO
import NIOCore
import NIOPosix
import PKI
import TLS
import TestKit
import Testing

/// Each way in which TLS to a backup store can fail has its own advice.
@Suite(.timeLimit(.minutes(2))) struct StoreTLSTests {
    enum Fault: String, CaseIterable, Sendable {
        case unknownCA = "set spec.backup.store.s3.caFile to the server's CA certificates"
        case wrongName = "or give it a new certificate"
        case expired = "renew the server's certificate, or correct this clock"
        case plaintextClient = "if the server speaks TLS, use https://"
    }

    /// The error of a listing.
    private func failure(at endpoint: String, caFile: String? = nil) -> String {
        var bucket = S3Store.Configuration(bucket: "backups", region: "x", endpoint: endpoint)
        bucket.trustedCertificates = caFile
        let keys = ["AWS_ACCESS_KEY_ID": "k", "AWS_SECRET_ACCESS_KEY": "s"]
        let credentials = S3Credentials(file: nil, variable: { keys[$0] }, now: { noon })
        let store = S3Store(bucket, credentials, pause: { _ in })
        return #expect(throws: StoreError.self) { try store.list("a") }?.description ?? ""
    }

    @Test(arguments: Fault.allCases)
    func `a failed connection to a TLS store ends with the advice for its cause`(fault: Fault)
        async throws
    {
        let directory = try TemporaryDirectory("store-tls")
        defer { directory.remove() }
        let authority = try CertificateAuthority.create(name: "store")
        let trusted = try fault == .unknownCA ? .create(name: "other") : authority
        let caFile = "\(directory.path)/ca.crt"
        try FileDisk().replace(caFile, with: Array(trusted.certificate.utf8))
        let leaf = try authority.issue(
            name: "storage",
            hosts: [fault == .wrongName ? "storage.test" : "127.0.0.1"],
            usages: [.server],
            validity: .seconds(fault == .expired ? -60 : 3600)
        )
        var settings = TLSSettings()
        (settings.certificate, settings.key) = (.text(leaf.certificate), .text(leaf.key))
        let context = try TLSContext(server: settings)
        let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(TLSHandler(server: context))
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        defer { listener.close(promise: nil) }
        let port = try #require(listener.localAddress?.port)
        let scheme = fault == .plaintextClient ? "http" : "https"
        let message = failure(at: "\(scheme)://127.0.0.1:\(port)", caFile: caFile)
        #expect(message.hasSuffix(fault.rawValue), "\(message)")
    }

    @Test func `a store that responds in the other protocol is reported with the scheme to use`()
        async throws
    {
        let body = Array("Client sent an HTTP request to an HTTPS server.\n".utf8)
        let server = try await ScriptedServer { _ in .init(status: 400, body: body) }
        #expect(failure(at: server.address).hasSuffix("use https://"))
        // The server's HTTP parser rejects a TLS handshake in plaintext.
        let secure = server.address.replacing("http:", with: "https:")
        #expect(failure(at: secure).hasSuffix("use http://"))
        await server.close()
    }
}
