import NIOCore
import NIOHTTP1
import TLS

/// Serves HTTP POST requests over TLS 1.3 to clients with a clientAuth certificate from one CA.
///
/// The server runs from `init` until `stop`.
package final class MutualTLSServer: Sendable {
    /// Runs concurrently for different connections, and to completion even if the client leaves.
    package typealias Handler =
        @Sendable (_ path: String, _ body: [UInt8]) async -> (status: Int, body: [UInt8])

    package static let bodyLimit = 16 << 20

    /// The port that the server listens on, which the system chooses if `init` was given 0.
    package let port: Int
    private let listener: Listener

    /// `host` is a numeric address; nil listens on every IPv4 and IPv6 address. `authority`,
    /// `certificate` and `key` are PEM. `onError` reports failed handshakes.
    package init(
        host: String? = nil,
        port: Int,
        authority: String,
        certificate: String,
        key: String,
        onError: @escaping @Sendable (String) -> Void = { _ in },
        handler: @escaping Handler
    ) throws(ListenError) {
        var settings = TLSSettings()
        settings.certificate = .text(certificate)
        settings.key = .text(key)
        settings.trustedCAs = .text(authority)
        settings.requiresClientCertificate = true
        settings.minimumVersion = .tls13
        let tls: TLSContext
        do throws(TLSError) {
            tls = try TLSContext(server: settings)
        } catch {
            throw ListenError(description: "cannot load the server's certificates: \(error)")
        }
        // Longer than the 118 s for which libcurl reuses an idle connection.
        let service = HTTPService(
            methods: [.POST],
            bodyLimit: Self.bodyLimit,
            timeout: .seconds(150)
        ) { path, body, response in
            response.completeWithTask {
                let (status, bytes) = await handler(path, body)
                return HTTPService.Response(status: .init(statusCode: status), body: bytes)
            }
        }
        listener = try Listener(
            host: host,
            port: port,
            tls: tls,
            service: service,
            onError: onError
        )
        self.port = listener.port
    }

    /// Stops listening and closes all connections, without waiting for running handlers.
    package func stop() { listener.stop() }
}
