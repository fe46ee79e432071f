import Keyspace
import KeyspaceDoubles
import LMDBStore
import TestKit
import Testing

/// The behavior that a keyspace relies on, in both backends.
@Suite struct BackendTests {
    static let kinds = ["memory", "lmdb"]

    private func withStore(_ kind: String, _ body: (Store) throws -> Void) throws {
        guard kind == "lmdb" else { return try body(Store(directory: nil)) }
        let directory = try TemporaryDirectory("keyspace-backend")
        defer { directory.remove() }
        try body(Store(directory: directory.path))
    }

    private func batch(
        _ number: UInt64,
        records: [(main: Int64, value: String)] = [],
        deletions: [Int64] = [],
        writes: [(Bucket, String, String?)] = []
    ) -> WriteBatch {
        var batch = WriteBatch(number: number)
        batch.records = records.map {
            .init(key: RecordKey(Revision(main: $0.main)), value: Array($0.value.utf8))
        }
        batch.deletions = deletions.map { RecordKey(Revision(main: $0)) }
        batch.writes = writes.map { bucket, key, value in
            .init(bucket: bucket, key: Array(key.utf8), value: value.map { Array($0.utf8) })
        }
        return batch
    }

    @Test(arguments: kinds)
    func `a zero-copy read returns the same value as get, across commits and a defragmentation`(
        kind: String
    ) throws {
        try withStore(kind) { store in
            let backend = try store.open()
            func compare() throws {
                let mains: [Int64] = Array(1...420) + [400, 3, 250, 249, 1, 7]
                for main in mains {
                    let key = RecordKey(Revision(main: main))
                    var seen: [UInt8]?
                    let isFound = try backend.withRecord(key) { seen = [UInt8](copying: $0) }
                    let wanted = try backend.get(.key, key.bytes)
                    #expect(seen == wanted)
                    #expect(isFound == (wanted != nil))
                }
            }
            func records(_ mains: Range<Int64>) -> [(main: Int64, value: String)] {
                mains.map { (main: $0, value: String(repeating: "v", count: Int($0) * 13)) }
            }
            try compare()
            try backend.commit(batch(1, records: records(2..<300)))
            try compare()
            try backend.renewReader()
            try compare()
            try backend.commit(batch(2, records: records(300..<410), deletions: [7, 250]))
            try backend.renewReader()
            try compare()
            #expect(try backend.defragment() == nil)
            try compare()
            backend.close()
            let key = RecordKey(Revision(main: 2))
            #expect(throws: BackendError.self) { try backend.withRecord(key) { _ in } }
        }
    }

    private func rows(_ backend: any Backend, _ bucket: Bucket) throws -> [String] {
        var rows: [String] = []
        try backend.scan(bucket, from: []) { key, value in
            let name =
                RecordKey(key).map { "\($0.revision)" }
                ?? String(decoding: copy(key), as: UTF8.self)
            rows.append(name + "=" + String(decoding: copy(value), as: UTF8.self))
            return true
        }
        return rows
    }

    private func copy(_ bytes: Span<UInt8>) -> [UInt8] { bytes.indices.map { bytes[$0] } }

    @Test(arguments: kinds)
    func `reads see a commit only after the read transaction is renewed`(kind: String) throws {
        try withStore(kind) { store in
            let backend = try store.open()
            try backend.commit(batch(1, records: [(2, "x")], writes: [(.meta, "a", "1")]))
            #expect(try rows(backend, .key) == [])
            #expect(try backend.get(.meta, Array("a".utf8)) == nil)
            try backend.renewReader()
            #expect(try rows(backend, .key) == ["2.0=x"])
            #expect(try backend.get(.meta, Array("a".utf8)) == Array("1".utf8))
        }
    }

