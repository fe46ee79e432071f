import Dispatch
import Synchronization

/// Serves HTTP POST requests over TLS 1.3 to clients with a clientAuth certificate from one CA.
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
    /// `certificate` and `key` are PEM. `onError` reports failed handshakes and accepts.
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
            while serveRequest(connection, handler) {}
        }
    }

    /// Stops listening and closes all connections, without waiting for running handlers.
    package func stop() { listener.stop() }
}

/// Returns whether the connection can serve another request.
private func serveRequest(_ connection: Connection, _ handler: @escaping MutualTLSServer.Handler)
    -> Bool
{
    // Longer than the 118 s for which libcurl reuses an idle connection.
    connection.setDeadline(seconds: 150)
    guard let head = connection.readHead() else { return false }
    connection.setDeadline(seconds: 60)
    guard let body = readBody(of: head, from: connection) else { return false }

    let path = head.path
    let pending = PendingResponse()
    _ = Task {
        let response = await handler(path, body)
        pending.response.withLock { $0 = response }
        pending.isReady.signal()
    }
    pending.isReady.wait()
    let response = pending.response.withLock { $0 }

    connection.setDeadline(seconds: 60)
    let isSent = connection.respond(response.status, response.body, keepAlive: head.keepsAlive)
    return isSent && head.keepsAlive
}

/// Nil if the request was refused or the connection failed.
private func readBody(of head: RequestHead, from connection: Connection) -> [UInt8]? {
    guard head.method == "POST" else {
        connection.refuse(405, "use POST")
        return nil
    }
    let length: String = head.headers["content-length"] ?? "0"
    guard head.headers["transfer-encoding"] == nil, let count = Int(length), count >= 0 else {
        connection.refuse(411, "the request needs a valid Content-Length")
        return nil
    }
    guard count <= MutualTLSServer.bodyLimit else {
        connection.refuse(413, "the request body exceeds \(MutualTLSServer.bodyLimit) bytes")
        return nil
    }
    // libcurl waits a second for this before it sends a large body.
    if head.headers["expect"] == "100-continue" {
        guard connection.send(Array("HTTP/1.1 100 Continue\r\n\r\n".utf8)) else { return nil }
    }
    return connection.readBody(count: count)
}

/// Passes a handler's result from its task to the connection's thread.
private final class PendingResponse: Sendable {
    let response = Mutex<(status: Int, body: [UInt8])>((status: 500, body: []))
    let isReady = DispatchSemaphore(value: 0)
}
