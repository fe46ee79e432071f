import ClusterModel
package import Controller
import HTTPServer
package import Logging
import NIOCore
import NIOHTTP1
import Prometheus
import Synchronization

package struct MetricsAddress: Hashable, Sendable, CustomStringConvertible {
    package let host: String
    package let port: Int

    /// Parses `HOST:PORT`, with an IPv6 address in brackets. An empty host means all IPv4
    /// addresses. Nil for any other text.
    package init?(_ text: String) {
        guard let colon = text.lastIndex(of: ":"),
            let port = UInt16(text[text.index(after: colon)...]), port > 0
        else { return nil }
        var host = text[..<colon]
        if host.hasPrefix("["), host.hasSuffix("]") {
            host = host.dropFirst().dropLast()
        } else if host.contains(":") {
            return nil
        }
        self.host = host.isEmpty ? "0.0.0.0" : String(host)
        self.port = Int(port)
    }

    package var description: String { hostPort(host, port) }
}

/// Serves `GET /metrics`, and optionally the status page. A client can neither change anything nor
/// exhaust resources that members need.
package struct MetricsServer: Sendable {
    private let address: MetricsAddress
    private let logger: Logger
    private let board: StatusPageState?
    private let read: @Sendable () throws(OperatorError) -> String
    private let reader = SharedMetricsReader()

    private static let maxConnections = 8
    /// A request is still worked on after its client has left, so these have the same limit.
    private static let openRequests = Mutex(0)
    /// Connections are closed after this time, which is enough for a few requests.
    private static let lifetime = TimeAmount.seconds(10)

    /// The compiler does not count a thrown type as a use of a `package import`.
    package typealias Failure = OperatorError

    /// - Parameters:
    ///   - board: Nil if the status page is off.
    ///   - read: Returns the metrics. It may block.
    package init(
        address: MetricsAddress,
        logger: Logger,
        board: StatusPageState?,
        read: @escaping @Sendable () throws(Failure) -> String
    ) {
        self.address = address
        self.logger = logger
        self.board = board
        self.read = read
    }

    /// Serves until the task is cancelled. If the port is in use, it keeps retrying instead of
    /// stopping the operator.
    package func run() async {
        var lastError = ""
        while !Task.isCancelled {
            do {
                try await serve()
            } catch {
                let why = "\(error)"
                let metadata: Logger.Metadata = ["address": "\(address)", "error": "\(why)"]
                if why != lastError { logger.error("cannot serve metrics", metadata: metadata) }
                lastError = why
            }
            try? await Task.sleep(for: .seconds(10))
        }
    }

    private func serve() async throws {
        var service = HTTPService(methods: [.GET, .HEAD], timeout: Self.lifetime) { uri, _, reply in
            reply.completeWithTask { await response(to: uri) }
        }
        service.connectionLimit = Self.maxConnections
        service.dropsOldestClient = false
        service.connectionLifetime = Self.lifetime
        let listener = try Listener(host: address.host, port: address.port, service: service)
        try await listener.waitUntilClosed()
    }

    private func response(to uri: String) async -> HTTPService.Response {
        func plain(_ status: HTTPResponseStatus, _ text: String) -> HTTPService.Response {
            HTTPService.Response(status, text, headers: ["Content-Type": Exposition.contentType])
        }
        let count = Self.openRequests.withLock { count in
            count += 1
            return count
        }
        defer { Self.openRequests.withLock { $0 -= 1 } }
        guard count <= Self.maxConnections else {
            return plain(.serviceUnavailable, "too many requests are in progress; try again\n")
        }
        let path = String(uri.prefix(while: { $0 != "?" }))
        let paths: [String] = board == nil ? ["/metrics"] : ["/metrics", StatusPageState.path]
        guard paths.contains(path) else {
            return plain(.notFound, "not found; use \(paths.joined(separator: " or "))\n")
        }
        if let board, path == StatusPageState.path {
            return board.response(to: String(uri.dropFirst(path.count + 1)))
        }
        guard let answer = await reader.answer(within: .seconds(5), read) else {
            return plain(
                .serviceUnavailable,
                "timed out reading the cluster state; check for a hung disk\n"
            )
        }
        switch answer {
        case .success(let text): return plain(.ok, text)
        case .failure(let error): return plain(.internalServerError, "\(error)\n")
        }
    }
}

/// Reads the metrics on a dedicated thread, so that a hung disk blocks nothing else.
private final class SharedMetricsReader: Sendable {
    typealias Answer = Result<String, OperatorError>

    private final class PendingMetricsRead: Sendable {
        let answer = Mutex<Answer?>(nil)
        let end = Latch()
    }

    private let inProgress = Mutex<PendingMetricsRead?>(nil)

    /// Returns the result of `read`, which concurrent callers share. Nil after `limit`.
    func answer(
        within limit: Duration,
        _ read: @escaping @Sendable () throws(OperatorError) -> String
    ) async -> Answer? {
        let pending = inProgress.withLock { inProgress in
            if let inProgress { return inProgress }
            let pending = PendingMetricsRead()
            inProgress = pending
            _ = Task { [self] in
                await BlockingTaskExecutor.run {
                    let answer = Answer { () throws(OperatorError) in try read() }
                    pending.answer.withLock { $0 = answer }
                    self.inProgress.withLock { $0 = nil }
                    pending.end.open()
                }
            }
            return pending
        }
        return await pending.end.wait(atMost: limit) ? pending.answer.withLock(\.self) : nil
    }
}
