import DiskIO
import Foundation
import Keyspace
import LMDBStore
import Synchronization
import TestKit
import Testing

/// Whatever happens to the files, each read is right or reports damage.
@Suite struct ChecksumTests {
    private let disk = FileDisk()

    /// Has a branch page, free pages, dead values, and two value files of one length.
    private func filled() throws -> (SampleDatabase, AllRows) {
        let sample = try SampleDatabase()
        let backend = try sample.open()
        defer { backend.close() }
        var first = SampleDatabase.batch(puts: 2..<40, size: 60)
        first.records += [
            SampleDatabase.record(40, size: 600), SampleDatabase.record(41, size: 600),
        ]
        let lease = Lease(id: LeaseID(7), grantedTTL: 60)
        first.writes = [
            .init(bucket: .meta, key: MetaKey.consistentIndex, value: [0, 0, 0, 0, 0, 0, 0, 9]),
            .init(bucket: .lease, key: lease.id.rowKey, value: lease.row),
            .init(bucket: .members, key: [1], value: Array("member".utf8)),
        ]
        try backend.commit(first)
        // A deleted file is written again, and the next record then begins another.
        try disk.remove("\(sample.path)/00000001.values")
        #expect(try backend.putBackDeletedFiles() == ["00000001.values"])
        try backend.commit(SampleDatabase.batch(puts: 42..<44, size: 600, deletes: [3]))
        #expect(try backend.defragment() == nil)
        // A damaged meta page can undo the last commit, which the WAL then repeats.
        try backend.commit(WriteBatch(number: 3))
        #expect(try sample.valueFiles().count == 2)
        return (sample, try backend.allRows())
    }

    /// Starts as a member does, and then reads each row by its key, and in a scan from its key.
    ///
    /// - Returns: Whether it reported damage.
    private func check(_ sample: SampleDatabase, has rows: AllRows, after what: String) throws
        -> Bool
    {
        defer { try? disk.removeAll(sample.path + "/suspect") }
        do {
            let backend = try sample.open()
            defer { backend.close() }
            #expect(try Keyspace(backend: backend).keyCount == 41, "\(what)")
            for row in rows {
                let bucket = try #require(Bucket(rawValue: String(decoding: row[0], as: UTF8.self)))
                #expect(try backend.get(bucket, row[1]) == row[2], "\(what)")
                let name = row[1]
                guard let key = RecordKey(name.span) else { continue }
                var found: [UInt8]?
                _ = try backend.withRecord(key) { found = Array(copying: $0) }
                #expect(found == row[2], "\(what)")
            }
            #expect(try backend.allRows() == rows, "\(what)")
            return false
        } catch let error as BackendError {
            #expect(error.kind == .corrupted, "\(what): \(error)")
        } catch KeyspaceError.backend(let error) {
            #expect(error.kind == .corrupted, "\(what): \(error)")
        } catch KeyspaceError.corrupt {
            // A page lists a row twice.
        }
        return true
    }

    @Test func `no changed byte of any file gives a wrong read`() throws {
        let (sample, rows) = try filled()
        defer { sample.directory.remove() }
        for name in ["rows.mdb"] + (try sample.valueFiles()) {
            let file = try disk.open("\(sample.path)/\(name)", .write)
            let bytes = try disk.read(file.path)
            var reported = 0
            for (offset, byte) in bytes.enumerated() {
                try file.write([byte ^ 1 << ((offset + offset / 8) % 8)], at: Int64(offset))
                if try check(sample, has: rows, after: "byte \(offset) of \(name)") {
                    reported += 1
                }
                try file.write([byte], at: Int64(offset))
            }
            // Much of LMDB's file is unused.
            #expect(name == "rows.mdb" ? reported > 4_000 : reported == bytes.count, "\(name)")
        }
        #expect(try !check(sample, has: rows, after: "the repair"))
    }

