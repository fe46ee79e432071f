import DiskIO
import EtcdClient
import EtcdProto
import FoundationEssentials
import Glibc
import Keyspace
import KeyspaceDoubles
import Member
import NIOCore
import NIOPosix
import Server
import TestKit
import Testing

extension RunningMembers {
    /// A member with damaged records, and `snapshot salvage --drop-damaged`. The member is restored
    /// from a snapshot, so its WAL cannot rebuild them.
    @Suite(
        .timeLimit(.minutes(3)),
        .enabled(if: Programs.member != nil, "etcd-member is not beside the tests")
    )
    struct SalvageTests {
        private let directory: ServerTests.TemporaryDirectory
        private let disk = FileDisk()
        private let padding = String(repeating: "x", count: 1_000)

        init() throws { directory = try ServerTests.TemporaryDirectory() }

        private func path(_ name: String) -> String { "\(directory.path)/\(name)" }

        private func run(_ arguments: String...) async throws -> Program.Outcome {
            try await Program.run(
                try #require(Programs.member),
                arguments,
                directory: directory.path
            )
        }

        /// Revisions 2 to 7.
        private func restore() async throws {
            let backend = MemoryBackend()
            let keyspace = try Keyspace(backend: backend)
            let puts = [
                ("small", "old-small"), ("large", "old-large" + padding), ("other", "intact"),
                ("small", "new-small"), ("large", "new-large" + padding), ("last", "newest"),
            ]
            var requests = puts.map { key, value in
                var request = InternalRaftRequest()
                request.put = PutRequest(key, value)
                return request
            }
            requests.append(InternalRaftRequest())
            requests[puts.count].authRoleAdd.name = "some-role"
            for (number, request) in requests.enumerated() {
                _ = keyspace.apply(request, index: UInt64(number) + 1, term: 1)
            }
            try backend.commit(try #require(keyspace.sealBatch()))
            _ = try SnapshotFile.save(try backend.openView(), to: disk.open(path("a.db"), .create))
            try #require(try await run("snapshot", "restore", "a.db", "--data-dir=d").status == 0)
        }

        /// Changes a byte wherever the text is stored.
        private func damage(_ text: String, offset: Int = 0) throws {
            var count = 0
            for name in try disk.list(path("d/member/store")) {
                let file = try disk.open(path("d/member/store/\(name)"), .write)
                let bytes = try disk.read(file.path)
                for at in bytes.ranges(of: Array(text.utf8)).map({ $0.lowerBound + offset }) {
                    try file.write([bytes[at] ^ 1], at: Int64(at))
                    count += 1
                }
            }
            try #require(count > 0)
        }

        private func salvage(_ flag: String) async throws -> Program.Outcome {
            try await run("snapshot", "salvage", "--data-dir=d", "--output=s.db", "-w=json", flag)
        }

        /// The start of each key's value in the salvaged snapshot.
        private func salvaged(at revision: Int64 = 0) throws -> [String: String] {
            let view = try SnapshotView(of: disk.open(path("s.db"), .read))
            var request = RangeRequest()
            (request.key, request.rangeEnd, request.revision) = (Data([0]), Data([0]), revision)
            let found = try Keyspace(backend: ReadOnlyBackend(view)).range(request).kvs
            return Dictionary(
                uniqueKeysWithValues: found.map {
                    (
                        String(decoding: $0.key, as: UTF8.self),
                        String(decoding: $0.value.prefix(9), as: UTF8.self)
                    )
                }
            )
        }

        private let all = [
            "small": "new-small", "large": "new-large", "other": "intact", "last": "newest",
        ]

        @Test(arguments: ["small", "large"])
        func `a salvage names a damaged key, and has no value of it`(key: String) async throws {
            try await restore()
            try damage("new-\(key)")
            for command in [
                ["check", "store", "d"], ["hashkv", "d"], ["hashkv", "d", "--rev=3"],
            ] {
                let read = try await Program.run(
                    try #require(Programs.member),
                    command,
                    directory: directory.path
                )
                #expect(read.status == ExitCode.corruption.rawValue, "\(command)")
            }
            let refused = try await salvage("--skip-damage")
            #expect(refused.status == ExitCode.corruption.rawValue)
            #expect(refused.errors.contains("--drop-damaged"))
            let saved = try await salvage("--drop-damaged")
            #expect(saved.errors == "lost: key \(key)\n")
            #expect(saved.output.contains(#""lost":"key \#(key)","newestRevision":7"#))
            #expect(try salvaged() == all.filter { $0.key != key })
            #expect(throws: EtcdError.compacted) { try salvaged(at: 4) }
            #expect(try await run("snapshot", "restore", "s.db", "--data-dir=e").status == 0)
        }

        @Test func `a salvage loses nothing if only history is damaged`() async throws {
            try await restore()
            try damage("old-small")
            try damage("old-large")
            let saved = try await salvage("--drop-damaged")
            #expect(saved.status == 0 && saved.errors.isEmpty && !saved.output.contains("lost"))
            #expect(try salvaged() == all)
        }

        @Test func `a salvage ends before a record whose key is unknown`() async throws {
            try await restore()
            // The key ends eight bytes before the value.
            try damage("new-small", offset: -9)
            let saved = try await salvage("--drop-damaged")
            #expect(saved.errors == "lost: all changes after revision 3\n")
            #expect(saved.output.contains(#""revision":3,"#))
            #expect(try salvaged() == ["small": "old-small", "large": "old-large"])
        }

        @Test func `a salvage refuses damaged roles`() async throws {
            try await restore()
            try damage("some-role")
            let refused = try await salvage("--drop-damaged")
            #expect(refused.status == ExitCode.corruption.rawValue)
            #expect(refused.errors.contains("users or roles are damaged"))
            #expect(try disk.status(path("s.db")) == nil)
        }

        private func start(log: String) throws -> (ChildProcess, EtcdClient) {
            let urls = FreePorts.find(2).map { "http://127.0.0.1:\($0)" }
            let flags = [
                "--data-dir=\(path("d"))", "--listen-client-urls=\(urls[0])",
                "--advertise-client-urls=\(urls[0])", "--listen-peer-urls=\(urls[1])",
            ]
            let member = try ChildProcess(try #require(Programs.member), flags, output: path(log))
            return (
                member, EtcdClient(endpoint: urls[0], group: MultiThreadedEventLoopGroup.singleton)
            )
        }

        @Test(arguments: ["range", "snapshot", "hash"])
        func `a member exits when it meets a damaged value, and does not start again`(read: String)
            async throws
        {
            try await restore()
            try damage("new-large")
            let (member, client) = try start(log: "first")
            #expect(try await member.waits(for: "ready to serve client requests"))
            _ = try await client.put(PutRequest("written", "after it"))
            await #expect(throws: (any Error).self) {
                switch read {
                case "range":
                    var request = RangeRequest()
                    request.key = Data("large".utf8)
                    _ = try await client.range(request)
                case "hash": _ = try await client.hashKV(revision: 0)
                default:
                    var stream = try await client.snapshot(timeout: .seconds(30)).get()
                    while try await stream.next().get() != nil {}
                }
            }
            await client.close()
            #expect(member.wait() == ExitCode.corruption.rawValue)
            #expect(member.output.contains("the value of revision 6"))
            let (again, unused) = try start(log: "second")
            await unused.close()
            #expect(again.wait() == ExitCode.corruption.rawValue)
            #expect(try await salvage("--drop-damaged").errors == "lost: key large\n")
            #expect(try salvaged()["written"] == "after it")
        }

        @Test func `a value file that is truncated under a member counts as damage`() async throws {
            try await restore()
            let (member, client) = try start(log: "first")
            #expect(try await member.waits(for: "ready to serve client requests"))
            try disk.open(path("d/member/store/00000001.values"), .write).truncate(to: 0)
            await #expect(throws: (any Error).self) { try await client.hashKV(revision: 0) }
            await client.close()
            #expect(member.wait() == ExitCode.diskFailure.rawValue)
            let (again, unused) = try start(log: "second")
            await unused.close()
            #expect(again.wait() == ExitCode.corruption.rawValue)
        }

        @Test func `a member puts a deleted value file back`() async throws {
            try await restore()
            let (member, client) = try start(log: "first")
            #expect(try await member.waits(for: "ready to serve client requests"))
            try disk.remove(path("d/member/store/00000001.values"))
            #expect(try await member.waits(for: "wrote a deleted database file again"))
            await client.close()
            member.signal(SIGKILL)
            _ = member.wait()
            #expect(try await run("check", "store", "d").status == 0)
        }
    }
}
