package import DiskIO
internal import Keyspace

/// The files of one database.
///
///     rows.mdb          LMDB: every row, and the `Manifest`
///     rows.mdb-lock     LMDB's table of readers
///     00000001.values   large records, one after the other
///     data.mdb          a few bytes that keep 0.6.0 from starting; up to 0.6.0, the whole database
///     suspect           a read has found damage, so the next start reads everything
package struct StoreFolder: Sendable {
    let path: String
    let disk: any Disk

    package init(_ path: String, on disk: any Disk) {
        self.path = path
        self.disk = disk
    }

    package var rows: String { path + "/rows.mdb" }
    /// Becomes `rows` once it is complete.
    var newRows: String { rows + ".new" }
    /// See `CompactCopy`.
    var compactRows: String { rows + ".compact" }
    var oldRows: String { path + "/data.mdb" }
    package var suspectMarker: String { path + "/suspect" }

    func values(_ number: UInt32) -> String { "\(path)/\(Self.name(ofValues: number))" }

    static func name(ofValues number: UInt32) -> String {
        String(repeating: "0", count: max(0, 8 - "\(number)".count)) + "\(number).values"
    }

    /// The numbers of the value files that exist.
    func listValues() throws(BackendError) -> [UInt32] {
        try onDisk { () throws(DiskError) in try disk.list(path) }.compactMap { name in
            UInt32(name.prefix { $0 != "." }).flatMap { Self.name(ofValues: $0) == name ? $0 : nil }
        }
    }

    /// Whether there is a database, intact or not.
    package func exists() throws(DiskError) -> Bool {
        try [disk.status(oldRows), disk.status(rows)] != [nil, nil]
    }

    /// The size of all files; 0 if the directory is missing.
    package func size() throws(DiskError) -> Int64 {
        try disk.status(path) == nil ? 0 : disk.size(of: path)
    }

    // MARK: Formats

    enum Content {
        case nothing
        /// The format of 0.6.0 and earlier, without checksums.
        case oldFormat
        case current
    }

    /// `data.mdb` decides while it is a database, since a conversion replaces it last.
    func content() throws(BackendError) -> Content {
        let head = try readHeadOfOldRows()
        if LMDBCheck.isHead(head) { return .oldFormat }
        if let size = try onDisk({ () throws(DiskError) in try disk.status(rows)?.size }) {
            guard size > 0 else { throw damage("rows.mdb is empty") }
            return .current
        }
        if head == Self.barrier { throw damage("rows.mdb is missing") }
        guard head.isEmpty else { return .oldFormat }
        guard try listValues().isEmpty else { throw damage("rows.mdb is missing") }
        return .nothing
    }

    /// 0.6.0 would take an unknown or missing database for damage, and its operator would discard
    /// the member. It leaves a file alone that begins like one of LMDB 1.0.
    private static let barrier: [UInt8] =
        [UInt8](repeating: 0, count: 24) + [0xDE, 0xC0, 0xEF, 0xBE, 3, 0, 0, 0]
        + Array("\nThe data is in rows.mdb, and needs etcd-member 0.7.0 or later.\n".utf8)

    /// Durably replaces `data.mdb`, unless it is the barrier already.
    func writeBarrier() throws(BackendError) {
        guard try readHeadOfOldRows() != Self.barrier else { return }
        try onDisk { () throws(DiskError) in
            try disk.replace(oldRows, with: Self.barrier)
            try disk.removeAll(path + "/lock.mdb")
        }
    }

    private func readHeadOfOldRows() throws(BackendError) -> [UInt8] {
        try onDisk { () throws(DiskError) -> [UInt8] in
            guard try disk.status(oldRows) != nil else { return [] }
            let file = try disk.open(oldRows, .read)
            defer { file.close() }
            return try file.read(at: 0, count: Self.barrier.count + 1)
        }
    }

    // MARK: Errors

    func damage(_ what: String) -> BackendError {
        BackendError(kind: .corrupted, operation: "read", path: path, detail: what)
    }

    func onDisk<Value>(_ body: () throws(DiskError) -> Value) throws(BackendError) -> Value {
        do {
            return try body()
        } catch {
            let kind: BackendError.Kind =
                switch error.kind {
                case .noSpace: .noSpace
                case .ioFailure, .crashed: .ioFailure
                case .permissionDenied: .permissionDenied
                case .notFound: .notFound
                case .alreadyExists, .locked, .tooLarge, .other: .other
                }
            let operation = "\(error.operation) \(Path.name(of: error.path))"
            throw BackendError(kind: kind, operation: operation, path: path, detail: error.reason)
        }
    }
}
