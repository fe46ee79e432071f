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
        let service = HTTPService(methods: [.GET], timeout: .seconds(5)) { path, _, response in
            if let check = onDemand[path] {
                let result = check.result(on: response.futureResult.eventLoop)
                result.whenSuccess { response.succeed(ProbeServer.response(passed: $0)) }
            } else if let check = checks[path] {
                response.succeed(ProbeServer.response(passed: check()))
            } else {
                response.succeed(HTTPService.Response(.notFound, "not found\n"))
            }
        }
        listener = try Listener(host: host, port: port, service: service, onError: onError)
        self.port = listener.port
    }

    package func stop() { listener.stop() }

    private static func response(passed: Bool) -> HTTPService.Response {
        passed ? .init(.ok, "ok\n") : .init(.serviceUnavailable, "check failed\n")
    }
}
