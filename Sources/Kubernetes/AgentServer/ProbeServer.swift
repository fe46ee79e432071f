import NIOCore
import NIOHTTP1

/// Serves the kubelet's probes in plaintext: GET returns 200 if the path's check passes, else 503.
///
/// The server runs on a thread of its own from `init` until `stop`, so it responds even while
/// Swift's cooperative threads are busy.
package final class ProbeServer: Sendable {
    /// The port that the server listens on, which the system chooses if `init` was given 0.
    package let port: Int
    private let listener: Listener

    /// `host` is a numeric address; nil listens on every IPv4 and IPv6 address. `checks` is keyed
    /// by path, such as `/readyz`; a check must not block. `onError` reports refused clients.
    package init(
        host: String? = nil,
        port: Int,
        onError: @escaping @Sendable (String) -> Void = { _ in },
        checks: [String: @Sendable () -> Bool]
    ) throws(ListenError) {
        let service = Service(method: .GET, bodyLimit: 0, timeout: .seconds(5)) {
            path,
            _,
            response in
            switch checks[path]?() {
            case nil: response.succeed((404, Array("not found\n".utf8)))
            case false?: response.succeed((503, Array("check failed\n".utf8)))
            case true?: response.succeed((200, Array("ok\n".utf8)))
            }
        }
        listener = try Listener(
            host: host,
            port: port,
            tls: nil,
            service: service,
            onError: onError
        )
        self.port = listener.port
    }

    package func stop() { listener.stop() }
}
