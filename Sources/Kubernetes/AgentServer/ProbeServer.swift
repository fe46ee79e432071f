/// Serves the kubelet's probes in plaintext: GET returns 200 if the path's check passes, else 503.
///
/// The server runs on its own threads from `init` until `stop`, so it responds even while Swift's
/// cooperative threads are busy.
package final class ProbeServer: Sendable {
    /// The port that the server listens on, which the system chooses if `init` was given 0.
    package let port: Int
    private let listener: Listener

    /// `host` is a numeric address; nil listens on every IPv4 and IPv6 address. `checks` is keyed
    /// by path, such as `/readyz`; a check must not block. `onError` reports failed accepts.
    package init(
        host: String? = nil,
        port: Int,
        onError: @escaping @Sendable (String) -> Void = { _ in },
        checks: [String: @Sendable () -> Bool]
    ) throws(ListenError) {
        let listener = try Listener(host: host, port: port)
        self.listener = listener
        self.port = listener.port
        listener.start(context: nil, onError: onError) { connection in
            connection.setDeadline(seconds: 5)
            guard let head = connection.readHead() else { return }
            guard head.method == "GET" else { return connection.refuse(405, "use GET") }
            guard let check = checks[head.path] else { return connection.refuse(404, "not found") }
            guard check() else { return connection.refuse(503, "check failed") }
            _ = connection.respond(200, Array("ok\n".utf8), keepAlive: false)
        }
    }

    package func stop() { listener.stop() }
}
