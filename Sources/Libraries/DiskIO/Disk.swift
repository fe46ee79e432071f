/// The file system as the rest of the package sees it. `FileDisk` is the real one; `MemoryDisk` can
/// lose power. Paths are absolute. A change of a directory (a new name, a rename, a removal) is
/// durable only after `syncDirectory`.
package protocol Disk: Sendable {
    /// Durably creates the directory and any missing parents (mode 0700). Succeeds if it already
    /// exists.
    func createDirectory(_ path: String) throws(DiskError)

    /// The names in a directory, sorted by their bytes.
    func list(_ directory: String) throws(DiskError) -> [String]

    /// The names in a directory, in any order, without holding all of them in memory.
    func forEachName(in directory: String, _ body: (String) -> Void) throws(DiskError)

    /// The status of the path, following symbolic links; nil if it does not exist.
    func status(_ path: String) throws(DiskError) -> FileStatus?

    /// Opens a file. `permissions` apply only if the file is created.
    func open(
        _ path: String,
        _ mode: OpenMode,
        permissions: UInt16
    ) throws(DiskError) -> any DiskFile

    /// Renames a file or directory, replacing any file at the destination.
    func rename(_ from: String, to: String) throws(DiskError)

    /// Removes a file or an empty directory.
    func remove(_ path: String) throws(DiskError)

    /// Creates a symbolic link at `path` to the absolute path `target`. `rename` and `remove` act
    /// on the link itself.
    func link(_ path: String, to target: String) throws(DiskError)

    /// The target of a symbolic link; nil if the path is not a link.
    func target(of path: String) throws(DiskError) -> String?

    /// Makes the names in the directory durable.
    func syncDirectory(_ path: String) throws(DiskError)

    /// Locks the file at `path` exclusively, creating it if needed. Throws `.locked` without
    /// waiting if the lock is taken. The lock is held until it is released or the process exits.
    func lock(_ path: String) throws(DiskError) -> any DiskLock

    /// Like `lock`, for an existing file that may be read-only. Other readers may share the lock.
    func lockToRead(_ path: String) throws(DiskError) -> any DiskLock

    /// Follows a file or directory through renames. Until the result is released, it keeps its
    /// space, and its file system cannot be unmounted.
    func track(_ path: String) throws(DiskError) -> any TrackedFile

    /// Bytes that this user may still write on the file system that holds `path`. It is `.max` if
    /// the file system reports no size, so that writes are tried.
    func freeSpace(_ path: String) throws(DiskError) -> Int64

    /// The used and the free bytes of that file system together; nil if it has no fixed size.
    func totalSpace(_ path: String) throws(DiskError) -> Int64?

    /// Whether the path is on NFS, or would be if it were created.
    func isNFS(_ path: String) throws(DiskError) -> Bool
}

extension Disk {
    package func totalSpace(_ path: String) throws(DiskError) -> Int64? { nil }

    package func isNFS(_ path: String) throws(DiskError) -> Bool { false }
}

package protocol DiskFile: AnyObject, Sendable {
    var path: String { get }

    /// Up to `count` bytes from `offset`; fewer only at the end of the file.
    func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8]

    /// Writes all bytes at `offset`, growing the file when needed. Not durable before `sync`.
    func write(_ bytes: RawSpan, at offset: Int64) throws(DiskError)

    /// Makes content and size durable (fdatasync). After a failure nothing can be assumed about
    /// anything written since the last success.
    func sync() throws(DiskError)

    /// Starts writeback, so that a later `sync` is shorter. Makes nothing durable.
    func startWriteback()

    /// Waits for writeback of the bytes before `end`, which must be positive. Unlike `sync`, it
    /// makes nothing durable and does not delay the syncs of other files.
    func awaitWriteback(before end: Int64) throws(DiskError)

    /// Cuts or extends (with zeros) to `size` bytes.
    func truncate(to size: Int64) throws(DiskError)

    func size() throws(DiskError) -> Int64

    /// Closes without syncing; further use throws. Closing twice is fine.
    func close()
}

/// A file lock, released by `release` or with the last reference.
package protocol DiskLock: AnyObject, Sendable {
    func release()
}

/// A file or directory, wherever it is moved within its file system.
package protocol TrackedFile: AnyObject, Sendable {
    /// Whether it has no name left.
    func isDeleted() throws(DiskError) -> Bool
}

/// How a file is opened. Every mode but `.read` reads and writes.
package enum OpenMode: Hashable, Sendable {
    case read
    /// Must exist.
    case write
    /// Must not exist.
    case create
    case createOrOpen
}

package struct FileStatus: Hashable, Sendable {
    package let size: Int64
    package let isDirectory: Bool
    /// Device and inode together detect that a file was replaced or a directory was unmounted.
    package let device: UInt64
    package let inode: UInt64
    /// Last change of the content, in nanoseconds since 1970.
    package let modified: Int64

    package init(size: Int64, isDirectory: Bool, device: UInt64, inode: UInt64, modified: Int64) {
        self.size = size
        self.isDirectory = isDirectory
        self.device = device
        self.inode = inode
        self.modified = modified
    }
}

extension DiskFile {
    package func startWriteback() {}

    package func awaitWriteback(before end: Int64) throws(DiskError) { try sync() }

    package func write(_ bytes: [UInt8], at offset: Int64) throws(DiskError) {
        try write(unsafe bytes.span.bytes, at: offset)
    }

    /// Writes the next part of a large file, at most 16 MiB ahead of the disk. Otherwise the kernel
    /// would flush gigabytes at once, and delay the syncs of every log on that disk.
    package func writePaced(_ bytes: [UInt8], at offset: Int64) throws(DiskError) {
        try write(bytes, at: offset)
        let end = offset + Int64(bytes.count)
        if end >> 22 != offset >> 22 { startWriteback() }
        if end >> 23 != offset >> 23, end > 1 << 23 { try awaitWriteback(before: end - 1 << 23) }
    }
}

extension Disk {
    package func forEachName(in directory: String, _ body: (String) -> Void) throws(DiskError) {
        for name in try list(directory) { body(name) }
    }

    /// Opens a file, with mode 0600 if it is created.
    package func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        try open(path, mode, permissions: 0o600)
    }
}
