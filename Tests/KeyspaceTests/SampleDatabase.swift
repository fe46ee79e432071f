import DiskIO
import Foundation
import Keyspace
import LMDBStore
import TestKit

/// A database in a temporary directory, and the batches that the tests fill it with.
struct SampleDatabase {
    let directory: TemporaryDirectory
    var path: String { directory.path }

    init() throws { directory = try TemporaryDirectory("keyspace-database") }

    func open(on disk: any Disk = FileDisk()) throws(BackendError) -> LMDBBackend {
        try Self.open(path, on: disk)
    }

    static func open(_ path: String, on disk: any Disk = FileDisk()) throws(BackendError)
        -> LMDBBackend
    {
        try LMDBBackend(directory: path, mapSize: 1 << 28, on: disk)
    }

    func valueFiles() throws -> [String] {
        try FileDisk().list(path).filter { $0.hasSuffix(".values") }
    }

    /// A record whose value has this size, and depends on its revision.
    static func record(_ revision: Int64, size: Int) -> WriteBatch.Record {
        var bytes = Record.placeholder(of: Array("key-\(revision)".utf8), at: revision) + [0x2A]
        var length = size
        while length >= 0x80 {
            bytes.append(UInt8(truncatingIfNeeded: length) | 0x80)
            length >>= 7
        }
        bytes += [UInt8(length)] + repeatElement(UInt8(truncatingIfNeeded: revision), count: size)
        return WriteBatch.Record(key: RecordKey(Revision(main: revision)), value: bytes)
    }

    static func batch(
        puts: some Sequence<Int64> = [Int64](),
        size: Int = 2_000,
        deletes: some Sequence<Int64> = [Int64]()
    ) -> WriteBatch {
        var batch = WriteBatch(number: 1)
        batch.records = puts.map { record($0, size: size) }
        batch.deletions = deletes.map { RecordKey(Revision(main: $0)) }
        batch.byteCount = batch.records.count * size
        return batch
    }
}

/// Every row of a database, as its bucket's name, its key and its value.
typealias AllRows = [[[UInt8]]]

extension BackendView {
    func allRows() throws(BackendError) -> AllRows {
        var rows: AllRows = []
        for bucket in Bucket.allCases {
            try scan(bucket, from: []) { key, value in
                rows.append([
                    Array(bucket.rawValue.utf8), Array(copying: key), Array(copying: value),
                ])
                return true
            }
        }
        return rows
    }
}

extension Backend {
    func allRows() throws(BackendError) -> AllRows { try openView().allRows() }
}
