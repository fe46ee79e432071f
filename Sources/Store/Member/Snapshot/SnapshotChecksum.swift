import Cryptography
package import DiskIO

/// The SHA-256 that `Maintenance.Snapshot` sends after the database, and that forms the last 32
/// bytes of a saved snapshot. A database is a multiple of 512 bytes long, so the file size shows
/// whether a checksum is present.
package enum SnapshotChecksum: Hashable, Sendable {
    /// The file is a bare database, such as a copied `member/snap/db`.
    case absent
    case right
    case wrong(expected: [UInt8], found: [UInt8])

    package static let size: Int = SHA256.byteCount

    package static func isPresent(inFileOfSize size: Int64) -> Bool {
        size % 512 == Int64(Self.size)
    }

    /// Verifies the file's trailing checksum against its database.
    package init(of file: any DiskFile) throws(DiskError) {
        let size = try file.size()
        guard Self.isPresent(inFileOfSize: size) else {
            self = .absent
            return
        }
        let end = size - Int64(Self.size)
        let found = try Self.sum(file, upTo: end)
        let expected = try file.read(at: end, count: Self.size)
        self = found == expected ? .right : .wrong(expected: expected, found: found)
    }

    /// Appends the checksum to a bare database.
    package static func append(to file: any DiskFile) throws(DiskError) {
        let end = try file.size()
        try file.write(try sum(file, upTo: end), at: end)
    }

    private static func sum(
        _ file: any DiskFile,
        upTo end: Int64
    ) throws(DiskError) -> [UInt8] {
        var hash = SHA256()
        var at: Int64 = 0
        while at < end {
            let bytes = try file.read(at: at, count: Int(min(end - at, 1 << 20)))
            guard !bytes.isEmpty else { break }
            hash.update(data: bytes)
            at += Int64(bytes.count)
        }
        return hash.finalize()
    }
}
