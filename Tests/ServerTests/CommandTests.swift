import DiskIO
import EtcdClient
import EtcdProto
import Glibc
import Keyspace
import KeyspaceDoubles
import Member
import Server
import StorageDoubles
import SwiftProtobuf
import TestKit
import Testing

extension RunningMembers {
    /// The offline subcommands of `etcd-member`.
    @Suite(
        .timeLimit(.minutes(3)),
        .enabled(if: Programs.member != nil, "etcd-member is not beside the tests")
    )
    struct CommandTests {
        private let directory: ServerTests.TemporaryDirectory

        init() throws {
            directory = try ServerTests.TemporaryDirectory()
        }

        private func path(_ name: String) -> String { "\(directory.path)/\(name)" }

        private func run(_ arguments: String...) async throws -> Program.Outcome {
            try await Program.run(
                try #require(Programs.member),
                arguments,
                directory: directory.path
            )
        }

        /// A bare database with some keys and a compaction.
        private func makeDatabase(_ name: String) throws {
            try makeDatabase(name, (0..<50).map { ("k\($0 % 10)", "value \($0)") })
        }

        private func makeDatabase(_ name: String, _ puts: [(key: String, value: String)]) throws {
            let backend = MemoryBackend()
            let keyspace = try Keyspace(backend: backend)
            for (number, put) in puts.enumerated() {
                var request = InternalRaftRequest()
                request.put = PutRequest(put.key, put.value)
                _ = keyspace.apply(request, index: UInt64(number) + 1, term: 1)
            }
            let batch = try #require(keyspace.sealBatch())
            try backend.commit(batch)
            let file = try FileDisk().open(path(name), .create)
            _ = try SnapshotFile.write(try backend.openView(), to: file)
            file.close()
        }

        private func flip(_ name: String, at offset: Int64) throws {
            let file = try FileDisk().open(path(name), .write)
            defer { file.close() }
            let byte = try #require(try file.read(at: offset, count: 1).first)
            try file.write([byte ^ 1], at: offset)
        }

        @Test
        func `the inspect command reports whether auth is enabled, and the storage version`()
            async throws
        {
            try makeDatabase("plain.db")
            let plain = try await run("inspect", "plain.db", "-w", "json")
            let users = #""authRevision":1,"declaredUsers":"","users":"","leases":0"#
            #expect(
                plain.output == #"{"authentication":"disabled","storageVersion":"",\#(users)}\#n"#
            )
            let backend = MemoryBackend()
            var batch = WriteBatch(number: 1)
            batch.writes = [
                .init(bucket: .auth, key: Array("authEnabled".utf8), value: [1]),
                .init(bucket: .meta, key: MetaKey.storageVersion, value: Array("3.7.0".utf8)),
            ]
            try backend.commit(batch)
            let file = try FileDisk().open(path("auth.db"), .create)
            _ = try SnapshotFile.write(try backend.openView(), to: file)
            file.close()
            #expect(try await run("inspect", "auth.db").output == "enabled, 3.7.0\n")
        }

        @Test
        func `the tail command exports recent changes from a snapshot file or a data directory`()
            async throws
        {
            try makeDatabase("bare.db")
            _ = try await run("snapshot", "restore", "bare.db", "--data-dir=d", "--skip-hash-check")
            for source in ["bare.db", "d"] {
                let tail = try await run("tail", source, "--after=49", "--output=\(source).delta")
                #expect(tail.output.hasPrefix("51, 1, "))
                let bytes: [UInt8] = try FileDisk().read(path("\(source).delta"))
                let delta = try Delta(serializedBytes: bytes)
                #expect(delta.first == 50 && delta.last == 51)
                #expect(delta.events.map(\.kv.modRevision) == [50, 51])
            }
            let refused = try await run("tail", "d", "--after=49")
            #expect(refused.errors.contains("--after needs --output"))
        }

        @Test func `a database without a checksum is restored only with --skip-hash-check`()
            async throws
        {
            try makeDatabase("bare.db")
            let refused = try await run("snapshot", "restore", "bare.db", "--data-dir", "d")
            #expect(refused.status == ExitCode.failure.rawValue)
            #expect(
                refused.errors.contains("snapshot missing hash but --skip-hash-check=false")
            )
            #expect(try FileDisk().status(path("d")) == nil)

