import NIOCore
import NIOHTTP1
import NIOPosix
import Server
import TestKit
import Testing

@Suite(.timeLimit(.minutes(1))) struct HeaderTimeoutTests {
    /// Responds at once, except to `/stream`, whose response never ends.
    private final class Responder: ChannelInboundHandler {
        typealias InboundIn = HTTPServerRequestPart
        typealias OutboundOut = HTTPServerResponsePart

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            guard case .head(let request) = unwrapInboundIn(data) else { return }
            let head = HTTPResponseHead(version: .http1_1, status: .ok)
            context.writeAndFlush(wrapOutboundOut(.head(head)), promise: nil)
            if request.uri == "/stream" { return }
            context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
        }
    }

    private func connect(sending text: String) async throws -> (any Channel, server: any Channel) {
        let group = MultiThreadedEventLoopGroup.singleton
        let server = try await ServerBootstrap(group: group)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.serveHTTP(with: Responder(), headerTimeout: .milliseconds(500))
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        let address = try #require(server.localAddress)
        let client = try await ClientBootstrap(group: group).connect(to: address).get()
        try await client.writeAndFlush(ByteBuffer(string: text))
        return (client, server)
    }

    @Test(arguments: ["", "GET / HTTP/1.1\r\nHost: a"])
    func `a connection is closed if the headers of its first HTTP request never finish`(
        text: String
    ) async throws {
        let (client, server) = try await connect(sending: text)
        defer { server.close(promise: nil) }
        try await eventually("the server closes the connection") { !client.isActive }
    }

    @Test
    func `a connection may idle between requests, but is closed if a header arrives too slowly`()
        async throws
    {
        let (client, server) = try await connect(sending: "GET / HTTP/1.1\r\n\r\n")
        defer { server.close(promise: nil) }
        try await Task.sleep(for: .seconds(1))
        #expect(client.isActive)
        try await client.writeAndFlush(ByteBuffer(string: "GET / HTTP/1.1\r\nHost: "))
        try await eventually("the server closes the connection") {
            client.writeAndFlush(ByteBuffer(string: "a"), promise: nil)
            return !client.isActive
        }
    }

    @Test
    func `the header timeout does not close a connection with a streaming response`() async throws {
        let (client, server) = try await connect(sending: "GET /stream HTTP/1.1\r\n\r\n")
        defer { server.close(promise: nil) }
        try await client.writeAndFlush(ByteBuffer(string: "\r\n"))
        try await Task.sleep(for: .seconds(1))
        #expect(client.isActive)
        try await client.close()
    }
}
