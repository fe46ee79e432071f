package import DiskIO

/// The file `member/wal-dir`, which holds the path of a dedicated WAL directory. It is not a
/// symbolic link, so that a tool that works on a copy of the data cannot change the original WAL.
package enum WALDirectoryRecord {
    /// Nil if the WAL is in the data directory.
    package static func read(in member: String, on disk: any Disk) throws(DiskError) -> String? {
        guard try disk.status(member + "/wal-dir") != nil else { return nil }
        let bytes = try disk.read(member + "/wal-dir", maxSize: 64 << 10)
        return String(decoding: bytes.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
    }

    /// Durable when it returns. Nil removes the record.
    package static func write(
        _ path: String?,
        in member: String,
        on disk: any Disk
    ) throws(DiskError) {
        if let path { return try disk.replace(member + "/wal-dir", with: Array("\(path)\n".utf8)) }
        try disk.removeAll(member + "/wal-dir")
        try disk.syncDirectory(member)
    }
}
