import EtcdClient
import EtcdProto
import Logging
import Member
import NIOCore
import Server
import Testing

/// Empty and unusual flag values that etcd accepts.
@Suite struct LenientFlagTests {
    private func settings(_ arguments: String...) throws -> Settings {
        let flags = try FlagParser(arguments: arguments, environment: [:])
        return try Settings(flags, workingDirectory: "/work")
    }

    @Test func `empty and zero flag values select the default`() throws {
        #expect(try settings("--data-dir=").dataDirectory == "/work/default.etcd")
        #expect(try settings("--snapshot-count=0").snapshotCount == 10_000)
        #expect(try settings("--auto-compaction-retention=").autoCompaction == nil)
        #expect(try settings("--auto-compaction-mode=").autoCompaction == nil)
    }

    @Test func `a log level may be in upper case`() throws {
        #expect(try settings("--log-level=INFO").logLevel == .info)
        #expect(try settings("--log-level=WARN").logLevel == .warning)
    }

    @Test func `two dashes may end the flags, but nothing may follow them`() throws {
        #expect(try settings("--name=a", "--").name == "a")
        #expect(throws: Fatal.self) { try settings("--", "--name=a") }
    }
}

extension RunningMembers {
    /// Responses that etcd's own end-to-end tests rely on.
    @Suite(.timeLimit(.minutes(1))) struct EtcdParityTests {
        @Test func `compacting a revision does not change its hash`() async throws {
            try await TestCluster.with(size: 1) { cluster in
                try await cluster.start(0)
                let client = await cluster.client(0)
                for number in 0..<4 { _ = try await client.put(PutRequest("k", "\(number)")) }
                let before = try await client.hashKV(revision: 4)
                var compaction = CompactionRequest()
                compaction.revision = 4
                compaction.physical = true
                _ = try await client.compact(compaction)
                let after = try await client.hashKV(revision: 4)
                #expect(after.hash == before.hash)
                #expect(after.compactRevision == before.compactRevision)
            }
        }

        @Test
        func `a member defragments at startup if that frees at least the threshold`() async throws {
            try await TestCluster.with(size: 1) { cluster in
                try await cluster.start(0)
                let client = await cluster.client(0)
                let value = String(repeating: "v", count: 1 << 20)
                for _ in 0..<3 { _ = try await client.put(PutRequest("k", value)) }
                // It keeps the value file from being removed.
                _ = try await client.put(PutRequest("live", String(value.prefix(1_000))))
                var compaction = CompactionRequest()
                compaction.revision = try await client.put(PutRequest("k", "v")).header.revision
                compaction.physical = true
                _ = try await client.compact(compaction)
                let scrape = try await Scrape(port: await cluster.clientPort(0))
                let total = "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count"
                #expect(scrape.sum(total) == 1)
                for (megabytes, isDefragmented) in [(100, false), (1, true)] {
                    await cluster.kill(0)
                    let flag = "--bootstrap-defrag-threshold-megabytes=\(megabytes)"
                    try await cluster.start(0, extra: [flag])
                    _ = try await cluster.leader()
                    let restarted = await cluster.client(0)
                    let size = try await restarted.status().dbSize
                    #expect((size < 1 << 20) == isDefragmented, "\(size) bytes")
                    #expect(try await restarted.range(RangeRequest("k")).values == ["v"])
                }
            }
        }

        @Test func `a put that fills most of the quota raises no alarm`() async throws {
            try await TestCluster.with(size: 1) { cluster in
                try await cluster.start(0, extra: ["--quota-backend-bytes=1920204"])
                let client = await cluster.client(0)
                _ = try await client.put(PutRequest("k", String(repeating: "v", count: 1_572_814)))
                #expect(try await client.alarm(AlarmRequest()).alarms.isEmpty)
            }
        }
    }
}
