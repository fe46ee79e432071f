import DiskIO
import EtcdProto
import Foundation
import Keyspace
import KeyspaceDoubles
import LMDBStore
import Member
import Raft
import Storage
import StorageDoubles
import SwiftProtobuf
import TestKit
import Testing

/// Keyspaces to snapshot files and back.
@Suite struct SnapshotTests {
    /// A row of any bucket.
    struct Row: Equatable {
        let key: [UInt8]
        let value: [UInt8]
    }

    static let kinds = ["memory", "lmdb"]

    private static func copy(_ bytes: Span<UInt8>) -> [UInt8] { bytes.indices.map { bytes[$0] } }

    private static func rows(_ view: any BackendView) throws -> [Bucket: [Row]] {
        var rows: [Bucket: [Row]] = [:]
        for bucket in Bucket.allCases {
            rows[bucket] = []
            try view.scan(bucket, from: []) { key, value in
                rows[bucket]?.append(Row(key: copy(key), value: copy(value)))
                return true
            }
        }
        return rows
    }

    /// A keyspace with an owner that seals and commits as a member does.
    final class Owner {
        let backend: any Backend
        private(set) var keyspace: Keyspace
        private var random: Generator
        private var index: UInt64 = 0

        init(_ backend: any Backend, _ seed: Seed) throws {
            self.backend = backend
            keyspace = try Keyspace(backend: backend)
            random = seed.generator()
        }

        func key() -> String { "registry/\(random.below(200))" }

        func put(_ key: String, _ value: [UInt8], lease: Int64 = 0) {
            apply { request in
                request.put.key = Data(key.utf8)
                request.put.value = Data(value)
                request.put.lease = lease
            }
        }

        private var leases: [Int64] = []

        func grant(_ lease: Int64) {
            apply { request in
                request.leaseGrant.id = lease
                request.leaseGrant.ttl = 60
            }
            leases.append(lease)
        }

        func apply(_ fill: (inout InternalRaftRequest) -> Void) {
            index += 1
            var request = InternalRaftRequest()
            fill(&request)
            _ = keyspace.apply(request, index: index, term: 3)
        }

        func write(_ rows: [(bucket: Bucket, key: [UInt8], value: [UInt8]?)]) {
            index += 1
            keyspace.applyBucketWrites(rows, index: index, term: 3)
        }

        func addUser(_ name: String, hash: [UInt8]) {
            apply {
                $0.authUserAdd.name = name
                $0.authUserAdd.hashedPassword = Data(hash).base64EncodedString()
            }
        }

        /// Some random entries, and a commit.
        func work(_ entries: Int) throws {
            for _ in 0..<entries {
                switch random.below(20) {
                case 0: apply { $0.deleteRange.key = Data(key().utf8) }
                case 1:
                    let below = keyspace.revision - Int64(random.below(50))
                    apply { $0.compaction.revision = below }
                case 2: put(key(), random.bytes(random.below(20_000)))
                case 3: grant(Int64(random.below(1_000)) + 1)
                case 6: put(key(), random.bytes(20), lease: leases.last ?? 0)
                case 4: write([(.alarm, random.bytes(4), [])])
                case 5: addUser("u\(random.below(9))", hash: random.bytes(90))
                default: put(key(), random.bytes(random.below(300)))
                }
            }
            for _ in 0..<random.below(4) { _ = keyspace.compactStep() }
            try commit()
        }

        func commit() throws {
            guard let batch = keyspace.sealBatch() else { return }
            try backend.commit(batch)
            keyspace.committed(batch.number)
        }
    }

    /// The records of members as a member would write them.
    static let memberRows: [(bucket: Bucket, key: [UInt8], value: [UInt8]?)] = {
        let members = [
            MemberInfo(
                id: MemberID(rawValue: 0x8e9e_05c5_2164_694d),
                peerURLs: ["http://localhost:2380"],
                name: "a",
                clientURLs: ["http://localhost:2379"]
            ),
            MemberInfo(id: MemberID(rawValue: 0xFFFF), peerURLs: ["http://b:1"], isLearner: true),
        ]
        return members.map { (.members, Array($0.id.description.utf8), $0.json) } + [
            (.membersRemoved, Array("77".utf8), Array("removed".utf8)),
            (.cluster, Array("clusterVersion".utf8), Array("3.5.0".utf8)),
            (
                .meta, MetaKey.confState,
                Array(
                    #"{"voters":[10276657743932975437],"learners":[65535],"auto_leave":false}"#.utf8
                )
            ),
        ]
    }()

