internal import Keyspace
internal import Storage

/// What a database consists of. It is one row, which every commit rewrites.
///
/// Its little-endian numbers are the format (4 bytes), the next file's number (4), each table's
/// `Total` (8, 8, 8), and then each value file's number (4), length (4) and live bytes (4).
struct Manifest {
    /// Shows that a row is missing, or is an earlier version of itself.
    struct Total: Equatable {
        private(set) var rows: UInt64 = 0
        private(set) var sumOfChecksums: UInt64 = 0
        /// What the rows take of their pages.
        private(set) var bytes: UInt64 = 0

        /// LMDB's header of a row, and the page's pointer to it.
        private static let overhead = 10

        mutating func add(_ row: Span<UInt8>, key: Span<UInt8>) {
            rows &+= 1
            sumOfChecksums &+= UInt64(Row.checksum(of: row))
            bytes &+= UInt64(key.count + row.count + Self.overhead)
        }

        mutating func remove(_ row: Span<UInt8>, key: Span<UInt8>) {
            rows &-= 1
            sumOfChecksums &-= UInt64(Row.checksum(of: row))
            bytes &-= UInt64(key.count + row.count + Self.overhead)
        }
    }

    struct FileUse {
        /// Later bytes belong to no commit.
        var length = 0
        /// The bytes that rows refer to.
        var live = 0
    }

    static let key = Array("manifest".utf8)
    private static let format: UInt32 = 2

    /// By `Table.rawValue`.
    var totals = [Total](repeating: Total(), count: Table.ofBuckets.count)
    var nextFile: UInt32 = 1
    var files: [UInt32: FileUse] = [:]

    var rowBytes: Int { totals.reduce(0) { $0 + Int($1.bytes) } }
    var valueBytes: Int { files.values.reduce(0) { $0 + $1.length } }
    var liveValueBytes: Int { files.values.reduce(0) { $0 + $1.live } }

    init() {}

    /// - Parameter bytes: The value of an intact row.
    init(_ bytes: Span<UInt8>, in path: String) throws(BackendError) {
        guard bytes.number(at: 0) == Self.format else {
            let detail = "a later release of etcd-member wrote the database"
            throw BackendError(kind: .otherFormat, operation: "open", path: path, detail: detail)
        }
        nextFile = bytes.number(at: 4)
        for index in totals.indices {
            let at = 8 + 24 * index
            totals[index] = Total(
                rows: bytes.number(at: at),
                sumOfChecksums: bytes.number(at: at + 8),
                bytes: bytes.number(at: at + 16)
            )
        }
        for at in stride(from: 8 + 24 * totals.count, to: bytes.count, by: 12) {
            let length: UInt32 = bytes.number(at: at + 4)
            let live: UInt32 = bytes.number(at: at + 8)
            files[bytes.number(at: at)] = FileUse(length: Int(length), live: Int(live))
        }
    }

    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: Self.format)
        bytes.append(littleEndian: nextFile)
        for total in totals {
            bytes.append(littleEndian: total.rows)
            bytes.append(littleEndian: total.sumOfChecksums)
            bytes.append(littleEndian: total.bytes)
        }
        for (number, use) in files.sorted(by: { $0.key < $1.key }) {
            bytes.append(littleEndian: number)
            bytes.append(littleEndian: UInt32(use.length))
            bytes.append(littleEndian: UInt32(use.live))
        }
        return bytes
    }
}
