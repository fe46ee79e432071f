package import DiskIO

/// A file that holds an etcd snapshot: plain, compressed with gzip, zlib or zstd, or in a zip
/// archive. The format is detected by content, because pipes and URLs have no file extension.
package struct SnapshotContainer {
    private let content: EncodedRange
    package let isCompressed: Bool

    /// Enough bytes to reach the second meta page of a database with the largest page size.
    private static let headBytes = 65_556

    /// Throws if the file is empty, in an unsupported format, or does not hold a snapshot.
    package init(_ file: any DiskFile) throws(StoreError) {
        let size: Int64
        do throws(DiskError) {
            size = try file.size()
        } catch {
            throw StoreError(error)
        }
        let plain = EncodedRange(file: file, range: 0..<size, encoding: .plain)
        let head = try plain.prefix(Self.headBytes)
        if head.starts(with: Self.zipMagic) {
            content = try Self.snapshot(among: try ZipEntry.all(in: file, size: size))
            isCompressed = true
        } else if let encoding = Self.encoding(of: head) {
            let packed = EncodedRange(file: file, range: 0..<size, encoding: encoding)
            let inner = try packed.prefix(Self.headBytes)
            guard Self.isDatabase(inner) else {
                throw Self.refusal(of: inner, "the decompressed data")
            }
            content = packed
            isCompressed = true
        } else {
            // A file of whole pages may be a damaged database, which its reader diagnoses better.
            let hasPages = size > 32 && (size % 512 == 0 || size % 512 == 32)
            guard Self.isDatabase(head) || (hasPages && Self.foreignFormat(of: head) == nil) else {
                throw Self.refusal(of: head, "the file")
            }
            content = plain
            isCompressed = false
        }
    }

    /// Emits the snapshot piece by piece, and throws if a compressed file is not intact.
    package func read(_ emit: ([UInt8]) throws(StoreError) -> Void) throws(StoreError) {
        try content.decode(emit)
    }

    private static let zipMagic: [UInt8] = [0x50, 0x4B, 0x03, 0x04]
    private static let boltMagic: [UInt8] = [0xED, 0xDA, 0x0C, 0xED]
    private static let zlibLevels: [UInt8] = [0x01, 0x5E, 0x9C, 0xDA]

    private static func encoding(of head: [UInt8]) -> EncodedRange.Encoding? {
        guard head.count >= 4 else { return nil }
        if head.starts(with: [0x1F, 0x8B]) { return .gzipOrZlib }
        if head[0] == 0x78, zlibLevels.contains(head[1]) { return .gzipOrZlib }
        if head.starts(with: [0x28, 0xB5, 0x2F, 0xFD]) { return .zstd }
        // pzstd starts with a skippable frame.
        return head.starts(with: [0x50, 0x2A, 0x4D, 0x18]) ? .zstd : nil
    }

    /// Whether either meta page has bbolt's magic number; one is enough to open a database.
    private static func isDatabase(_ head: [UInt8]) -> Bool {
        // The first file in a tar archive can start where a second meta page would.
        guard foreignFormat(of: head) == nil else { return false }
        let pages: [Int] = [0, 1024, 2048, 4096, 8192, 16_384, 32_768, 65_536]
        return pages.contains { head.dropFirst($0 + 16).starts(with: boltMagic) }
    }

    /// Entry names vary, and RKE adds its cluster state, so the snapshot is found by content.
    private static func snapshot(among entries: [ZipEntry]) throws(StoreError) -> EncodedRange {
        // The database in a data directory may lack the last writes, which only the WAL has.
        guard !entries.contains(where: { $0.name.hasSuffix(".wal") }) else {
            throw StoreError(
                .damaged,
                "the zip file holds a data directory",
                remedy: "extract it and restore from the directory"
            )
        }
        var found: [ZipEntry] = []
        for entry in entries {
            if isDatabase(try entry.content.prefix(headBytes)) { found.append(entry) }
        }
        if found.count == 1 { return found[0].content }
        let names = (found.isEmpty ? entries : found).prefix(5).map(\.name).joined(separator: ", ")
        let what = found.isEmpty ? "no etcd snapshot" : "several snapshots"
        throw StoreError(
            .damaged,
            "the zip file holds \(what) (\(names))",
            remedy: "extract the snapshot that you want to restore"
        )
    }

    private static func refusal(of head: [UInt8], _ subject: String) -> StoreError {
        if let format = foreignFormat(of: head) {
            return StoreError(.damaged, "\(subject) is \(format.name)", remedy: format.remedy)
        }
        return StoreError(
            .damaged,
            head.isEmpty ? "\(subject) is empty" : "\(subject) is not an etcd snapshot",
            remedy: "use a file from `etcdctl snapshot save`, plain or as gzip, zlib, zstd or zip"
        )
    }

    private static func foreignFormat(of head: [UInt8]) -> (name: String, remedy: String)? {
        if head.dropFirst(16).starts(with: boltMagic) { return nil }
        if head.dropFirst(257).starts(with: "ustar".utf8) {
            return ("a tar archive", "extract the snapshot or data directory with `tar -xf` first")
        }
        if head.starts(with: EncryptionFormat.magic) {
            let remedy = "pass the file, as it was stored, to `\(cliName) restore --from-file`"
            return ("an encrypted backup", remedy)
        }
        if head.starts(with: "SQLite format".utf8) {
            return ("an SQLite database", "use a snapshot of a cluster that runs etcd")
        }
        if head.starts(with: zipMagic) || encoding(of: head) != nil {
            return ("compressed again", "decompress it first")
        }
        let tools: [String: [UInt8]] = [
            "xz": [0xFD, 0x37, 0x7A, 0x58], "bzip2": [0x42, 0x5A, 0x68],
            "lz4": [0x04, 0x22, 0x4D, 0x18], "7z": [0x37, 0x7A, 0xBC, 0xAF],
        ]
        guard let tool = tools.first(where: { head.starts(with: $0.value) }) else { return nil }
        return ("compressed with \(tool.key), which is not supported", "decompress it first")
    }
}
