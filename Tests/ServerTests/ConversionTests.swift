import DiskIO
import EtcdClient
import EtcdProto
import Glibc
import NIOCore
import Raft
import Server
import Storage
import SwiftProtobuf
import TestKit
import Testing

extension RunningMembers {
    /// Members that start on the data directory of a real etcd.
    @Suite(
        .timeLimit(.minutes(2)),
        .enabled(if: !EtcdTools.all.isEmpty, "skipped: needs a real etcd")
    )
    struct ConversionTests {
        private let directory: ServerTests.TemporaryDirectory
        private let disk = FileDisk()

        init() throws {
            directory = try ServerTests.TemporaryDirectory()
        }

        private func spawn(
            _ tools: EtcdTools,
            _ cluster: TestCluster,
            _ index: Int = 0,
            extra: [String] = []
        ) async throws -> ChildProcess {
            let log = "\(directory.path)/etcd\(index).log"
            try disk.removeAll(log)
            let arguments = await cluster.arguments(index)
            return try ChildProcess(tools.etcd, arguments + extra, output: log)
        }

        private func waitUntilReady(_ etcd: ChildProcess) async throws {
            let isReady = try await etcd.waits(for: "ready to serve client requests")
            try #require(isReady, "\(etcd.output)")
        }

        /// Runs a one-member etcd, writes `k0`, `k1` and so on, and leaves it running.
        private func fill(
            _ tools: EtcdTools,
            _ cluster: TestCluster,
            keys: Int,
            extra: [String] = []
        ) async throws -> ChildProcess {
            let etcd = try await spawn(tools, cluster, extra: extra)
            try await waitUntilReady(etcd)
            let client = await cluster.client(0)
            for number in 0..<keys { _ = try await client.put(PutRequest("k\(number)", "v")) }
            return etcd
        }

        /// Also closes the test's connection to it.
        private func end(_ etcd: ChildProcess, _ signal: Int32, _ cluster: TestCluster) async {
            await cluster.kill(0)
            etcd.signal(signal)
            _ = etcd.wait()
        }

        private func control(_ program: String, _ arguments: [String]) throws {
            let outcome = try ChildProcess.run(program, arguments, in: directory.path)
            try #require(outcome.status == 0, "\(arguments): \(outcome.errors)")
        }

        private func value(of key: String, _ cluster: TestCluster) async throws -> [String] {
            _ = try await cluster.leader()
            let client = await cluster.client(0)
            return try await client.range(RangeRequest(key)).values
        }

        /// Logs a put that the commit index does not cover.
        private func appendUncommitted(to wal: String) throws {
            var request = InternalRaftRequest()
            request.header.id = 77
            request.put = PutRequest("late", "v")
            let (log, contents) = try WAL.open(on: disk, directory: wal)
            defer { log.close() }
            let bytes: [UInt8] = try request.serializedBytes()
            let index = contents.lastIndex + 1
            try log.append(
                [Entry(term: contents.hardState.term, index: index, data: bytes)],
                hardState: nil
            )
            try log.sync()
        }

        @Test(arguments: EtcdTools.all + EtcdTools.newer)
        func `a killed etcd's data directory is converted with its members and its whole WAL`(
            tools: EtcdTools
        ) async throws {
            try await TestCluster.with(size: 1) { cluster in
                let data = await cluster.dataDirectory(0)
                let etcd = try await fill(tools, cluster, keys: 12, extra: ["--snapshot-count=5"])
                let client = await cluster.client(0)
                let learner = "http://127.0.0.1:\(FreePorts.find(1)[0])"
                _ = try await client.memberAddLearner(peerURLs: [learner])
                let before = try await client.memberList()
                let locked = await #expect(throws: Fatal.self) {
                    try await cluster.start(0, extra: tools.compatibility)
                }
                #expect(locked?.code == .locked)
                await end(etcd, SIGKILL, cluster)
                try appendUncommitted(to: data + "/member/wal")
                let database = try disk.read(data + "/member/snap/db")

                try await cluster.start(0, extra: tools.compatibility)
                #expect(try await value(of: "k11", cluster) == ["v"])
                #expect(try await value(of: "late", cluster) == ["v"])
                let after = try await cluster.client(0).memberList()
                #expect(after.header.memberID == before.header.memberID)
                #expect(after.header.clusterID == before.header.clusterID)
                #expect(after.members.map(\.id).sorted() == before.members.map(\.id).sorted())
                #expect(after.members.filter(\.isLearner).map(\.peerUrls) == [[learner]])
                #expect(try disk.read(data + "/member.etcd/snap/db") == database)

                await cluster.kill(0)
                let again = try await spawn(tools, cluster)
                #expect(again.wait() != 0)
                #expect(again.output.contains("snapshot directory"), "\(again.output)")
                try await cluster.start(0, extra: tools.compatibility)
                #expect(try await value(of: "k0", cluster) == ["v"])
            }
        }

