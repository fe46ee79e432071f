import DiskIO
import EtcdClient
import EtcdProto
import NIOCore
import Server
import Storage
import Testing

extension RunningMembers {
    /// Members whose WAL is outside the data directory.
    @Suite(.timeLimit(.minutes(1))) struct WALDirectoryTests {
        private let directory: TemporaryDirectory
        private let disk = FileDisk()

        init() throws {
            directory = try TemporaryDirectory()
        }

        private func path(_ name: String) -> String { "\(directory.path)/\(name)" }

        private func refusal(_ cluster: TestCluster, _ extra: [String]) async -> ExitCode? {
            let error = await #expect(throws: Fatal.self) {
                try await cluster.start(0, extra: extra)
            }
            return error?.code
        }

        /// Starts the member, writes a key, and kills it. Returns the key's version.
        private func write(_ cluster: TestCluster, _ extra: [String]) async throws -> Int64? {
            try await cluster.start(0, extra: extra)
            let client = await cluster.client(0)
            _ = try await client.put(PutRequest("k", "v"))
            let version = try await client.range(RangeRequest("k")).kvs.first?.version
            await cluster.kill(0)
            return version
        }

        @Test
        func `a member starts with a moved WAL directory, but not with a missing or foreign WAL`()
            async throws
        {
            try await TestCluster.with(size: 1) { cluster in
                let data = await cluster.dataDirectory(0)
                let own = ["--wal-dir=\(path("own"))"]
                #expect(try await write(cluster, own) == 1)
                #expect(try disk.status(data + "/member/wal") == nil)
                #expect(try await write(cluster, own + ["--force-new-cluster"]) == 2)

                #expect(await refusal(cluster, []) == .configuration)
                #expect(await refusal(cluster, ["--wal-dir=\(path("typo"))"]) == .configuration)
                #expect(await refusal(cluster, own + ["--data-dir=\(path("new"))"]) == .foreignData)
                let foreign = ["--wal-dir=\(path("foreign"))"]
                let other = ["--data-dir=\(path("other"))", "--initial-cluster-token=other"]
                #expect(try await write(cluster, foreign + other) == 1)
                #expect(await refusal(cluster, foreign) == .foreignData)

                try disk.rename(path("own"), to: path("moved"))
                #expect(await refusal(cluster, own) == .corruption)
                #expect(try disk.status(path("own")) == nil)
                #expect(try await write(cluster, ["--wal-dir=\(path("moved"))"]) == 3)
                try disk.rename(path("moved"), to: data + "/member/wal")
                #expect(await refusal(cluster, own) == .configuration)
                #expect(try await write(cluster, []) == 4)
            }
        }

        @Test(.enabled(if: Programs.member != nil, "etcd-member is not beside the tests"))
        func `offline commands check a separate --wal-dir, restore into one, or ask for its WAL`()
            async throws
        {
            func run(_ arguments: String...) throws -> ChildProcess.Outcome {
                try ChildProcess.run(try #require(Programs.member), arguments, in: directory.path)
            }
            try await TestCluster.with(size: 1) { cluster in
                let data = await cluster.dataDirectory(0)
                let own = "--wal-dir=\(path("own"))"
                _ = try await write(cluster, [own])
                #expect(try run("check", "wal", data).output.hasSuffix("verdict: ok\n"))
                let (source, output) = ("--data-dir=\(data)", "--output=\(path("s.db"))")
                let refused = try run("snapshot", "salvage", source, output)
                #expect(refused.errors.contains("copy it there from \(path("own"))"))

                try disk.createDirectory(data + "/member/wal")
                let segment = "/0000000000000000-0000000000000000.wal"
                let bytes = try disk.read(path("own") + segment)
                try disk.replace(data + "/member/wal" + segment, with: bytes)
                #expect(try run("snapshot", "salvage", source, output).status == 0)
                let target = "--data-dir=\(path("restored"))"
                let occupied = try run("snapshot", "restore", path("s.db"), target, own)
                #expect(occupied.errors.contains("already contains a WAL"))
                let fresh = "--wal-dir=\(path("fresh"))"
                #expect(try run("snapshot", "restore", path("s.db"), target, fresh).status == 0)
                #expect(await refusal(cluster, [target, own]) == .foreignData)
                #expect(try await write(cluster, [target, fresh]) == 2)
            }
        }
    }
}
