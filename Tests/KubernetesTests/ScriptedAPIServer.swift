import FoundationEssentials
import KubernetesAPI
import KubernetesRuntime
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
import TestKit

/// A loopback server that sends its responses in order, and then no longer responds.
final class ScriptedAPIServer: Sendable {
    struct Request: Sendable {
        /// The method and the URI.
        let line: String
        let authorization: String?
        let contentType: String?
        let body: String
    }

    struct Response: Sendable {
        let status: Int
        let body: String
        var retryAfter: Int?

        static func tooManyRequests(retryAfter: Int) -> Response {
            Response(status: 429, body: "too many requests", retryAfter: retryAfter)
        }

        static func ok(_ object: Object) -> Response { Response(status: 200, body: object.json) }

        static func failure(_ status: Int, _ reason: String) -> Response {
            let body: Object = ["reason": .string(reason), "message": "refused"]
            return Response(status: status, body: body.json)
        }
    }

    private let responses: [Response]
    private let received = Mutex<[Request]>([])
    private let directory: TemporaryDirectory

    private init(_ responses: [Response]) throws {
        self.responses = responses
        directory = try TemporaryDirectory("api")
    }

    /// Runs `body` with a server and a client configuration whose token is `first`.
    static func run(
        _ responses: [Response],
        _ body: (ScriptedAPIServer, KubernetesClient.Configuration) async throws -> Void
    ) async throws {
        let server = try ScriptedAPIServer(responses)
        defer { server.directory.remove() }
        try server.setToken("first")
        let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.configureHTTPServerPipeline()
                    try channel.pipeline.syncOperations.addHandler(Handler(server))
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        defer { channel.close(promise: nil) }
        var configuration = KubernetesClient.Configuration(
            url: "http://127.0.0.1:\(channel.localAddress?.port ?? 0)",
            tokenFile: server.tokenFile
        )
        configuration.retryDelay = .milliseconds(1)
        try await body(server, configuration)
    }

    var requests: [Request] { received.withLock { $0 } }

    func setToken(_ token: String) throws {
        try Data("\(token)\n".utf8).write(to: URL(filePath: tokenFile))
    }

    private var tokenFile: String { "\(directory.path)/token" }

    private func respond(to request: Request) -> Response? {
        let index: Int = received.withLock { requests in
            requests.append(request)
            return requests.count - 1
        }
        return index < responses.count ? responses[index] : nil
    }

    private final class Handler: ChannelInboundHandler {
        typealias InboundIn = HTTPServerRequestPart
        typealias OutboundOut = HTTPServerResponsePart

        private let server: ScriptedAPIServer
        private var head: HTTPRequestHead?
        private var body: [UInt8] = []

        init(_ server: ScriptedAPIServer) { self.server = server }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            switch unwrapInboundIn(data) {
            case .head(let head): (self.head, body) = (head, [])
            case .body(let piece): body += piece.readableBytesView
            case .end:
                guard let head else { return }
                let request = Request(
                    line: "\(head.method.rawValue) \(head.uri)",
                    authorization: head.headers.first(name: "Authorization"),
                    contentType: head.headers.first(name: "Content-Type"),
                    body: String(decoding: body, as: UTF8.self)
                )
                guard let response = server.respond(to: request) else { return }
                let status = HTTPResponseStatus(statusCode: response.status)
                var start = HTTPResponseHead(version: head.version, status: status)
                if let seconds = response.retryAfter {
                    start.headers.add(name: "Retry-After", value: "\(seconds)")
                }
                let buffer = ByteBuffer(string: response.body)
                context.write(wrapOutboundOut(.head(start)), promise: nil)
                context.write(wrapOutboundOut(.body(.byteBuffer(buffer))), promise: nil)
                context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
            }
        }
    }
}
