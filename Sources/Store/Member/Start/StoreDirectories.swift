package import DiskIO
package import Keyspace
package import Raft

/// The directories that hold a member's backend and an incoming snapshot:
///
/// - `store`: the backend that the member serves from.
/// - `store.incoming`: a snapshot's rows, ignored until the WAL has a marker for them.
/// - `store.replaced`: the former `store`, while `store.incoming` replaces it.
///
/// The swap is crash-safe. `store` is renamed only when `store.incoming` is complete, so a missing
/// `store` means that `store.incoming` is current. Until that rename, `prepared` reports the
/// snapshot.
package struct StoreDirectories: Sendable {
    /// Opens the backend in an existing directory, creating an empty one if needed.
    package typealias Opener =
        @Sendable (_ directory: String) throws(BackendError) -> any Backend

    private let current: String
    private let incoming: String
    private let replaced: String
    private let parent: String
    private let disk: any Disk
    private let opener: Opener

    /// - Parameter parent: The existing directory that contains them.
    package init(in parent: String, on disk: any Disk, opener: @escaping Opener) {
        self.parent = parent
        current = parent + "/store"
        incoming = parent + "/store.incoming"
        replaced = parent + "/store.replaced"
        self.disk = disk
        self.opener = opener
    }

    /// Opens the current backend, creating an empty one if needed.
    package func open() throws(StartError) -> any Backend {
        try onDisk { () throws(DiskError) in
            if try disk.status(current) == nil, try disk.status(replaced) != nil {
                try takeOver()
            }
            try disk.removeAll(replaced)
            try disk.createDirectory(current)
        }
        return try open(current)
    }

    /// Loads a snapshot file into `store.incoming`, replacing its contents. On return the rows are
    /// durable and their index matches `expected`.
    package func prepare(_ file: any DiskFile, as expected: Snapshot) throws(SnapshotError) {
        let rows: any Backend
        do throws(StartError) {
            rows = try prepare()
        } catch {
            throw .store(error)
        }
        defer { rows.close() }
        let found = try SnapshotFile.load(file, into: rows)
        guard found.consistentIndex == expected.index else {
            throw .otherIndex(file: found.consistentIndex, message: expected.index)
        }
    }

    /// Opens an empty backend in `store.incoming`, discarding its previous contents.
    package func prepare() throws(StartError) -> any Backend {
        try discard()
        try onDisk { () throws(DiskError) in try disk.createDirectory(incoming) }
        return try open(incoming)
    }

    /// The consistent index of the prepared rows; nil if they are missing or incomplete.
    package func prepared() throws(StartError) -> LogIndex? {
        let isThere = try onDisk { () throws(DiskError) in try disk.status(incoming) != nil }
        guard isThere else { return nil }
        let backend = try open(incoming)
        defer { backend.close() }
        let index = try backend.consistentIndex()
        return index == .zero ? nil : index
    }

    /// Durably replaces the current backend, which must be closed, with the prepared rows.
    package func adopt() throws(StartError) {
        try onDisk { () throws(DiskError) in
            try disk.rename(current, to: replaced)
            try disk.syncDirectory(parent)
            try takeOver()
        }
    }

    package func discard() throws(StartError) {
        try onDisk { () throws(DiskError) in try disk.removeAll(incoming) }
    }

    private func takeOver() throws(DiskError) {
        try disk.rename(incoming, to: current)
        try disk.syncDirectory(parent)
    }

    /// Also syncs the directory, since a backend makes only its file contents durable.
    private func open(_ directory: String) throws(StartError) -> any Backend {
        let backend: any Backend
        do {
            backend = try opener(directory)
        } catch {
            throw .backend(error)
        }
        do throws(DiskError) {
            try disk.syncDirectory(directory)
            return backend
        } catch {
            backend.close()
            throw .disk(error)
        }
    }

    private func onDisk<Result>(
        _ body: () throws(DiskError) -> Result
    ) throws(StartError) -> Result {
        do {
            return try body()
        } catch {
            throw .disk(error)
        }
    }
}

extension Backend {
    /// The index of the last entry applied to this backend; 0 if there is none.
    package func consistentIndex() throws(StartError) -> LogIndex {
        let bytes: [UInt8]?
        do {
            bytes = try get(.meta, MetaKey.consistentIndex)
        } catch {
            throw .backend(error)
        }
        guard let bytes else { return .zero }
        guard bytes.count == 8 else {
            throw .badRecord(
                bucket: Bucket.meta.rawValue,
                key: "consistent_index",
                reason: "it has \(bytes.count) bytes instead of 8"
            )
        }
        return LogIndex(rawValue: bytes.reduce(0) { $0 << 8 | UInt64($1) })
    }
}