    @Test
    func `commits made while fsync was suspended are present after reopening the backend`() throws {
        let directory = try TemporaryDirectory("keyspace-backend")
        defer { directory.remove() }
        let backend = try LMDBBackend(directory: directory.path, mapSize: 1 << 24)
        try backend.suspendSyncs()
        try backend.commit(batch(1, records: [(2, "a")]))
        try backend.commit(batch(2, records: [(3, "b")]))
        try backend.resumeSyncs()
        try backend.commit(batch(3, records: [(4, "c")]))
        backend.close()
        let reopened = try LMDBBackend(directory: directory.path, mapSize: 1 << 24)
        defer { reopened.close() }
        #expect(try rows(reopened, .key) == ["2.0=a", "3.0=b", "4.0=c"])
    }

    private func packed(_ records: [(main: Int64, value: String)]) -> PackedRecords {
        var packed = PackedRecords()
        for record in records {
            let key = RecordKey(Revision(main: record.main)).bytes
            let value = Array(record.value.utf8)
            packed.append(key.span, value.span)
        }
        return packed
    }

    @Test(arguments: kinds)
    func `a commit includes the rows that were appended before it`(kind: String) throws {
        try withStore(kind) { store in
            let backend = try store.open()
            try backend.append(packed([(2, "a"), (3, "")]))
            try backend.append(packed([(4, "cc")]))
            try backend.commit(batch(1, records: [(5, "d")]))
            try backend.renewReader()
            #expect(try rows(backend, .key) == ["2.0=a", "3.0=", "4.0=cc", "5.0=d"])
        }
    }

    @Test func `nothing is committed after an append that failed in the background`() throws {
        try withStore("lmdb") { store in
            let backend = try store.open()
            try backend.append(packed([(3, "a")]))
            try backend.append(packed([(4, "b"), (2, "out of order")]))
            let last = batch(1, writes: [(.meta, "k", "1")])
            for _ in 0..<2 {
                let error = #expect(throws: BackendError.self) { try backend.commit(last) }
                #expect(error?.kind == .corrupted)
            }
            #expect(throws: BackendError.self) { try backend.append(packed([(5, "c")])) }
            try backend.renewReader()
            #expect(try rows(backend, .key) == ["3.0=a"])
            #expect(try rows(backend, .meta) == [])
        }
    }

    @Test(arguments: kinds)
    func `a backend batch applies its appends, then its deletions, then its writes`(kind: String)
        throws
    {
        try withStore(kind) { store in
            let backend = try store.open()
            try backend.commit(
                batch(
                    1,
                    records: [(2, "a"), (3, "b"), (4, "c")],
                    deletions: [3],
                    writes: [(.meta, "k", "1"), (.meta, "k", nil), (.meta, "k", "2")]
                )
            )
            try backend.commit(batch(2, records: [(5, "d")], deletions: [2]))
            try backend.renewReader()
            #expect(try rows(backend, .key) == ["4.0=c", "5.0=d"])
            #expect(try rows(backend, .meta) == ["k=2"])
        }
    }

    @Test(arguments: kinds)
    func `buckets are separate, and each is sorted by key`(kind: String) throws {
        try withStore(kind) { store in
            let backend = try store.open()
            let writes = Bucket.small.flatMap { bucket in
                [(bucket, "b", bucket.rawValue), (bucket, "a\u{0}", "2"), (bucket, "a", "1")]
                    as [(Bucket, String, String?)]
            }
            try backend.commit(batch(1, writes: writes))
            try backend.renewReader()
            for bucket in Bucket.small {
                #expect(try rows(backend, bucket) == ["a=1", "a\u{0}=2", "b=\(bucket.rawValue)"])
            }
            var seen = 0
            try backend.scan(.auth, from: Array("a\u{0}".utf8)) { _, _ in
                seen += 1
                return false
            }
            #expect(seen == 1)
        }
    }

    @Test(arguments: kinds)
    func `committed data survives reopening the backend`(kind: String) throws {
        try withStore(kind) { store in
            let first = try store.open()
            try first.commit(batch(1, records: [(2, "x")]))
            let second = try store.open()
            #expect(try rows(second, .key) == ["2.0=x"])
        }
    }

