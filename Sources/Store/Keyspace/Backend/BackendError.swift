package struct BackendError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Kind: Hashable, Sendable {
        /// The LMDB map has reached its maximum size; writes fail until space is freed.
        case mapFull
        /// The file system is full.
        case noSpace
        /// The process may not map as much address space as the map needs.
        case noAddressSpace
        case ioFailure
        case corrupted
        /// The files or the library are of another format version. The data may be intact.
        case otherFormat
        case permissionDenied
        case notFound
        /// A key is empty or longer than the backend takes.
        case badKey
        case closed
        case other
    }

    package let kind: Kind
    /// The failed operation, such as `commit`.
    package let operation: String
    /// The directory of the files; empty in memory.
    package let path: String
    /// The error message from the OS or from LMDB.
    package let detail: String

    package init(kind: Kind, operation: String, path: String, detail: String) {
        self.kind = kind
        self.operation = operation
        self.path = path
        self.detail = detail
    }

    /// LMDB reports a short write as EIO, so an I/O failure on a full file system means no space.
    package func considering(freeBytes: UInt64) -> BackendError {
        guard kind == .ioFailure, freeBytes < 1 << 20 else { return self }
        let cause = "the file system is full (\(detail))"
        return BackendError(kind: .noSpace, operation: operation, path: path, detail: cause)
    }

    package var description: String {
        "backend \(path.isEmpty ? "in memory" : path): \(operation): \(detail)"
    }
}
