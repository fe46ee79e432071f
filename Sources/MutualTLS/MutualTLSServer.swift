private import Dispatch

/// Serves HTTP/1.1 POST requests over TLS 1.3, to clients with a clientAuth certificate from one CA.
///
/// The server runs on its own threads from `init` until `stop`.
package final class MutualTLSServer: Sendable {
    /// Runs concurrently for different connections, and to completion even if the client leaves.
    package typealias Handler =
        @Sendable (_ path: String, _ body: [UInt8]) async -> (status: Int, body: [UInt8])

    package static let bodyLimit = 16 << 20

    /// The port that the server listens on, which the system chooses if `init` was given 0.
    package let port: Int
    private let listener: Listener

    /// `host` is a numeric address; nil listens on every IPv4 and IPv6 address. `authority`,
    /// `certificate` and `key` are PEM. `onError` is told of failed handshakes and accepts.
    package init(
        host: String? = nil,
        port: Int,
        authority: String,
        certificate: String,
        key: String,
        onError: @escaping @Sendable (String) -> Void = { _ in },
        handler: @escaping Handler
    ) throws(ListenError) {
        let context = try TLSContext(authority: authority, certificate: certificate, key: key)
        let listener = try Listener(host: host, port: port)
        self.listener = listener
        self.port = listener.port
        listener.start(context: context, onError: onError) { connection in
            serve(connection, handler)
        }
    }

    /// Stops listening and closes all connections, without waiting for running handlers.
    package func stop() { listener.stop() }
}