    @Test(arguments: kinds)
    func `a batch with an out-of-order revision is rejected entirely`(kind: String) throws {
        try withStore(kind) { store in
            let backend = try store.open()
            try backend.commit(batch(1, records: [(5, "x")]))
            let error = #expect(throws: BackendError.self) {
                try backend.commit(batch(2, records: [(6, "y"), (4, "z")]))
            }
            #expect(error?.kind == .corrupted)
            try backend.renewReader()
            #expect(try rows(backend, .key) == ["5.0=x"])
        }
    }

    @Test(arguments: kinds)
    func `deleting a missing MVCC revision reports corruption, but a missing auth key does not`(
        kind: String
    )
        throws
    {
        try withStore(kind) { store in
            let backend = try store.open()
            try backend.commit(batch(1, records: [(5, "x")], writes: [(.auth, "none", nil)]))
            let error = #expect(throws: BackendError.self) {
                try backend.commit(batch(2, deletions: [4, 5]))
            }
            #expect(error?.kind == .corrupted)
            try backend.renewReader()
            #expect(try rows(backend, .key) == ["5.0=x"])
        }
    }

    @Test(arguments: kinds)
    func `an empty bucket key fails with a bad-key error`(kind: String) throws {
        try withStore(kind) { store in
            let backend = try store.open()
            let error = #expect(throws: BackendError.self) {
                try backend.commit(batch(1, writes: [(.auth, "", "x")]))
            }
            #expect(error?.kind == .badKey)
        }
    }

    @Test func `an I/O error is reported as out of space only if the file system is full`() {
        let failed = BackendError(kind: .ioFailure, operation: "commit", path: "/d", detail: "EIO")
        #expect(failed.considering(freeBytes: 4_096).kind == .noSpace)
        #expect(failed.considering(freeBytes: 1 << 30) == failed)
        let corrupt = BackendError(kind: .corrupted, operation: "get", path: "/d", detail: "page")
        #expect(corrupt.considering(freeBytes: 0) == corrupt)
    }

    @Test
    func `an LMDB map larger than the address space is not reported as a disk failure`() throws {
        let directory = try TemporaryDirectory("keyspace-backend")
        defer { directory.remove() }
        let error = #expect(throws: BackendError.self) {
            _ = try LMDBBackend(directory: directory.path, mapSize: 1 << 60)
        }
        #expect(error?.kind == .noAddressSpace)
    }

    @Test(arguments: kinds)
    func `operations on a closed backend fail`(kind: String) throws {
        try withStore(kind) { store in
            let backend = try store.open()
            backend.close()
            backend.close()
            let error = #expect(throws: BackendError.self) { try backend.get(.key, [1]) }
            #expect(error?.kind == .closed)
            #expect(throws: BackendError.self) { try backend.commit(batch(1)) }
            #expect(throws: BackendError.self) { try backend.renewReader() }
        }
    }

    private func rows(_ view: any BackendView, _ bucket: Bucket) throws -> [String] {
        var rows: [String] = []
        try view.scan(bucket, from: []) { key, value in
            let name =
                RecordKey(key).map { "\($0.revision)" }
                ?? String(decoding: copy(key), as: UTF8.self)
            rows.append(name + "=" + String(decoding: copy(value), as: UTF8.self))
            return true
        }
        return rows
    }

    @Test(arguments: kinds)
    func `a read view keeps the data that was committed when it was opened`(kind: String) throws {
        try withStore(kind) { store in
            let backend = try store.open()
            try backend.commit(batch(1, records: [(2, "x")], writes: [(.meta, "a", "1")]))
            // A new view shows the last commit even if the reader was not renewed.
            let view = try backend.openView()
            for number in 2...50 as ClosedRange<UInt64> {
                try backend.commit(
                    batch(
                        number,
                        records: [(Int64(number) + 1, "y")],
                        deletions: [Int64(number)],
                        writes: [(.meta, "a", "\(number)")]
                    )
                )
                try backend.renewReader()
            }
            #expect(try rows(backend, .key) == ["51.0=y"])
            #expect(try rows(view, .key) == ["2.0=x"])
            #expect(try rows(view, .meta) == ["a=1"])
            let later = try backend.openView()
            #expect(try rows(later, .meta) == ["a=50"])
            view.close()
            view.close()
            let error = #expect(throws: BackendError.self) { try rows(view, .key) }
            #expect(error?.kind == .closed)
        }
    }

    @Test(arguments: kinds)
    func `a read view stays usable after its backend is closed`(kind: String) throws {
        try withStore(kind) { store in
            let backend = try store.open()
            try backend.commit(batch(1, records: [(2, "x")]))
            let view = try backend.openView()
            backend.close()
            #expect(try rows(view, .key) == ["2.0=x"])
            #expect(throws: BackendError.self) { try backend.openView() }
            view.close()
            #expect(try rows(store.open(), .key) == ["2.0=x"])
        }
    }

    @Test(arguments: kinds, Seed.batch(3))
    func `read views can be scanned on other threads while the backend commits`(
        kind: String,
        seed: Seed
    ) async throws {
        let directory = try TemporaryDirectory("keyspace-views")
        defer { directory.remove() }
        let store = Store(directory: kind == "lmdb" ? directory.path : nil)
        let backend = try store.open()
        try await withThrowingTaskGroup(of: Void.self) { group in
            for round in 1...30 as ClosedRange<Int64> {
                let first = round * 100
                let added = (first..<first + 100).map { (main: $0, value: "v\($0)") }
                let gone = round > 3 ? Array(first - 300..<first - 200) : []
                let text = "\(round)"
                let next = batch(
                    UInt64(round),
                    records: added,
                    deletions: gone,
                    writes: [(.meta, "round", text)]
                )
                try backend.commit(next)
                let view = try backend.openView()
                group.addTask {
                    defer { view.close() }
                    for _ in 0..<3 {
                        let found = try rows(view, .key)
                        let oldest = max(round - 2, 1) * 100
                        #expect(found.first == "\(oldest).0=v\(oldest)")
                        #expect(found.count == Int(first + 100 - oldest))
                        #expect(try rows(view, .meta) == ["round=\(text)"])
                    }
                }
                try backend.renewReader()
                #expect(try rows(backend, .meta) == ["round=\(text)"])
            }
            try await group.waitForAll()
        }
    }

    @Test func `a full LMDB map rejects the whole batch, and reads still work`() throws {
        let directory = try TemporaryDirectory("keyspace-full")
        defer { directory.remove() }
        let backend = try LMDBBackend(directory: directory.path, mapSize: 1 << 18)
        defer { backend.close() }
        let large = String(repeating: "v", count: 10_000)
        var next: Int64 = 2
        let error = #expect(throws: BackendError.self) {
            while next < 1_000 {
                try backend.commit(batch(1, records: [(next, large)]))
                next += 1
            }
        }
        #expect(error?.kind == .mapFull)
        #expect(error?.path == directory.path)
        #expect(error?.operation == "put into key")
        try backend.renewReader()
        #expect(try rows(backend, .key).count == Int(next - 2))
        #expect(backend.sizeInUse > 10_000)
        #expect(backend.sizeOnDisk <= 1 << 18)
        // Deleting frees pages, so writes succeed again.
        try backend.commit(batch(2, deletions: Array(2..<next)))
        try backend.renewReader()
        try backend.commit(batch(3))
        try backend.commit(batch(4, records: [(next, large)]))
    }

    @Test func `a backend error names the operation, the path and the reason`() throws {
        let error = #expect(throws: BackendError.self) {
            try LMDBBackend(directory: "/nonexistent/store", mapSize: 1 << 20)
        }
        #expect(error?.kind == .notFound)
        #expect(
            error?.description
                == "backend /nonexistent/store: list store: No such file or directory"
        )
    }
}
