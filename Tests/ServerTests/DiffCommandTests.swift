import DiskIO
import EtcdClient
import EtcdProto
import FoundationEssentials
import Keyspace
import KeyspaceDoubles
import Member
import Server
import SwiftProtobuf
import TestKit
import Testing

extension RunningMembers {
    /// `etcd-member snapshot diff`, with each kind of side, against a keyspace's own ranges.
    @Suite(
        .timeLimit(.minutes(3)),
        .enabled(if: Programs.member != nil, "etcd-member is not beside the tests")
    )
    struct DiffCommandTests {
        private let directory: ServerTests.TemporaryDirectory
        private let backend = MemoryBackend()
        private let keyspace: Keyspace
        private let disk = FileDisk()

        /// Saves revision 31 as `base.db`, revision 61 as `last.db`, and the changes between them
        /// in `deltas`. Some writes repeat a value, and the values overflow the scratch buffer.
        init() throws {
            directory = try ServerTests.TemporaryDirectory()
            keyspace = try Keyspace(backend: backend)
            var delta = Delta()
            (delta.first, delta.last) = (32, 61)
            for step in 0..<60 {
                let key = "k\(step * 3 % 7)"
                var request = InternalRaftRequest()
                var event = Event()
                if step % 4 == 3, try pairs(at: 0)[key] != nil {
                    request.deleteRange.key = Data(key.utf8)
                    (event.type, event.kv.key) = (.delete, Data(key.utf8))
                } else {
                    let value = String(repeating: "\(step / 10 % 2)", count: 100_000)
                    request.put = PutRequest(key, value)
                }
                _ = keyspace.apply(request, index: UInt64(step) + 1, term: 1)
                if let pair = try pairs(at: 0)[key] { event.kv = pair }
                event.kv.modRevision = keyspace.revision
                if step >= 30 { delta.events.append(event) }
                if step == 29 { try save("base.db") }
            }
            try save("last.db")
            try disk.createDirectory(path("deltas"))
            try disk.replace(path("deltas/1"), with: try delta.serializedBytes())
        }

        private func path(_ name: String) -> String { "\(directory.path)/\(name)" }

        private func save(_ name: String) throws {
            let batch = try #require(keyspace.sealBatch())
            try backend.commit(batch)
            let file = try disk.open(path(name), .create)
            defer { file.close() }
            _ = try SnapshotFile.write(try backend.openView(), to: file)
            keyspace.committed(batch.number)
        }

        private func range(at revision: Int64) throws -> RangeResponse {
            var request = RangeRequest()
            (request.key, request.rangeEnd, request.revision) = (Data([0]), Data([0]), revision)
            return try keyspace.range(request)
        }

        private func pairs(at revision: Int64) throws -> [String: KeyValue] {
            let named = try range(at: revision).kvs.map { pair in
                (String(decoding: pair.key, as: UTF8.self), pair)
            }
            return Dictionary(uniqueKeysWithValues: named)
        }

        private struct Line: Decodable, Equatable {
            let change: String
            let key: Data
            let before: Data?
            let after: Data?
            let modRevision: Int64?
        }

        private func expected(from: Int64, to: Int64) throws -> [Line] {
            let (old, new) = (try pairs(at: from), try pairs(at: to))
            let keys = Set(old.keys).union(new.keys).filter { old[$0]?.value != new[$0]?.value }
            return keys.sorted().map { key in
                Line(
                    change: old[key] == nil ? "+" : new[key] == nil ? "-" : "~",
                    key: Data(key.utf8),
                    before: old[key]?.value,
                    after: new[key]?.value,
                    modRevision: old[key]?.modRevision
                )
            }
        }

        private func run(_ words: String) async throws -> Program.Outcome {
            let arguments = "snapshot diff --scratch=scratch -w json \(words)".split(separator: " ")
            return try await Program.run(
                try #require(Programs.member),
                arguments.map(String.init),
                directory: directory.path
            )
        }

        private func diff(_ words: String) async throws -> [Line] {
            let outcome = try await run(words)
            try #require(outcome.status == 0, "\(outcome.errors)")
            return try outcome.output.split(separator: "\n").map { line in
                try JSONDecoder().decode(Line.self, from: Data(line.utf8))
            }
        }

        @Test(arguments: [(5, 20), (24, 40), (31, 61), (58, 37), (43, 50)] as [(Int64, Int64)])
        func `every kind of side gives the differences between two revisions`(
            from: Int64,
            to: Int64
        )
            async throws
        {
            try disk.createDirectory(path("pages"))
            try disk.replace(path("pages/0"), with: try range(at: from).serializedBytes())
            let (old, new) = ("--old-revision=\(from)", "--new-revision=\(to)")
            let wanted = try expected(from: from, to: to)
            #expect(!wanted.isEmpty)
            for sides in [
                "last.db last.db \(old) \(new)",
                "base.db base.db --old-deltas=deltas --new-deltas=deltas \(old) \(new)",
                "last.db base.db --new-deltas=deltas \(old) \(new)",
                "pages base.db --new-deltas=deltas \(new)",
            ] {
                let isRight = try await diff(sides) == wanted
                #expect(isRight, "\(sides)")
            }
        }

        @Test func `only the keys in the given ranges are compared`() async throws {
            // The key k1, and the keys from k4 on.
            let found = try await diff("last.db last.db --old-revision=1 --ranges=azE=:,azQ=:AA==")
            let all = try expected(from: 1, to: 61).map { String(decoding: $0.key, as: UTF8.self) }
            let keys = found.map { String(decoding: $0.key, as: UTF8.self) }
            #expect(keys == all.filter { $0 == "k1" || $0 >= "k4" })
            #expect(!keys.isEmpty && keys.count < all.count)
        }

        @Test func `a revision that the files lack is refused`() async throws {
            let short = try await run("base.db base.db --new-revision=40 --old-revision=5")
            #expect(short.errors.contains("the data ends at revision 31"))
            var request = InternalRaftRequest()
            request.compaction.revision = 50
            _ = keyspace.apply(request, index: 61, term: 1)
            try save("compacted.db")
            let compacted = try await run("compacted.db compacted.db --old-revision=49")
            #expect(compacted.errors.contains("revision 49 is compacted"))
        }
    }
}
