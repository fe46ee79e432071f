import EtcdClient
import EtcdProto
import FoundationEssentials
import GRPC
import NIOCore
import NIOPosix
import SwiftProtobuf
import Testing

extension RunningMembers {
    /// Reads of 24 MiB, by clients that take them slowly or not at all.
    @Suite(.timeLimit(.minutes(3))) struct LargeReadTests {
        private let all = RangeRequest.with { ($0.key, $0.rangeEnd) = (Data([0]), Data([0])) }

        private func withKeys(_ body: (EtcdClient, GRPCConnection) async throws -> Void)
            async throws
        {
            try await TestCluster.with(size: 1) { cluster in
                try await cluster.start(0, extra: ["--compatibility=3.7", "--client-threads=2"])
                _ = try await cluster.leader()
                let client = await cluster.client(0)
                let value = String(repeating: "v", count: 256 << 10)
                for number in 100..<196 {
                    _ = try await client.put(PutRequest("k\(number)", value))
                }
                let connection = try await GRPCConnection.connect(
                    host: "127.0.0.1",
                    port: await cluster.clientPort(0),
                    group: MultiThreadedEventLoopGroup.singleton
                )
                try await body(client, connection)
                await connection.close()
            }
        }

        private func open(_ method: String, on connection: GRPCConnection) async throws
            -> ClientStream
        {
            let stream = await connection.stream("/etcdserverpb.KV/\(method)")
            try await stream.send(ByteBuffer(bytes: try all.serializedBytes() as [UInt8]))
            stream.finish()
            return stream
        }

        /// A `ResponseOp` has the same field 1 as a `RangeStreamResponse`.
        private func part(_ message: ByteBuffer?) throws -> RangeResponse {
            try ResponseOp(serializedBytes: [UInt8](buffer: try #require(message))).responseRange
        }

        @Test
        func `RangeStream reads at one revision, and only its last response has the key count`()
            async throws
        {
            try await withKeys { client, connection in
                var messages = try await open("RangeStream", on: connection).messages
                var parts = [try part(try await messages.next())]
                let put = try await client.put(PutRequest("k195", "later"))
                while let message = try await messages.next() { parts.append(try part(message)) }
                #expect(parts.flatMap(\.kvs).map(\.version) == Array(repeating: 1, count: 96))
                #expect(parts.allSatisfy { $0.kvs.count <= 2 })
                #expect(parts.dropLast().allSatisfy { !$0.hasHeader && $0.count == 0 })
                #expect(parts.last?.header.revision == put.header.revision - 1)
                #expect(parts.last?.count == 96)
            }
        }

        @Test func `RangeStream reads lazily, so a compaction fails a slow client's stream`()
            async throws
        {
            try await withKeys { client, connection in
                var messages = try await open("RangeStream", on: connection).messages
                _ = try await messages.next()
                let put = try await client.put(PutRequest("k195", "later"))
                let compaction = CompactionRequest.with { $0.revision = put.header.revision }
                _ = try await connection.unary(
                    "/etcdserverpb.KV/Compact",
                    try compaction.serializedBytes() as [UInt8]
                )
                do throws(GRPCStatus) {
                    while try await messages.next() != nil {}
                    Issue.record("the whole range was sent")
                } catch {
                    #expect(error.code == .outOfRange)
                }
            }
        }
    }
}
