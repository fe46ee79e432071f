import CLMDB
import DiskIO
import Keyspace
import LMDBStore
import TestKit
import Testing

/// A power cut at any write of a commit or a conversion loses nothing.
@Suite final class PowerCutTests {
    private let sample: SampleDatabase

    init() throws { sample = try SampleDatabase() }

    deinit { sample.directory.remove() }

    /// Starts on the image, and commits once more.
    private func rows(in image: PowerCutDisk.Image) throws -> AllRows {
        let copy = try SampleDatabase()
        defer { copy.directory.remove() }
        for (name, bytes) in image {
            try FileDisk().replace("\(copy.path)/\(name)", with: bytes, isDurable: false)
        }
        let backend = try copy.open()
        defer { backend.close() }
        let rows = try backend.allRows()
        try backend.suspendSyncs()
        try backend.commit(SampleDatabase.batch(puts: [9_999]))
        #expect(try backend.allRows().count == rows.count + 1)
        return rows
    }

    @Test func `a cut during the first start leaves an empty database`() throws {
        let disk = try PowerCutDisk(watching: sample.path)
        try sample.open(on: disk).close()
        for image in try disk.takeImages() { #expect(try rows(in: image).isEmpty) }
    }

    @Test func `a cut during a commit leaves the rows before or after it`() throws {
        try sample.open().close()
        let disk = try PowerCutDisk(watching: sample.path)
        let backend = try sample.open(on: disk)
        defer { backend.close() }
        let batches = [
            SampleDatabase.batch(puts: 2..<5),
            SampleDatabase.batch(puts: 5..<7, deletes: [2]),
            // It drops the first file.
            SampleDatabase.batch(deletes: 3..<7),
            SampleDatabase.batch(puts: 7..<9, size: 3 << 20),
            SampleDatabase.batch(puts: [9], deletes: 7..<9),
            // It moves the live values to a new file.
            SampleDatabase.batch(),
        ]
        for batch in batches {
            let before = try backend.allRows()
            try backend.commit(batch)
            let after = try backend.allRows()
            for image in disk.images { #expect(try [before, after].contains(rows(in: image))) }
            _ = try disk.takeImages()
            for image in try disk.takeImages() { #expect(try rows(in: image) == after) }
        }
        #expect(try sample.valueFiles() == ["00000003.values"])
    }

    // MARK: Conversion

    /// Writes `data.mdb` as 0.6.0 does.
    private func writeOldFormat() throws -> AllRows {
        let records = (2..<40).map { SampleDatabase.record($0, size: $0 % 3 == 0 ? 50 : 30_000) }
        let rows: AllRows =
            records.map { [Array("key".utf8), $0.key.bytes, $0.value] }
            + [[Array("meta".utf8), [1], [2]], [Array("alarm".utf8), [3], []]]
        var (environment, transaction) = unsafe (OpaquePointer?.none, OpaquePointer?.none)
        try #require(unsafe mdb_env_create(&environment) == 0)
        defer { unsafe mdb_env_close(environment) }
        unsafe mdb_env_set_maxdbs(environment, 10)
        unsafe mdb_env_set_mapsize(environment, 1 << 24)
        try #require(unsafe mdb_env_open(environment, sample.path, 0, 0o600) == 0)
        try #require(unsafe mdb_txn_begin(environment, nil, 0, &transaction) == 0)
        for bucket in Bucket.allCases {
            var table: MDB_dbi = 0
            unsafe mdb_dbi_open(transaction, bucket.rawValue, UInt32(MDB_CREATE), &table)
            for row in rows where row[0] == Array(bucket.rawValue.utf8) {
                var bytes = row[1] + row[2]
                let code = unsafe bytes.withUnsafeMutableBytes { bytes in
                    var key = unsafe MDB_val(mv_size: row[1].count, mv_data: bytes.baseAddress)
                    var value = unsafe MDB_val(
                        mv_size: row[2].count,
                        mv_data: key.mv_data + key.mv_size
                    )
                    return unsafe mdb_put(transaction, table, &key, &value, 0)
                }
                try #require(code == 0)
            }
        }
        let code = unsafe mdb_txn_commit(transaction)
        try #require(code == 0)
        return rows
    }

    @Test func `a cut during a conversion leaves the old file unchanged, or the new ones whole`()
        throws
    {
        let expected = try writeOldFormat()
        let old = try FileDisk().read(sample.path + "/data.mdb")
        let disk = try PowerCutDisk(watching: sample.path)
        try sample.open(on: disk).close()
        let images = try disk.takeImages()
        #expect(images.count > 8)
        let barrier = try FileDisk().read(sample.path + "/data.mdb")
        #expect(barrier.count < 4096)
        for image in images {
            #expect([old, barrier].contains(image["data.mdb"]))
            #expect(try rows(in: image) == expected)
        }
    }

    @Test func `no conversion begins without room, and a tool reads the old format`() throws {
        let expected = try writeOldFormat()
        let disk = try PowerCutDisk(watching: sample.path)
        disk.freeBytes = 1 << 20
        let error = #expect(throws: BackendError.self) { try self.sample.open(on: disk) }
        #expect(error?.kind == .noSpace)
        #expect(error?.description.contains("cannot convert the database: it needs 65 MiB") == true)
        #expect(try StoreFolder(sample.path, on: FileDisk()).openView().allRows() == expected)
        #expect(try FileDisk().list(sample.path) == ["data.mdb", "lock.mdb"])
    }
}
