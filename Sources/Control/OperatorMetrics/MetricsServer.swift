package import Controller
package import Logging
import NIOCore
import NIOHTTP1
package import NIOPosix
import Planning
import Prometheus
import Synchronization

/// Where an operator tells of its clusters over HTTP.
package struct MetricsAddress: Hashable, Sendable, CustomStringConvertible {
    package let host: String
    package let port: Int

    /// - Parameter text: `HOST:PORT`, an address of IPv6 in brackets; without a host every
    ///   address of IPv4. Nil for anything else.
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
    struct Response {
        let status: HTTPResponseStatus
        let body: String
        var headers: HTTPHeaders = ["Content-Type": Exposition.contentType]

        init(_ status: HTTPResponseStatus, _ body: String) {
            self.status = status
            self.body = body
        }
    }

    private let address: MetricsAddress
    private let group: MultiThreadedEventLoopGroup
    private let logger: Logger
    private let board: StatusBoard?
    private let read: @Sendable () throws(OperatorError) -> String
    private let looks = Looks()

    private static let mostConnections = 8
    /// How many there are now.
    private static let connected = Mutex(0)
    /// One connection is good for a question or a few.
    private static let lifetime = TimeAmount.seconds(10)

    private typealias Connection = NIOAsyncChannel<HTTPServerRequestPart, HTTPServerResponsePart>

    package typealias Failure = OperatorError

    /// - Parameters:
    ///   - board: Nil if the status page is off.
    ///   - read: Returns the metrics. It may block.
    package init(
        address: MetricsAddress,
        group: MultiThreadedEventLoopGroup,
        logger: Logger,
        board: StatusBoard?,
        read: @escaping @Sendable () throws(Failure) -> String
    ) {
        self.address = address
        self.group = group
        self.logger = logger
        self.board = board
        self.read = read
    }

    /// Serves until the task is cancelled. A port that somebody else has keeps no members from
    /// being looked after: it is tried again.
    package func run() async {
        var told = ""
        while !Task.isCancelled {
            do {
                try await serve()
            } catch is CancellationError {
                return
            } catch {
                let why = "\(error)"
                let metadata: Logger.Metadata = ["address": "\(address)", "error": "\(why)"]
                if why != told { logger.error("cannot serve metrics", metadata: metadata) }
                told = why
            }
            try? await Task.sleep(for: .seconds(10))
        }
    }

    private func serve() async throws {
        let server = try await ServerBootstrap(group: group)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .bind(host: address.host, port: address.port) { channel in
                _ = channel.eventLoop.scheduleTask(in: MetricsServer.lifetime) {
                    channel.close(promise: nil)
                }
                return channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.configureHTTPServerPipeline()
                    return try Connection(accepted: channel)
                }
            }
        try await server.executeThenClose { connections in
            await withDiscardingTaskGroup { tasks in
                do {
                    for try await connection in connections {
                        tasks.addTask { await answer(connection) }
                    }
                } catch {
                    // The socket has failed, or the operator ends; the caller tries it again.
                }
            }
        }
    }

    private func answer(_ connection: Connection) async {
        let count = MetricsServer.connected.withLock { count in
            count += 1
            return count
        }
        defer { MetricsServer.connected.withLock { $0 -= 1 } }
        // Whoever has gone is told nothing.
        try? await connection.executeThenClose { inbound, outbound in
            guard count <= MetricsServer.mostConnections else { return }
            var request: HTTPRequestHead?
            for try await part in inbound {
                if case .head(let head) = part { request = head }
                guard case .end = part, let request else { continue }
                let response = await answer(to: request)
                let text = response.body
                var headers = response.headers
                headers.add(name: "Content-Length", value: "\(text.utf8.count)")
                let head = HTTPResponseHead(
                    version: request.version,
                    status: response.status,
                    headers: headers
                )
                try await outbound.write(.head(head))
                if request.method != .HEAD {
                    try await outbound.write(.body(.byteBuffer(ByteBuffer(string: text))))
                }
                // Returns when all of it is on its way: closing drops the rest.
                try await connection.channel.writeAndFlush(HTTPServerResponsePart.end(nil))
                guard request.isKeepAlive, !headers.contains(name: "connection") else { return }
            }
        }
    }

    private func answer(to request: HTTPRequestHead) async -> Response {
        let path = String(request.uri.prefix(while: { $0 != "?" }))
        let paths: [String] = board == nil ? ["/metrics"] : ["/metrics", StatusBoard.path]
        guard paths.contains(path) else {
            return Response(.notFound, "not found; use \(paths.joined(separator: " or "))\n")
        }
        guard [.GET, .HEAD].contains(request.method) else {
            return Response(.methodNotAllowed, "method not allowed; use GET or HEAD\n")
        }
        if let board, path == StatusBoard.path {
            return board.response(to: String(request.uri.dropFirst(path.count + 1)))
        }
        guard let answer = await looks.answer(within: .seconds(5), read) else {
            return Response(
                .serviceUnavailable,
                "timed out reading the cluster state; check for a hung disk\n"
            )
        }
        switch answer {
        case .success(let text): return Response(.ok, text)
        case .failure(let error): return Response(.internalServerError, "\(error)\n")
        }
    }
}

/// Looks at the files of all clusters, each time on a thread of its own. Where a disk hangs it
/// waits, and nobody else does.
private final class Looks: Sendable {
    typealias Answer = Result<String, OperatorError>

    private final class Look: Sendable {
        let answer = Mutex<Answer?>(nil)
        let end = Latch()
    }

    /// The one that has not ended yet.
    private let underWay = Mutex<Look?>(nil)

    /// What a look gives; whoever asks meanwhile gets the same. Nil when that takes too long.
    func answer(
        within limit: Duration,
        _ read: @escaping @Sendable () throws(OperatorError) -> String
    ) async -> Answer? {
        let look = underWay.withLock { underWay in
            if let underWay { return underWay }
            let look = Look()
            underWay = look
            _ = Task { [self] in
                await OwnThread.run {
                    let answer = Answer { () throws(OperatorError) in try read() }
                    look.answer.withLock { $0 = answer }
                    self.underWay.withLock { $0 = nil }
                    look.end.open()
                }
            }
            return look
        }
        return await look.end.wait(atMost: limit) ? look.answer.withLock(\.self) : nil
    }
}