        @Test(arguments: EtcdTools.all + EtcdTools.newer)
        func `a member starts with the keys and users of a directory from etcd's snapshot restore`(
            tools: EtcdTools
        ) async throws {
            try await TestCluster.with(size: 1) { cluster in
                let data = await cluster.dataDirectory(0)
                let etcd = try await fill(tools, cluster, keys: 3, extra: ["--bcrypt-cost=4"])
                let endpoint = "--endpoints=http://127.0.0.1:\(await cluster.clientPort(0))"
                let file = directory.path + "/saved.db"
                let commands: [[String]] = [
                    ["user", "add", "root:pw"], ["user", "grant-role", "root", "root"],
                    ["auth", "enable"], ["--user=root:pw", "put", "k3", "v"],
                    ["--user=root:pw", "snapshot", "save", file],
                ]
                for command in commands { try control(tools.etcdctl, [endpoint] + command) }
                await end(etcd, SIGKILL, cluster)
                try disk.removeAll(data)
                let peer = "http://127.0.0.1:\(await cluster.peerPort(0))"
                try control(
                    tools.files,
                    [
                        "snapshot", "restore", file, "--name=m0", "--data-dir=\(data)",
                        "--initial-cluster=m0=\(peer)", "--initial-advertise-peer-urls=\(peer)",
                        "--initial-cluster-token=restored",
                    ]
                )

                try await cluster.start(0, extra: tools.compatibility)
                _ = try await cluster.leader()
                let read = try ChildProcess.run(
                    tools.etcdctl,
                    [endpoint, "--user=root:pw", "get", "k2"],
                    in: directory.path
                )
                #expect(read.output == "k2\nv\n", "\(read.errors)")
                await #expect(throws: EtcdClientError.self) {
                    _ = try await value(of: "k2", cluster)
                }
            }
        }

        @Test(arguments: Array(EtcdTools.all.suffix(1)) + EtcdTools.newer)
        func `conversion uses a snapshot that etcd had not yet installed, with --wal-dir`(
            tools: EtcdTools
        ) async throws {
            try await TestCluster.with(size: 1) { cluster in
                let data = await cluster.dataDirectory(0)
                let wal = directory.path + "/wal"
                let flags = ["--snapshot-count=5", "--wal-dir=\(wal)"]
                let path = data + "/member/snap/db"
                let first = try await fill(tools, cluster, keys: 1, extra: flags)
                await end(first, SIGTERM, cluster)
                let stale = try disk.read(path)
                let second = try await fill(tools, cluster, keys: 20, extra: flags)
                await end(second, SIGTERM, cluster)
                let marker = try WAL.read(on: disk, directory: wal).marker
                let digits = String(marker.index.rawValue, radix: 16)
                let name = String(repeating: "0", count: 16 - digits.count) + digits
                try disk.rename(path, to: "\(data)/member/snap/\(name).snap.db")
                try disk.replace(path, with: stale)

                let forgotten = await #expect(throws: Fatal.self) {
                    try await cluster.start(0, extra: tools.compatibility)
                }
                #expect(forgotten?.code == .foreignData)
                try await cluster.start(0, extra: flags + tools.compatibility)
                #expect(try await value(of: "k19", cluster) == ["v"])
                #expect(try WAL.exists(on: disk, directory: data + "/member/wal.etcd"))
            }
        }

        @Test(arguments: ["3.7"])
        func `an etcd 3.7 data directory is converted even if it has no .snap files`(minor: String)
            async throws
        {
            _ = try EtcdReleases.tool("etcd", of: minor)
            let tools = try #require(EtcdTools.newer.first { $0.version == minor })
            try await TestCluster.with(size: 1) { cluster in
                let etcd = try await fill(tools, cluster, keys: 12, extra: ["--snapshot-count=5"])
                let client = await cluster.client(0)
                try await eventually("the schema has a version") {
                    try await client.status().storageVersion == minor + ".0"
                }
                await end(etcd, SIGTERM, cluster)
                let snap = await cluster.dataDirectory(0) + "/member/snap"
                let files = try disk.list(snap).filter { $0.hasSuffix(".snap") }
                try #require(!files.isEmpty)
                for name in files { try disk.removeAll("\(snap)/\(name)") }
                try await cluster.start(0, extra: tools.compatibility)
                #expect(try await value(of: "k11", cluster) == ["v"])
            }
        }

        @Test(arguments: EtcdTools.all)
        func `etcd exits on a directory of etcd-member, which starts with etcd's flags afterwards`(
            tools: EtcdTools
        ) async throws {
            try await TestCluster.with(size: 1) { cluster in
                let flags = ["--discovery-srv=example.invalid", "--enable-pprof"]
                let first = await #expect(throws: Fatal.self) {
                    try await cluster.start(0, extra: flags)
                }
                #expect(first?.what.contains("--discovery-srv") == true)
                try await cluster.start(0)
                _ = try await cluster.leader()
                _ = try await cluster.client(0).put(PutRequest("k", "v"))
                await cluster.kill(0)
                let member = await cluster.dataDirectory(0) + "/member"
                let before = try disk.list(member)
                #expect(try await spawn(tools, cluster).wait() != 0)
                #expect(try disk.list(member) == before)
                try await cluster.start(0, extra: flags)
                #expect(try await value(of: "k", cluster) == ["v"])
            }
        }

        /// With a snapshot count of 1 the key is in the `.snap` file, otherwise only in the WAL.
        @Test(arguments: EtcdTools.all.prefix(1), [1, 1_000])
        func `conversion refuses v2 keys and leaves etcd's directory unchanged`(
            tools: EtcdTools,
            snapshotCount: Int
        ) async throws {
            try await TestCluster.with(size: 1) { cluster in
                let flags = ["--enable-v2=true", "--snapshot-count=\(snapshotCount)"]
                let etcd = try await fill(tools, cluster, keys: 0, extra: flags)
                let endpoint = "--endpoints=http://127.0.0.1:\(await cluster.clientPort(0))"
                let writer = try ChildProcess(
                    tools.etcdctl,
                    [endpoint, "set", "old", "v"],
                    environment: ["ETCDCTL_API=2"],
                    output: directory.path + "/v2.log"
                )
                try #require(writer.wait() == 0, "\(writer.output)")
                let client = await cluster.client(0)
                for _ in 0..<4 { _ = try await client.put(PutRequest("k", "v")) }
                await end(etcd, SIGTERM, cluster)
                let error = await #expect(throws: Fatal.self) {
                    try await cluster.start(0, extra: tools.compatibility)
                }
                #expect(error?.what.contains("data of the v2 API") == true)
                let data = await cluster.dataDirectory(0)
                #expect(try disk.list(data) == ["member"])
            }
        }

        @Test(arguments: EtcdTools.all.filter { $0.version.hasPrefix("3.5") } + EtcdTools.newer)
        func `one member of an etcd cluster is replaced by etcd-member on the same data`(
            tools: EtcdTools
        ) async throws {
            try await TestCluster.with(size: 3) { cluster in
                var members: [ChildProcess] = []
                for index in 0..<3 { members.append(try await spawn(tools, cluster, index)) }
                for member in members { try await waitUntilReady(member) }
                let other = await cluster.client(1)
                _ = try await other.put(PutRequest("before", "v"))
                await end(members[0], SIGKILL, cluster)

                try await cluster.start(0, extra: tools.compatibility)
                // From here on, a write needs the converted member.
                members[2].signal(SIGKILL)
                let client = await cluster.client(0)
                try await eventually("the cluster accepts a write") {
                    let put = PutRequest("after", "v")
                    return (try? await client.put(put, timeout: .seconds(1))) != nil
                }
                #expect(try await client.range(RangeRequest("before")).values == ["v"])
                #expect(try await other.range(RangeRequest("after")).values == ["v"])
                members[1].signal(SIGKILL)
            }
        }
    }
}
