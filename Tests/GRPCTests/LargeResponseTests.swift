import GRPC
import NIOCore
import TestKit
import Testing

@Suite(.timeLimit(.minutes(2))) struct LargeResponseTests {
    private struct Router: GRPCRouter {
        let budget: ResponseBudget

        func hasService(_ name: String) -> Bool { true }

        func method(_ path: String) -> GRPCMethod? {
            .unary { call in
                guard path != "/test/Small" else { return call.respond(call.request) }
                let size = path == "/test/Huge" ? 64 << 20 : 1 << 20
                call.respond(
                    budget.charging(OutgoingMessage(ByteBuffer(repeating: 7, count: size)))
                )
            }
        }
    }

    private let budget = ResponseBudget(limit: 1 << 20)

    private func start() async throws -> (TestServer, RawClient) {
        let server = try await TestServer.start { [budget] in
            $0.router = Router(budget: budget)
            $0.maxUnsentBytes = 1_000
            $0.unreadTimeout = .milliseconds(20)
        }
        let raw = try await RawClient.connect(server.port)
        try await raw.send(Frames.preface + Frames.settings())
        return (server, raw)
    }

    private func grant(_ bytes: UInt32, to stream: UInt32) -> [UInt8] {
        Frames.frame(8, 0, stream, Frames.big(bytes))
    }

    @Test func `a reservation holds up other responses, but not its own`() {
        let reservation = budget.reserve(8 << 20)
        #expect(!budget.hasRoom)
        budget.resize(to: 16 << 20)
        #expect(budget.hasRoom)
        budget.resize(to: 1 << 20)
        #expect(budget.hasRoom(besides: reservation))
    }

    @Test func `a small response overtakes an earlier large one`() async throws {
        let (server, raw) = try await start()
        // The connection's initial window runs out, but not that of the stream.
        try await raw.send(Frames.call("/test/Large", id: 1, []) + grant(2 << 20, to: 1))
        try await eventually("the large one has begun") { raw.frames.contains { $0.type == 0 } }
        try await raw.send(Frames.call("/test/Small", id: 3, [1]) + grant(2 << 20, to: 0))
        let ended = { raw.frames.filter { $0.type == 1 && $0.flags & 1 != 0 }.map(\.stream) }
        try await eventually("both have ended") { ended().count == 2 }
        #expect(ended() == [3, 1])
        try await eventually("the budget is free") { budget.hasRoom }
        await raw.close()
        await server.stop()
    }

    @Test func `an unread response stays in the budget, whatever window the client offers`()
        async throws
    {
        let (server, raw) = try await start()
        try await raw.stopReading()
        let windows = grant(1 << 30, to: 0) + grant(1 << 30, to: 1)
        try await raw.send(Frames.call("/test/Huge", id: 1, []) + windows)
        try await eventually("the budget is used") { !budget.hasRoom }
        try await Task.sleep(for: .milliseconds(300))
        #expect(!budget.hasRoom)
        await raw.close()
        try await eventually("the budget is free") { budget.hasRoom }
        await server.stop()
    }

    @Test func `a client that does not read a response is disconnected only under memory pressure`()
        async throws
    {
        let (server, raw) = try await start()
        try await raw.send(Frames.call("/test/Large", id: 1, []))
        try await eventually("the budget is used") { !budget.hasRoom }
        try await Task.sleep(for: .milliseconds(100))
        #expect(raw.goawayText == nil)
        budget.isWanted = true
        try await eventually("it is closed") { raw.goawayText == "unread_responses" }
        try await eventually("the budget is free") { budget.hasRoom }
        await raw.close()
        await server.stop()
    }
}
