import Controller
import HTTPServer
import Logging
import NIOCore
import NIOHTTP1
import NIOPosix
import OperatorMetrics
import Synchronization
import TestKit
import Testing

@Suite(.timeLimit(.minutes(1))) struct HTTPServerTests {
    private var bootstrap: ClientBootstrap {
        ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
    }

    /// Sends `requests` in one write, and returns what arrives until the server closes.
    private func exchange(_ requests: String, port: Int) async throws -> String {
        let client = try await bootstrap.connect(host: "127.0.0.1", port: port) { channel in
            channel.eventLoop.makeCompletedFuture {
                try NIOAsyncChannel<ByteBuffer, ByteBuffer>(wrappingChannelSynchronously: channel)
            }
        }
        return try await client.executeThenClose { inbound, outbound in
            // Even an empty write fails once the server has closed the connection.
            if !requests.isEmpty { try await outbound.write(ByteBuffer(string: requests)) }
            var text = ""
            for try await part in inbound { text += String(buffer: part) }
            return text
        }
    }

    private func withMetrics(_ body: (_ port: Int) async throws -> Void) async throws {
        let port = freePorts(1)[0]
        let server = MetricsServer(
            address: try #require(MetricsAddress("127.0.0.1:\(port)")),
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() },
            board: StatusPageState()
        ) { () throws(OperatorError) -> String in "up 1\n" }
        let serving = Task { await server.run() }
        defer { serving.cancel() }
        try await eventually("the metrics are served") {
            let text = try? await exchange("GET /metrics HTTP/1.0\r\n\r\n", port: port)
            return text?.hasSuffix("\r\n\r\nup 1\n") == true
        }
        try await body(port)
        serving.cancel()
        await serving.value
    }

    @Test func `metrics keep a connection open, and the status page closes it`() async throws {
        try await withMetrics { port in
            let all = ["HEAD /metrics", "GET /metrics?a", "GET /a", "GET /status", "GET /metrics"]
            let text = try await exchange(
                all.map { "\($0) HTTP/1.1\r\n\r\n" }.joined(),
                port: port
            )
            let responses = text.split(separator: "HTTP/1.1 ")
            try #require(responses.map { $0.prefix(3) } == ["200", "200", "404", "200"])
            #expect(responses[0].hasSuffix("Content-Length: 5\r\n\r\n"))
            #expect(responses[1].hasSuffix("Content-Length: 5\r\n\r\nup 1\n"))
            #expect(responses[1].contains("Content-Type: text/plain"))
            #expect(responses[3].contains("Content-Security-Policy: default-src 'none'"))
            let refusal = try await exchange("POST /metrics HTTP/1.1\r\n\r\n", port: port)
            #expect(refusal.hasPrefix("HTTP/1.1 405") && refusal.hasSuffix("use GET or HEAD\n"))
        }
    }

    @Test func `the metrics server refuses a ninth connection`() async throws {
        try await withMetrics { port in
            var idle: [any Channel] = []
            for _ in 0..<8 {
                idle.append(try await bootstrap.connect(host: "127.0.0.1", port: port).get())
            }
            #expect(try await exchange("", port: port).isEmpty)
            #expect(idle.allSatisfy { $0.isActive })
            for channel in idle { channel.close(promise: nil) }
        }
    }

    @Test func `a connection is closed at the end of its lifetime`() async throws {
        var service = HTTPService(methods: [.GET], timeout: .hours(1)) { _, _, reply in
            reply.succeed(HTTPService.Response(.ok, "ok\n"))
        }
        service.connectionLifetime = .seconds(2)
        let listener = try Listener(host: "127.0.0.1", port: 0, service: service)
        defer { listener.stop() }
        let text = try await exchange("GET / HTTP/1.1\r\n\r\n", port: listener.port)
        #expect(text == "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nok\n")
    }

    @Test func `a client that does not read gets no further responses`() async throws {
        let count = Atomic(0)
        let large = HTTPService.Response(.ok, String(repeating: "a", count: 16 << 20))
        let service = HTTPService(methods: [.GET], timeout: .hours(1)) { _, _, reply in
            count.add(1, ordering: .relaxed)
            reply.succeed(large)
        }
        let listener = try Listener(host: "127.0.0.1", port: 0, service: service)
        defer { listener.stop() }
        let client = try await bootstrap.channelOption(.autoRead, value: false)
            .connect(host: "127.0.0.1", port: listener.port).get()
        defer { client.close(promise: nil) }
        let requests = String(repeating: "GET / HTTP/1.1\r\n\r\n", count: 10)
        try await client.writeAndFlush(ByteBuffer(string: requests)).get()
        try await eventually("the first request arrives") { count.load(ordering: .relaxed) > 0 }
        // One thread serves both clients, so this refusal follows the work for the first.
        let other = try await exchange("PUT / HTTP/1.1\r\n\r\n", port: listener.port)
        let served = count.load(ordering: .relaxed)
        #expect(other.hasPrefix("HTTP/1.1 405"))
        #expect(served == 1)
    }
}