    private func openBackend(_ kind: String, _ directory: String) throws -> any Backend {
        if kind == "memory" { return MemoryBackend() }
        try FileDisk().createDirectory(directory)
        return try LMDBBackend(directory: directory, mapSize: 1 << 28)
    }

    @Test(arguments: kinds, Seed.batch(8))
    func `a snapshot file taken during writes loads into another backend unchanged`(
        kind: String,
        seed: Seed
    ) async throws {
        let directory = try TemporaryDirectory("member-snapshot")
        defer { directory.remove() }
        let backend = try openBackend(kind, "\(directory.path)/first")
        let owner = try Owner(backend, seed)
        owner.write(Self.memberRows)
        for _ in 0..<5 { try owner.work(200) }

        let view = try backend.openView()
        let before = try Self.rows(view)
        let hash = try owner.keyspace.hashKV(at: 0)
        let index = owner.keyspace.consistentIndex
        let leases = owner.keyspace.allLeases
        #expect(leases.contains { !$0.sortedKeys.isEmpty })
        let file = try FileDisk().open("\(directory.path)/snapshot.db", .create)
        let written = Task {
            defer { view.close() }
            return try SnapshotFile.write(view, to: file)
        }
        for _ in 0..<10 { try owner.work(100) }
        let summary = try await written.value
        #expect(owner.keyspace.consistentIndex > index)
        #expect(summary.consistentIndex.rawValue == index)
        #expect(summary.term.rawValue == 3)
        #expect(summary.confState?.voters == [NodeID(rawValue: 10_276_657_743_932_975_437)])
        #expect(summary.confState?.learners == [NodeID(rawValue: 65_535)])
        #expect(summary.revision == hash.hashedRevision)
        #expect(summary.versionCount == before[.key]?.count)
        #expect(try summary.size == file.size())

        let second = try openBackend(kind, "\(directory.path)/second")
        #expect(try SnapshotFile.load(file, into: second) == summary)
        let after = try Self.rows(second.openView())
        for bucket in Bucket.allCases { #expect(after[bucket] == before[bucket], "\(bucket)") }
        let keyspace = try Keyspace(backend: second)
        #expect(try keyspace.hashKV(at: 0) == hash)
        #expect(keyspace.consistentIndex == index)
        #expect(keyspace.bucketEntries(.members).count == 2)
        #expect(keyspace.allLeases.map(\.id) == leases.map(\.id))
        #expect(keyspace.allLeases.map(\.sortedKeys) == leases.map(\.sortedKeys))
        let names = try BoltReader(file).bucketNames
        #expect(Set(names) == Set(Bucket.allCases.map(\.rawValue)))
        backend.close()
        second.close()
    }

    @Test(arguments: kinds, Seed.batch(4))
    func `a streamed snapshot arrives intact however it is split`(kind: String, seed: Seed) throws {
        let directory = try TemporaryDirectory("member-snapshot")
        defer { directory.remove() }
        let backend = try openBackend(kind, "\(directory.path)/first")
        let second = try openBackend(kind, "\(directory.path)/second")
        defer { for each in [backend, second] { each.close() } }
        let owner = try Owner(backend, seed)
        owner.write(Self.memberRows)
        try owner.work(500)
        let view = try backend.openView()
        let encoder = SnapshotStream.Encoder(view)
        let snapshot = try encoder.snapshot(data: [])
        #expect(snapshot.index.rawValue == owner.keyspace.consistentIndex)
        #expect(snapshot.confState.learners == [NodeID(rawValue: 65_535)])
        try owner.work(100)

        var random = seed.generator()
        var loader = try SnapshotStream.Loader(into: second)
        while case let piece = try encoder.next(size: random.below(2000)), !piece.isEmpty {
            let cut = random.below(piece.count)
            try loader.add(Array(piece[..<cut]))
            try loader.add(Array(piece[cut...]))
        }
        try loader.finish(as: snapshot)
        #expect(try Self.rows(second.openView()) == Self.rows(view))
    }

    /// The rows fill several transactions of a load, and some are larger than a page.
    @Test(arguments: kinds)
    func `a large snapshot's pages equal its file, and it loads intact`(kind: String) throws {
        let directory = try TemporaryDirectory("member-snapshot")
        defer { directory.remove() }
        let first = MemoryBackend()
        var batch = WriteBatch(number: 1)
        // A tombstone's record is valid whatever its revision.
        batch.records = (2..<1500).map { (main: Int) in
            let name = [UInt8](repeating: UInt8(main % 251), count: main * 4099 % 20_000 + 1)
            let key = RecordKey(Revision(main: Int64(main)), isTombstone: true)
            return WriteBatch.Record(key: key, value: Record.tombstone(of: name))
        }
        batch.writes = [.init(bucket: .alarm, key: [1], value: [2, 3])]
        try first.commit(batch)
        let view = try first.openView()
        let disk = MemoryDisk()
        let file = try disk.open("/snapshot", .create)
        let summary = try SnapshotFile.write(view, to: file)
        #expect(summary.size > 12 << 20)

        let pages = try SnapshotPages(of: view, isDescribed: false)
        var sent: [UInt8] = []
        while case let piece = try pages.next(), !piece.isEmpty { sent += piece }
        #expect(pages.size == summary.size)
        let isSame = try sent.hasSameBytes(as: disk.read("/snapshot"))
        #expect(isSame)

        let second = try openBackend(kind, "\(directory.path)/second")
        defer { second.close() }
        var versions = StoreHash.Versions()
        let loaded = try SnapshotFile.load(file, into: second, version: { versions.add($0, $1) })
        #expect(loaded == summary)
        #expect(try StoreHash.run(on: second.openView()) == StoreHash.run(on: view))
        #expect(try versions.value == StoreHash.ofVersions(upTo: summary.revision, in: view))
    }

    /// `Tests/FixtureTools/record-snapshot-stream` records the request's body. Members of both
    /// releases run side by side during an upgrade, so the same rows must also be sent as the same
    /// bytes.
    @Test(arguments: [previousRelease])
    func `an older release's snapshot stream loads, and re-encodes unchanged`(release: String)
        async throws
    {
        let directory = try await unpackRelease(release, only: ["snapshot-stream"])
        defer { directory.remove() }
        let body = try readFile("\(directory.path)/snapshot-stream")
        let length: Int = body.prefix(8).reduce(0) { $0 << 8 | Int($1) }
        let end = 8 + length
        let message = try Raft.Message(decoding: body[8..<end])
        let snapshot = try #require(message.snapshot)
        let stream = Array(body[end...])

        let backend = MemoryBackend()
        var loader = try SnapshotStream.Loader(into: backend)
        try loader.add(stream)
        try loader.finish(as: snapshot)

        let encoder = SnapshotStream.Encoder(try backend.openView())
        #expect(try encoder.snapshot(data: snapshot.data) == snapshot)
        #expect(try encoder.next(size: 1 << 24) == stream)
        #expect(message.encoded() == Array(body[8..<end]))

        let keyspace = try Keyspace(backend: backend)
        #expect(keyspace.revision == 5)
        #expect(keyspace.allLeases.map(\.sortedKeys.count) == [1])
        #expect(keyspace.bucketEntries(.members).count == 2)
        #expect(keyspace.bucketEntries(.authUsers).count == 1)
    }

    /// `record_described_snapshot` in `Tests/FixtureTools/make-fixture` records the response. An
    /// operator and its members can be of different releases, so both must compute the same digest.
    @Test(arguments: [previousRelease])
    func `an older release's described snapshot has the digest that this release computes`(
        release: String
    ) async throws {
        let directory = try await unpackRelease(release, only: ["described-snapshot"])
        defer { directory.remove() }
        let path = "\(directory.path)/described-snapshot"
        var body: [UInt8] = try readFile("\(path)/body")
        var database: [UInt8] = []
        var field: [UInt8] = []
        // A gRPC message follows a byte of flags and four bytes of length.
        while !body.isEmpty {
            let length: Int = body[1..<5].reduce(0) { $0 << 8 | Int($1) }
            let response = try SnapshotResponse(serializedBytes: Array(body[5..<(5 + length)]))
            database.append(contentsOf: response.blob)
            field.append(contentsOf: response.unknownFields.data)
            body.removeFirst(5 + length)
        }

        let stored = try #require(SnapshotDescription(field: field))
        let reportedHash = String(decoding: try readFile("\(path)/hash"), as: UTF8.self)
        #expect(String(stored.hash) == reportedHash)
        #expect(stored.revision == 5)
        #expect(stored.compactRevision == 3)
        #expect(stored.keys == 2)
        #expect(stored.leases == 1)
        var check = BoltStreamCheck(named: "stream")
        try check.add(database)
        let digest = try check.finish()
        #expect(digest == stored.rows)

        let file = try MemoryDisk().open("/db", .create)
        try file.write(database, at: 0)
        let pages = try SnapshotPages(of: try SnapshotView(of: file), isDescribed: true)
        #expect(pages.description?.field == field)
    }

    @Test func `a snapshot stream that is truncated, too long or has the wrong index is refused`()
        throws
    {
        let backend = MemoryBackend()
        let owner = try Owner(backend, try #require(Seed.batch(1).first))
        try owner.work(20)
        let encoder = SnapshotStream.Encoder(try backend.openView())
        let snapshot = try encoder.snapshot(data: [])
        let whole = try encoder.next(size: 1 << 24)
        func load(_ bytes: [UInt8], as expected: Snapshot) throws {
            var loader = try SnapshotStream.Loader(into: MemoryBackend())
            try loader.add(bytes)
            try loader.finish(as: expected)
        }
        try load(whole, as: snapshot)
        // The last 12 bytes mark the end, so that cut is between two rows.
        for missing in [1, 12, 13, whole.count] {
            #expect(throws: SnapshotError.stream("it is truncated")) {
                try load(whole.dropLast(missing), as: snapshot)
            }
        }
        #expect(throws: SnapshotError.stream("data follows its end")) {
            try load(whole + [0], as: snapshot)
        }
        #expect(throws: SnapshotError.stream("a row is too large")) {
            try load([UInt8](repeating: 0xFF, count: 12), as: snapshot)
        }
        #expect(throws: SnapshotError.otherIndex(file: snapshot.index, message: .zero)) {
            try load(whole, as: Snapshot())
        }
    }

    @Test func `a snapshot of an empty keyspace loads at revision 1`() throws {
        let disk = MemoryDisk()
        let file = try disk.open("/snapshot", .create)
        let summary = try SnapshotFile.write(MemoryBackend().openView(), to: file)
        #expect(summary.revision == 1)
        #expect(summary.consistentIndex == .zero)
        #expect(summary.confState == nil)
        let backend = MemoryBackend()
        #expect(try SnapshotFile.load(file, into: backend) == summary)
        #expect(try Keyspace(backend: backend).revision == 1)
    }

    // MARK: Invalid snapshots

    /// A file of the given buckets.
    private func file(_ buckets: [(String, [(key: [UInt8], value: [UInt8])])]) throws
        -> any DiskFile
    {
        let file = try MemoryDisk().open("/snapshot", .create)
        let writer = BoltWriter(file)
        for (name, rows) in buckets {
            try writer.begin(bucket: name)
            for row in rows { try add(row.key, row.value, to: writer) }
        }
        _ = try writer.finish()
        return file
    }

    private func add(_ key: [UInt8], _ value: [UInt8], to writer: BoltWriter) throws {
        try writer.add(key.span, value.span)
    }

    private func load(_ buckets: [(String, [(key: [UInt8], value: [UInt8])])]) throws
        -> (backend: MemoryBackend, error: SnapshotError?)
    {
        let backend = MemoryBackend()
        let file = try file(buckets)
        let error = #expect(throws: SnapshotError.self) {
            try SnapshotFile.load(file, into: backend)
        }
        return (backend, error)
    }

    private static let record: [UInt8] = [0x0A, 1, 0x61, 0x10, 2, 0x18, 2, 0x20, 1]
    private static let row = RecordKey(Revision(main: 2)).bytes
    private static let index: (key: [UInt8], value: [UInt8]) =
        (MetaKey.consistentIndex, [0, 0, 0, 0, 0, 0, 0, 9])

    @Test func `an unknown bucket in a snapshot is skipped and reported`() throws {
        let file = try file([
            ("key", [(Self.row, Self.record)]), ("meta", [Self.index]),
            ("test", [([1], [2])]), ("zebra", []),
        ])
        let backend = MemoryBackend()
        let summary = try SnapshotFile.load(file, into: backend)
        #expect(summary.ignoredBuckets == ["test", "zebra"])
        #expect(summary.consistentIndex.rawValue == 9)
        #expect(summary.term == .zero)
        #expect(try Keyspace(backend: backend).revision == 2)
    }

    @Test func `a snapshot without the key or meta bucket is rejected`() throws {
        #expect(try load([("key", [])]).error == .missing(.meta))
        #expect(try load([("meta", [])]).error == .missing(.key))
        #expect(try load([]).error == .missing(.key))
    }

    @Test
    func `loading a snapshot with an invalid MVCC entry fails and writes no consistent index`()
        throws
    {
        // More than one transaction takes.
        let good = (0..<250_000).map { number in
            (key: RecordKey(Revision(main: 2, sub: number)).bytes, value: Self.record)
        }
        for bad in [
            (key: [9] as [UInt8], value: Self.record),
            (key: RecordKey(Revision(main: 9)).bytes, value: [0xFF]),
            (key: RecordKey(Revision(main: 9)).bytes, value: Self.record),
        ] {
            let (backend, error) = try load([("key", good + [bad]), ("meta", [Self.index])])
            guard case .row(.corrupt(.key, bad.key, _)) = error else {
                Issue.record("\(String(describing: error))")
                continue
            }
            let rows = try Self.rows(backend.openView())
            #expect(rows[.key]?.isEmpty == false)
            #expect(rows[.meta]?.isEmpty == true)
        }
    }

    @Test func `a snapshot with invalid meta records is rejected`() throws {
        for key in [MetaKey.consistentIndex, MetaKey.term, MetaKey.confState] {
            let error = try load([("key", []), ("meta", [(key, [1])])]).error
            guard case .badMeta = error else {
                Issue.record("\(String(describing: error))")
                continue
            }
        }
        let large = (0..<20_000).map { number in
            (key: RecordKey(Revision(main: Int64(number))).bytes, value: Self.record)
        }
        guard case .badMeta("*", _) = try load([("key", []), ("meta", large)]).error else {
            Issue.record("a large bucket meta was taken")
            return
        }
    }

    @Test func `loading a snapshot into a non-empty backend fails`() throws {
        let backend = MemoryBackend()
        var batch = WriteBatch(number: 1)
        batch.writes = [.init(bucket: .auth, key: [1], value: [1])]
        try backend.commit(batch)
        try backend.renewReader()
        let file = try file([("key", []), ("meta", [])])
        #expect(throws: SnapshotError.notEmpty(.auth)) {
            try SnapshotFile.load(file, into: backend)
        }
    }

    @Test func `a failed load of a damaged snapshot writes no metadata`() throws {
        let disk = MemoryDisk()
        let file = try disk.open("/snapshot", .create)
        let owner = try Owner(MemoryBackend(), Seed(5))
        try owner.work(800)
        let summary = try SnapshotFile.write(owner.backend.openView(), to: file)
        var failures = 0
        for page in stride(from: 2, to: summary.size / 4096 - 1, by: 7) {
            let copy = try disk.open("/copy\(page)", .create)
            try copy.write(disk.read("/snapshot"), at: 0)
            try copy.write([UInt8](repeating: 0xFF, count: 12), at: page * 4096)
            let backend = MemoryBackend()
            // An overflow page has no header, so damage there affects only the value.
            do throws(SnapshotError) {
                _ = try SnapshotFile.load(copy, into: backend)
            } catch {
                failures += 1
                #expect(try Self.rows(backend.openView())[.meta] == [])
            }
        }
        #expect(failures > 0)
    }
}
