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

    /// `host` is a numeric address; nil listens on every IPv4 and IPv6 address. Both kinds of
    /// check are keyed by path, such as `/readyz`; those in `checks` must not block. `onDemand`
    /// takes precedence. `onError` reports refused clients.
    package init(
        host: String? = nil,
        port: Int,
        onError: @escaping @Sendable (String) -> Void = { _ in },
        checks: [String: @Sendable () -> Bool],
        onDemand: [String: OnDemandCheck] = [:]
    ) throws(ListenError) {
        let service = Service(method: .GET, bodyLimit: 0, timeout: .seconds(5)) {
            path,
            _,
            response in
            if let check = onDemand[path] {
                let result = check.result(on: response.futureResult.eventLoop)
                result.whenSuccess { response.succeed(ProbeServer.response(passed: $0)) }
            } else if let check = checks[path] {
                response.succeed(ProbeServer.response(passed: check()))
            } else {
                response.succeed((404, Array("not found\n".utf8)))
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

    private static func response(passed: Bool) -> Service.Response {
        passed ? (200, Array("ok\n".utf8)) : (503, Array("check failed\n".utf8))
    }
}
