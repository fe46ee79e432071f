import EtcdClient
import EtcdProto
import Glibc
import NIOCore
import Testing

extension RunningMembers {
    /// Requests to a follower just after a signal has stopped its leader's process.
    @Suite(
        .timeLimit(.minutes(3)),
        .enabled(if: Programs.member != nil, "etcd-member is not beside the tests")
    )
    struct FailoverTests {
        /// Starts three processes, and passes the leader and a follower's client to `body`.
        private func withCluster(_ body: (ChildProcess, EtcdClient) async throws -> Void)
            async throws
        {
            try await withProcesses { leader, _, client in try await body(leader, client) }
        }

        private func withProcesses(
            _ body: (ChildProcess, _ followers: [ChildProcess], EtcdClient) async throws -> Void
        ) async throws {
            let program = try #require(Programs.member)
            try await TestCluster.with(size: 3) { cluster in
                var processes: [ChildProcess] = []
                defer {
                    for process in processes { process.signal(SIGKILL) }
                    for process in processes { _ = process.wait() }
                }
                for index in 0..<3 {
                    let arguments = await cluster.arguments(index)
                    let timing = ["--heartbeat-interval=50", "--election-timeout=500"]
                    let log = await cluster.dataDirectory(index) + ".log"
                    processes.append(try ChildProcess(program, arguments + timing, output: log))
                }
                for process in processes {
                    let isReady = try await process.waits(for: "ready to serve client requests")
                    try #require(isReady)
                }
                var found: Int?
                for index in 0..<3 {
                    let status = try await cluster.client(index).status()
                    if status.leader == status.header.memberID { found = index }
                }
                let leader = try #require(found)
                let client = await cluster.client((leader + 1) % 3)
                let followers = [1, 2].map { processes[(leader + $0) % 3] }
                try await body(processes[leader], followers, client)
            }
        }

        @Test func `a write after the leader was killed is applied once`() async throws {
            try await withCluster { leader, client in
                leader.signal(SIGKILL)
                _ = leader.wait()
                // The follower reads its closed streams while it serves these.
                for _ in 0..<3 { _ = try await client.status() }
                _ = try await client.put(PutRequest("k", "v"), timeout: .seconds(30))
                let found = try await client.range(RangeRequest("k"))
                #expect(found.kvs.first?.version == 1)
            }
        }

        @Test func `a follower learns from a refused connection that its leader is gone`()
            async throws
        {
            try await withProcesses { leader, followers, _ in
                leader.signal(SIGKILL)
                for follower in followers {
                    let hasFollowed = try await follower.waits(for: "lost leader")
                    #expect(hasFollowed)
                }
                #expect(followers.contains { $0.output.contains("refuses new ones") })
            }
        }

        @Test func `a lease request to a hung leader is repeated on the next one`() async throws {
            try await withCluster { leader, client in
                let lease = try await client.leaseGrant(ttl: 600)
                leader.signal(SIGSTOP)
                let info = try await client.leaseTimeToLive(lease.id, timeout: .seconds(30))
                #expect(info.grantedTtl == 600)
            }
        }
    }
}
