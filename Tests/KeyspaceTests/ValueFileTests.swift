import DiskIO
import Keyspace
import LMDBStore
import TestKit
import Testing

/// Large values live in files of their own, whose dead space comes back.
@Suite final class ValueFileTests {
    private let sample: SampleDatabase
    private let backend: LMDBBackend
    private let disk = FileDisk()

    init() throws {
        sample = try SampleDatabase()
        backend = try sample.open()
    }

    deinit {
        backend.close()
        sample.directory.remove()
    }

    private func commit(_ batch: WriteBatch) throws {
        try backend.commit(batch)
        try backend.renewReader()
    }

    /// Less the size of the rows.
    private func deadBytes() throws -> Int64 {
        let header: Int64 = 8 << 10
        return try sample.valueFiles().reduce(header - backend.sizeInUse) {
            try $0 + (disk.status("\(sample.path)/\($1)")?.size ?? 0)
        }
    }

    private func rows(_ revisions: some Sequence<Int64>, size: Int) -> AllRows {
        revisions.map { SampleDatabase.record($0, size: size) }
            .map { [Array("key".utf8), $0.key.bytes, $0.value] }
    }

    @Test func `values of 4 KiB take little more than their size, which the backend reports`()
        throws
    {
        try commit(SampleDatabase.batch(puts: 2..<5_002, size: 4_096))
        #expect(try sample.valueFiles().count == 2)
        #expect(backend.sizeOnDisk < 5_000 * 4_096 * 105 / 100)
        #expect(abs(try disk.size(of: sample.path) - backend.sizeOnDisk) < 16 << 10)
        #expect(try backend.allRows() == rows(2..<5_002, size: 4_096))
    }

    @Test func `a value larger than a file is stored, and so are the next ones`() throws {
        try commit(SampleDatabase.batch(puts: [2]))
        try commit(SampleDatabase.batch(puts: [3], size: 20 << 20))
        try commit(SampleDatabase.batch(puts: [4]))
        backend.close()
        let expected = rows([2], size: 2_000) + rows([3], size: 20 << 20) + rows([4], size: 2_000)
        #expect(try sample.open().allRows() == expected)
    }

    @Test func `a file without live values is removed, and an open view still reads it`() throws {
        try commit(SampleDatabase.batch(puts: 2..<10))
        let view = try backend.openView()
        try commit(SampleDatabase.batch(deletes: 2..<10))
        #expect(try sample.valueFiles().isEmpty)
        try commit(SampleDatabase.batch(puts: [10]))
        #expect(try sample.valueFiles() == ["00000002.values"])
        #expect(try view.allRows() == rows(2..<10, size: 2_000))
    }

    @Test func `dead values stay a bounded share while every file keeps a few live ones`() throws {
        for round in 0..<60 as Range<Int64> {
            let first = 2 + round * 100
            let dead = round == 0 ? [] : (first - 100..<first).filter { $0 % 10 != 0 }
            try commit(SampleDatabase.batch(puts: first..<first + 100, size: 20_000, deletes: dead))
            #expect(backend.sizeOnDisk < 2 * backend.sizeInUse + (8 << 20), "round \(round)")
        }
        let live = (2..<6_002 as Range<Int64>).filter { $0 % 10 == 0 || $0 >= 5_902 }
        #expect(try backend.allRows() == rows(live, size: 20_000))
    }

    @Test func `a defragmentation gives back all dead values`() throws {
        try commit(SampleDatabase.batch(puts: 2..<102, deletes: stride(from: 2, to: 102, by: 10)))
        #expect(try deadBytes() > 10_000)
        let before = try backend.allRows()
        #expect(try backend.defragment() == nil)
        #expect(try deadBytes() < 0)
        #expect(try sample.valueFiles() == ["00000002.values"])
        #expect(try backend.allRows() == before)
    }

    @Test func `a damaged value is not moved, and so gets no new checksum`() throws {
        try commit(SampleDatabase.batch(puts: 2..<5, deletes: [4]))
        try disk.open(sample.path + "/00000001.values", .write).write([0], at: 100)
        let error = #expect(throws: BackendError.self) { try self.backend.defragment() }
        #expect(error?.kind == .corrupted)
    }

    @Test func `a backend whose directory was deleted goes on taking large values`() throws {
        try commit(SampleDatabase.batch(puts: 2..<4, size: 1 << 20))
        try disk.removeAll(sample.path)
        try commit(SampleDatabase.batch(puts: 4..<24, size: 1 << 20, deletes: [2]))
        #expect(try backend.putBackDeletedFiles().isEmpty)
        #expect(try backend.allRows() == rows(3..<24, size: 1 << 20))
        #expect(try disk.status(sample.path) == nil)
    }

    @Test func `a stale copy in place of the deleted rows is replaced, with all other files`()
        throws
    {
        try commit(SampleDatabase.batch(puts: 2..<4))
        let stale = Array(try readFile(sample.path + "/rows.mdb"))
        for name in try disk.list(sample.path) { try disk.remove("\(sample.path)/\(name)") }
        try commit(SampleDatabase.batch(puts: [4]))
        #expect(try backend.putBackDeletedFiles().isEmpty)
        try disk.replace(sample.path + "/rows.mdb", with: stale)
        #expect(try backend.putBackDeletedFiles() == ["00000001.values", "rows.mdb"])
        try commit(SampleDatabase.batch(puts: [5]))
        backend.close()
        #expect(try sample.open().allRows() == rows(2..<6, size: 2_000))
    }

    @Test func `another database at the path of a deleted one is left alone`() throws {
        try commit(SampleDatabase.batch(puts: [2]))
        try disk.removeAll(sample.path)
        try disk.createDirectory(sample.path)
        try sample.open().close()
        #expect(try backend.putBackDeletedFiles().isEmpty)
        #expect(try sample.open().allRows().isEmpty)
    }

    @Test func `a failed commit leaves no value behind`() throws {
        try commit(SampleDatabase.batch(puts: [5]))
        let failing = SampleDatabase.batch(puts: 6..<26, size: 1 << 20, deletes: [4])
        #expect(throws: BackendError.self) { try self.backend.commit(failing) }
        try commit(SampleDatabase.batch(puts: [6]))
        #expect(try backend.allRows() == rows(5..<7, size: 2_000))
        #expect(try disk.size(of: sample.path) < 1 << 20)
    }
}