    @Test(arguments: ["rows.mdb", "00000001.values", "00000002.values", "data.mdb"])
    func `a removed, truncated or swapped file gives no wrong read`(name: String) throws {
        let (sample, rows) = try filled()
        defer { sample.directory.remove() }
        let names = ["rows.mdb", "00000001.values", "00000002.values", "data.mdb"]
        let saved = try names.map { try disk.read("\(sample.path)/\($0)") }
        let path = "\(sample.path)/\(name)"
        let bytes = try disk.read(path)
        func expectDamage(_ isDamage: Bool?, _ what: String, _ change: () throws -> Void) throws {
            try change()
            let isReported = try check(sample, has: rows, after: what)
            #expect(isReported == isDamage ?? isReported, "\(what)")
            for (name, bytes) in zip(names, saved) {
                try disk.replace("\(sample.path)/\(name)", with: bytes, isDurable: false)
            }
        }
        // `data.mdb` holds no data.
        let matters = name != "data.mdb"
        try expectDamage(matters, "its removal") { try disk.remove(path) }
        for length in [0, 1, bytes.count / 2, bytes.count - 1] {
            try expectDamage(matters, "a cut to \(length) bytes") {
                try disk.replace(path, with: Array(bytes.prefix(length)), isDurable: false)
            }
        }
        for other in ["00000001.values", "00000002.values"] where other != name {
            try expectDamage(true, "a swap with \(other)") {
                let otherPath = "\(sample.path)/\(other)"
                try disk.replace(path, with: disk.read(otherPath), isDurable: false)
                try disk.replace(otherPath, with: bytes, isDurable: false)
            }
        }
    }

    @Test func `value files without their rows are damage, and are kept`() throws {
        let (sample, rows) = try filled()
        defer { sample.directory.remove() }
        for name in ["rows.mdb", "data.mdb"] { try disk.remove("\(sample.path)/\(name)") }
        #expect(try check(sample, has: rows, after: "the removal"))
        #expect(try sample.valueFiles().count == 2)
    }

    @Test func `a scan in several calls notices a row that has vanished`() throws {
        let (sample, _) = try filled()
        defer { sample.directory.remove() }
        let backend = try sample.open()
        defer { backend.close() }
        // Each leaf page counts its entries at offset 12.
        let file = try disk.open(sample.path + "/rows.mdb", .write)
        let bytes = try disk.read(file.path)
        for page in bytes.ranges(of: Array("key-20".utf8)).map({ $0.lowerBound / 4096 * 4096 }) {
            try file.write([bytes[page + 12] - 2], at: Int64(page + 12))
        }
        let view = try backend.openView()
        let error = #expect(throws: BackendError.self) {
            var next: [UInt8]? = []
            while let start = next.take() {
                var count = 0
                try view.scan(.key, from: start) { key, _ in
                    count += 1
                    if count > 5 { next = Array(copying: key) }
                    return next == nil
                }
            }
        }
        #expect(error?.detail == "the 40 rows of table key are not the 41 that were written")
    }

    @Test func `a damaged value is reported when it is read, and then by each start`() throws {
        let (sample, rows) = try filled()
        defer { sample.directory.remove() }
        let file = try disk.open(sample.path + "/00000002.values", .write)
        try file.write([0], at: 100)
        let told = Mutex<[String]>([])
        let backend = try LMDBBackend(directory: sample.path, mapSize: 1 << 24, willConvert: {}) {
            error in
            told.withLock { $0.append(error.detail) }
        }
        let key = RecordKey(Revision(main: 42))
        #expect(try Keyspace(backend: backend).keyCount == 41)
        #expect(try backend.withOutline(key) { _ in })
        #expect(throws: BackendError.self) {
            try backend.withRecord(key) { _ in Issue.record("the value was passed on") }
        }
        let what = "the value of revision 42, at byte 0 of 00000002.values, has a wrong checksum"
        #expect(told.withLock { $0 } == [what])
        backend.close()
        for _ in 0..<2 { #expect(throws: BackendError.self) { try sample.open() } }
        try file.write([42], at: 100)
        #expect(try sample.open().allRows() == rows)
        #expect(try disk.status(sample.path + "/suspect") == nil)
    }
}
