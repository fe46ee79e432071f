import Libc

package struct DiskError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The cases callers act on; everything else is `.other`.
    package enum Kind: Hashable, Sendable {
        case notFound
        case alreadyExists
        case permissionDenied
        case noSpace
        /// The device (EIO) or a sync failed, so written data may be lost.
        case ioFailure
        /// Another process holds the lock.
        case locked
        /// The file exceeds the caller's size limit.
        case tooLarge
        /// The simulated machine lost power (`MemoryDisk` only).
        case crashed
        case other
    }

    package let kind: Kind
    package let operation: String
    package let path: String
    /// The system's error number; 0 when the system reported none.
    package let errno: Int32
    package let reason: String

    package init(_ kind: Kind, _ operation: String, _ path: String, reason: String) {
        self.kind = kind
        self.operation = operation
        self.path = path
        self.errno = 0
        self.reason = reason
    }

    package init(errno: Int32, _ operation: String, _ path: String) {
        self.kind =
            switch errno {
            case ENOENT, ENOTDIR: .notFound
            case EEXIST, ENOTEMPTY: .alreadyExists
            case EACCES, EPERM, EROFS: .permissionDenied
            case ENOSPC, EDQUOT: .noSpace
            case EIO: .ioFailure
            case EWOULDBLOCK: .locked
            default: .other
            }
        self.operation = operation
        self.path = path
        self.errno = errno
        self.reason = systemMessage(errno)
    }

    /// The file system was mounted read-only, as the kernel does after an error.
    package var isReadOnly: Bool { errno == EROFS }

    /// Whether the disk is at fault, so that the same call may succeed on another disk.
    package var blamesDisk: Bool { kind == .ioFailure || isReadOnly }

    package var description: String {
        "cannot \(operation) \(path): \(reason)"
    }
}
