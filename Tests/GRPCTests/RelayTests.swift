import GRPC
import NIOCore
import NIOPosix
import TestKit
import Testing

/// Calls whose methods run on another event loop than their connection.
@Suite(.timeLimit(.minutes(5))) struct RelayTests {
    private func withRelay(
        _ body: (TestServer, GRPCConnection) async throws -> Void
    ) async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let inbox = try await LoopInbox(on: group.next())
        let server = try await TestServer.start(relayingTo: inbox) { $0.streamWindow = 65_535 }
        var configuration = GRPCClientConfiguration()
        configuration.streamWindow = 65_535
        let client = try await server.connect(configuration)
        try await body(server, client)
        await client.close()
        await server.stop()
        inbox.close()
        try await group.shutdownGracefully()
    }

    private func awaitStandstill(_ count: () -> Int) async throws {
        var before = -1
        try await eventually("the flow stops") {
            defer { before = count() }
            try await Task.sleep(for: .milliseconds(50))
            return before > 0 && count() == before
        }
    }

    @Test func `each call gets its own response while others are canceled`() async throws {
        try await withRelay { _, client in
            try await withThrowingTaskGroup(of: Void.self) { group in
                for worker in 0..<50 {
                    group.addTask {
                        for round in 0..<10 {
                            let request = ByteBuffer(string: "\(worker) \(round)")
                            // Its response is on the way when its slot would be used again.
                            let chat = await client.stream("/test.Echo/Chat")
                            try await chat.send(ByteBuffer(string: "canceled"))
                            chat.cancel()
                            #expect(try await client.unary("/test.Echo/Unary", request) == request)
                        }
                    }
                }
                try await group.waitForAll()
            }
        }
    }

    @Test func `a deadline cancels a handler on another event loop`() async throws {
        try await withRelay { server, client in
            let status = await #expect(throws: GRPCStatus.self) {
                try await client.unary("/test.Echo/Never", ByteBuffer(), timeout: .seconds(1))
            }
            #expect(status?.code == .deadlineExceeded)
            try await eventually("the method is told") { server.notes.seen.cancelled == 1 }
        }
    }

    @Test
    func `a slow client applies backpressure to a handler on another event loop, without loss`()
        async throws
    {
        try await withRelay { server, client in
            let stream = await client.stream("/test.Echo/Expand")
            try await stream.send(ByteBuffer(string: "1000 10000"))
            try await awaitStandstill { server.notes.seen.received }
            #expect(server.notes.seen.received < 300)
            var messages = stream.messages
            var bytes = 0
            while let message = try await messages.next() { bytes += message.readableBytes }
            #expect(bytes == 10_000_000)
        }
    }

    @Test
    func `a handler on another event loop that stops reading blocks the client, without loss`()
        async throws
    {
        try await withRelay { server, client in
            let stream = await client.stream("/test.Echo/Stuck")
            let sender = Task {
                for _ in 0..<500 {
                    try await stream.send(ByteBuffer(repeating: 3, count: 10_000))
                    server.notes.note { $0.sent += 1 }
                }
                stream.finish()
            }
            try await awaitStandstill { server.notes.seen.sent }
            #expect(server.notes.seen.sent < 50)
            server.notes.note { $0.mayRead = true }
            try await sender.value
            var messages = stream.messages
            #expect(try await messages.next().map { String(buffer: $0) } == "5000000")
        }
    }

    @Test
    func `a task that keeps rescheduling itself does not starve other work on its event loop`()
        async throws
    {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let busy = try await LoopInbox(on: group.next())
        let other = try await LoopInbox(on: group.next())
        @Sendable func repost() { busy.post(repost) }
        repost()
        let done = TestServer.Notes()
        other.post { done.note { $0.calls += 1 } }
        try await eventually("the other pipe is read") { done.seen.calls == 1 }
        busy.close()
        other.close()
        try await group.shutdownGracefully()
    }
}