            let arguments = ["snapshot", "restore", "bare.db", "--data-dir", "d"]
            let restored = try await Program.run(
                try #require(Programs.member),
                arguments + ["--skip-hash-check"],
                directory: directory.path
            )
            #expect(restored.status == 0)
            #expect(restored.output.contains("50 key versions"))
            #expect(restored.output.contains("revision 51"))
            let hash = try await run("hashkv", "bare.db")
            #expect(try await run("hashkv", "d").output == hash.output)
            #expect(try await run("check", "store", "d").output.hasSuffix("verdict: ok\n"))
            #expect(try await run("check", "wal", "d").output.hasSuffix("verdict: ok\n"))
            let again = try await run(
                "snapshot",
                "restore",
                "bare.db",
                "--data-dir",
                "d",
                "--skip-hash-check"
            )
            #expect(again.status == ExitCode.dataDirectory.rawValue)
            #expect(again.errors.contains("not empty or could not be read"))
        }

        @Test(arguments: ["https://127.0.0.1:2380", "unix://m0:2380", "unixs://m0:2380"])
        func `snapshot restore accepts peer URLs of every scheme`(url: String) async throws {
            try makeDatabase("bare.db")
            let restored = try await run(
                "snapshot",
                "restore",
                "bare.db",
                "--data-dir=d",
                "--skip-hash-check",
                "--initial-cluster=default=\(url)",
                "--initial-advertise-peer-urls=\(url)"
            )
            #expect(restored.status == 0, "\(restored.errors)")
        }

        private func restoreThree(_ more: String...) async throws -> Program.Outcome {
            let arguments = [
                "snapshot", "restore", "bare.db", "--skip-hash-check", "--name=a", "--data-dir=a",
                "--initial-cluster=a=http://localhost:2380,b=http://b:2380,c=http://c:2380",
            ]
            let program = try #require(Programs.member)
            return try await Program.run(program, arguments + more, directory: directory.path)
        }

        @Test(arguments: [("lmdb", "store/rows.mdb"), ("bbolt", "snap/db")])
        func `a restore of several members gives each a copy of the database`(
            backend: String,
            file: String
        ) async throws {
            try makeDatabase("bare.db")
            let restored = try await restoreThree("--backend=\(backend)", "b=b", "c=x=y,z")
            #expect(restored.status == 0, "\(restored.errors)")
            let members = ["a", "b", "x=y,z"]
            let databases = try members.map { try FileDisk().read(path("\($0)/member/\(file)")) }
            #expect(Set(databases).count == 1)
            let log = "member/wal/0000000000000000-0000000000000000.wal"
            let logs = try members.map { try FileDisk().read(path("\($0)/\(log)")) }
            #expect(Set(logs).count == 3)
        }

        @Test(arguments: [
            ["b"], ["b="], ["d=d"], ["a=e"], ["b=a"], ["b=a/b"], ["b=a.restoring"],
            ["b=b", "c=./b/"], ["b=b", "b=c"], ["b=b", "--wal-dir=w"], ["b=bare.db"],
        ])
        func `a multi-member restore with an invalid NAME=DIR argument fails and writes nothing`(
            more: [String]
        ) async throws {
            try makeDatabase("bare.db")
            let refused = try await restoreThree(more[0], more.count > 1 ? more[1] : "-w=json")
            #expect(refused.status != 0)
            #expect(try FileDisk().list(directory.path) == ["bare.db"])
        }

        @Test
        func `a database that was damaged after its restore is detected at startup`() async throws {
            try makeDatabase("bare.db")
            _ = try await run("snapshot", "restore", "bare.db", "--data-dir=d", "--skip-hash-check")
            let file = try FileDisk().open(path("d/member/store/rows.mdb"), .write)
            let size = Int(try file.size())
            try file.write([UInt8](repeating: 0xFF, count: size - 8_192), at: 8_192)
            let started = try await run(
                "--data-dir=d",
                "--listen-client-urls=http://127.0.0.1:0",
                "--advertise-client-urls=http://127.0.0.1:1",
                "--listen-peer-urls=http://127.0.0.1:0"
            )
            #expect(started.status == ExitCode.corruption.rawValue, "\(started.errors)")
            #expect(try FileDisk().status(path("d/member/verified")) == nil)
        }

        @Test
        func `the leftovers of an interrupted restore do not block the next one`() async throws {
            try makeDatabase("bare.db")
            try FileDisk().createDirectory(path("d.restoring/member/store"))
            let file = try FileDisk().open(path("d.restoring/member/store/rows.mdb"), .create)
            file.close()
            let restored = try await run(
                "snapshot",
                "restore",
                "bare.db",
                "--data-dir",
                "d",
                "--skip-hash-check"
            )
            #expect(restored.status == 0)
            #expect(try FileDisk().status(path("d.restoring")) == nil)
        }

        @Test func `a damaged snapshot fails its check and is not restored`() async throws {
            try makeDatabase("bare.db")
            #expect(try await run("check", "snapshot", "bare.db").status == 0)
            // Corrupt the ID of every page except the two meta pages.
            let size = try #require(try FileDisk().status(path("bare.db"))?.size)
            for page in stride(from: Int64(8192), to: size, by: 4096) {
                try flip("bare.db", at: page)
            }
            let checked = try await run("check", "snapshot", "bare.db")
            #expect(checked.status == ExitCode.corruption.rawValue)
            let restored = try await run(
                "snapshot",
                "restore",
                "bare.db",
                "--data-dir",
                "d",
                "--skip-hash-check"
            )
            #expect(restored.status == ExitCode.corruption.rawValue)
            #expect(restored.errors.contains("is damaged at page"))
            #expect(try FileDisk().status(path("d")) == nil)

            let file = try FileDisk().open(path("text"), .create)
            try file.write(Array("not a database at all".utf8), at: 0)
            file.close()
            let text = try await run("snapshot", "status", "text")
            #expect(text.status == ExitCode.corruption.rawValue)
            #expect(text.errors.contains("no valid meta page"))
        }

        @Test func `the check command detects a damaged WAL and a damaged database`() async throws {
            try makeDatabase("bare.db")
            _ = try await run(
                "snapshot",
                "restore",
                "bare.db",
                "--data-dir",
                "d",
                "--skip-hash-check"
            )
            let segment = "d/member/wal/0000000000000000-0000000000000000.wal"
            try flip(segment, at: 150)
            let log = try await run("check", "wal", "d")
            #expect(log.status == ExitCode.corruption.rawValue)
            #expect(log.output.contains("DAMAGED"))
            #expect(log.output.contains("at byte"))

            let data = "d/member/store/rows.mdb"
            let size = try #require(try FileDisk().status(path(data))?.size)
            for page in stride(from: Int64(8192), to: size, by: 4096) {
                for offset in 0..<64 { try flip(data, at: page + 16 + Int64(offset)) }
            }
            let store = try await run("check", "store", "d")
            #expect(store.status == ExitCode.corruption.rawValue)
        }

        @Test func `snapshot usage ignores the empty row with which a restore raised the revision`()
            async throws
        {
            let backend = MemoryBackend()
            let keyspace = try Keyspace(backend: backend)
            var request = InternalRaftRequest()
            request.put = PutRequest("/a/b", "v")
            _ = keyspace.apply(request, index: 1, term: 1)
            var batch = try #require(keyspace.sealBatch())
            batch.records.append(WriteBatch.Record(key: RecordKey(Revision(main: 1000)), value: []))
            try backend.commit(batch)
            let file = try FileDisk().open(path("raised.db"), .create)
            _ = try SnapshotFile.write(try backend.openView(), to: file)
            file.close()
            let usage = try await run("snapshot", "usage", "raised.db", "--write-out=json")
            let totals = #""keys":1,"liveBytes":5,"historyBytes":0,"recentWrites":1"#
            #expect(usage.output == #"{"prefix":"L2Ev",\#(totals)}\#n"#)
        }

        @Test func `snapshot get prints a key's value, and snapshot diff lists the changed keys`()
            async throws
        {
            let many = (0..<250).map { (key: "n\($0)", value: "v") }
            let flag = (key: "--help", value: "3")
            try makeDatabase("old.db", many + [flag, ("gone", "1"), ("other", "")])
            try makeDatabase(
                "new.db",
                many + [flag, ("n77", "w"), ("other", "4"), ("two\nlines", "")]
            )
            #expect(try await run("snapshot", "get", "new.db", "n77").output == "w\n")
            #expect(try await run("snapshot", "get", "old.db", "other").output == "\n")
            #expect(try await run("snapshot", "get", "--", "old.db", "--help").output == "3\n")
            let absent = try await run("snapshot", "get", "new.db", "gone")
            #expect(absent.status == ExitCode.failure.rawValue)
            #expect(absent.errors.contains("there is no key gone"))
            let created = try await run("snapshot", "get", "--creations", "new.db", "n77")
            #expect(created.output == #"{"key":"bjc3","createRevision":79}\#n"#)
            let changes = try await run("snapshot", "diff", "old.db", "new.db")
            #expect(changes.output == "- gone\n~ n77\n~ other\n+ two\\x0alines\n")
            let exact = try await run(
                "snapshot",
                "diff",
                "old.db",
                "new.db",
                "--prefix=t",
                "--write-out=json"
            )
            #expect(
                exact.output
                    == "{\"change\":\"+\",\"key\":\"dHdvCmxpbmVz\",\"after\":\"\"}\n"
            )
            let gone = try await run(
                "snapshot",
                "diff",
                "old.db",
                "new.db",
                "--prefix=g",
                "--write-out=json"
            )
            #expect(gone.output.hasSuffix(",\"before\":\"MQ==\",\"modRevision\":253}\n"))
        }

        @Test
        func `invalid subcommands and flags get an error that explains the problem`() async throws {
            let unknown = try await run("snapshot", "stats", "x")
            #expect(unknown.status == ExitCode.configuration.rawValue)
            #expect(unknown.errors.contains("commands are: snapshot status, snapshot restore"))
            let flag = try await run("snapshot", "restore", "x", "--bump-revison", "1")
            #expect(flag.errors.contains("did you mean --bump-revision?"))
            let alone = try await run("snapshot", "restore", "x", "--mark-compacted")
            #expect(alone.errors.contains("--mark-compacted requires --bump-revision"))
            let absent = try await run("check", "wal", "nowhere")
            #expect(absent.errors.contains("nowhere"))
            let help = try await run("snapshot", "--help")
            #expect(help.status == 0)
            #expect(help.output.contains("--skip-hash-check"))
        }

        @Test(.realEtcd)
        func `a snapshot saved by etcd has the same status as in etcdctl, and is restored`()
            async throws
        {
            try await RealEtcd.with(data: path("real")) { etcd in
                for number in 0..<30 { try await etcd.control(["put", "k\(number % 7)", "v"]) }
                try await etcd.control(["del", "k3"])
                try await etcd.control(["compact", "20"])
                try await etcd.control(["snapshot", "save", path("saved.db")])
            }
            let json = try await RealEtcd.control([
                "snapshot", "status", path("saved.db"), "-w", "json",
            ])
            let found = try #require(json.output.firstMatch(of: #/"totalKey":([0-9]+)/#))
            let rows = try #require(Int(found.1))
            for format in ["simple", "table", "json", "fields"] {
                let theirs = try await RealEtcd.control([
                    "snapshot", "status", path("saved.db"), "-w", format,
                ])
                let ours = try await run("snapshot", "status", "saved.db", "-w", format)
                // Before 3.7, etcd counts the rows of all buckets. Six keys are left.
                let counted = theirs.output.replacing(" \(rows) |", with: "  6 |")
                    .replacing(#/(, |"totalKey":|"Keys" : )([0-9]+)(?=[,\n])/#) { match in
                        Int(match.2) == rows ? "\(match.1)6" : String(match.0)
                    }
                #expect(ours.output == counted, "\(format)")
            }
            let restored = try await run("snapshot", "restore", "saved.db", "--data-dir", "d")
            #expect(restored.status == 0)
            let hash = try await run("hashkv", "saved.db")
            #expect(try await run("hashkv", "d").output == hash.output)

            try flip("saved.db", at: 9_000)
            let damaged = try await run("snapshot", "restore", "saved.db", "--data-dir", "e")
            #expect(damaged.status == ExitCode.corruption.rawValue)
            #expect(damaged.errors.contains("expected sha256"))
            #expect(try FileDisk().status(path("e")) == nil)
            #expect(try FileDisk().status(path("e.restoring")) == nil)
        }
    }
}
