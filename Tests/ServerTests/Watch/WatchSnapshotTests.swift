import EtcdProto
import FoundationEssentials
import GRPC
import Glibc
import NIOCore
import SwiftProtobuf
import TestKit
import Testing

extension RunningMembers {
    /// Watches of a member that is sent a snapshot.
    @Suite(.timeLimit(.minutes(3))) struct WatchSnapshotTests {
        @Test
        func `a watch misses no event when its member catches up from a Raft snapshot`()
            async throws
        {
            try await watchAcrossSnapshot { client in
                for number in 0..<40 { try #require(await client.put("k\(number)") == "OK") }
                return client
            } check: { watcher, client in
                var events: [String] = []
                while events.count < 40 { events += try await watcher.next().events.map(\.text) }
                #expect(events == (0..<40).map { "put k\($0)= @\($0 + 32)" })
                #expect(try await client.put("k") == "OK")
                #expect(try await watcher.next().events.map(\.text) == ["put k= @102"])
            }
        }

        @Test func `an anonymous watch ends when a snapshot turns authentication on`() async throws
        {
            try await watchAcrossSnapshot { client in
                try await client.enableAuth()
                let root = try await client.logIn("root")
                try #require(await root.put("k") == "OK")
                return root
            } check: { watcher, _ in
                await watcher.expectLoginDemandWithoutEvents()
            }
        }

        /// Watches the keys that start with `k` at a follower, which learns of `change` only from a
        /// snapshot. `change` returns a client that may write.
        private func watchAcrossSnapshot(
            _ change: (AuthClient) async throws -> AuthClient,
            check: (WatchClient, AuthClient) async throws -> Void
        ) async throws {
            try await AuthCluster.with { cluster in
                let flags = [
                    "--snapshot-count=10", "--snapshot-catchup-entries=1",
                    "--election-timeout=1000",
                ]
                let processes = try (0..<3).map { try cluster.start($0, of: 3, flags) }
                var leader = 0
                for index in 0..<3 {
                    let status: StatusResponse = try await cluster.connect(index)
                        .call("Maintenance/Status", StatusRequest.self)
                    if status.leader == status.header.memberID { leader = index }
                }
                let (watched, other) = ((leader + 1) % 3, (leader + 2) % 3)
                var client = try await cluster.connect(other)
                try await WatchClient.with(port: cluster.clientPort(watched)) { watcher in
                    try await watcher.create("k") { $0.rangeEnd = Data("l".utf8) }
                    try #require(await watcher.next().created)
                    processes[watched].signal(SIGSTOP)
                    // The first values fill its sockets. The others push the change out of the log.
                    try await writeLargeValues(client)
                    client = try await change(client)
                    try await writeLargeValues(client)
                    // Only the leader keeps its log for a slow follower.
                    try await cluster.stop(leader, signal: SIGKILL)
                    processes[watched].signal(SIGCONT)
                    try await check(watcher, client)
                    try await eventually("the member logs the snapshot") {
                        processes[watched].errors.contains("applying snapshot")
                    }
                }
            }
        }

        private func writeLargeValues(_ client: AuthClient) async throws {
            let put = PutRequest("large", String(repeating: "x", count: 1_200_000))
            let bytes = ByteBuffer(bytes: try put.serializedBytes() as [UInt8])
            let path = "/etcdserverpb.KV/Put"
            for _ in 0..<30 {
                _ = try await client.connection.unary(path, bytes, metadata: client.metadata)
            }
        }
    }
}
