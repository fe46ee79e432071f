internal import CLMDB
package import DiskIO
package import Keyspace
internal import Storage
internal import Synchronization

/// A backend on LMDB and value files, in which every row and value has a checksum. `StoreFolder`
/// lists the files, and `Writer` has the order of writes.
///
/// Every commit is synced (but see `suspendSyncs`), the map has a fixed size, and one view serves
/// all reads until it is renewed. `commit`, `append`, `writeCompactCopy` and `putBackDeletedFiles`
/// run on the backend thread. All other members of this class belong to the keyspace's owner.
@safe
package final class LMDBBackend: Backend, @unchecked Sendable {  // LMDB does its own locking
    private let folder: StoreFolder
    private let mapSize: Int
    private let database: Database
    /// Nil once closed.
    private var open: (environment: LMDBEnvironment, writer: Writer)?
    private var reader: LMDBView
    /// Whether a compact copy exists and holds every commit.
    private let hasCurrentCopy = Mutex<Bool>(false)
    private let appending = BackgroundWork<BackendError>(named: "load")
    private var valueBytes: Int64 = 0
    package private(set) var sizeInUse: Int64 = 0
    package private(set) var sizeReclaimable: Int64 = 0

    /// The longest key that LMDB takes, in bytes.
    package static let maximalKeySize = 511

    /// Opens the files in an existing directory. It creates them if there are none, and converts
    /// those of an earlier release.
    ///
    /// - Parameters:
    ///   - mapSize: The most bytes that `rows.mdb` may grow to, rounded up to whole pages.
    ///   - checksPages: Reads all of `rows.mdb` first. Without it, damage may crash the process.
    ///   - willConvert: Called before a conversion, which reads and writes all data.
    ///   - onDamage: Called on any thread that finds damage later, before it gets the error.
    package init(
        directory: String,
        mapSize: Int,
        checksPages: Bool = true,
        on disk: any Disk = FileDisk(),
        willConvert: () -> Void = {},
        onDamage: @escaping @Sendable (BackendError) -> Void = { _ in }
    ) throws(BackendError) {
        let folder = StoreFolder(directory, on: disk)
        switch try folder.content() {
        case .nothing: try Conversion(folder: folder, mapSize: mapSize).create()
        case .oldFormat:
            willConvert()
            try Conversion(folder: folder, mapSize: mapSize).convert()
        case .current:
            try CompactCopy(of: folder).discard()
            if checksPages { try LMDBCheck.run(on: folder.rows) }
        }
        let environment = try LMDBEnvironment(folder, mapSize: mapSize)
        let manifest = try environment.lastManifest()
        self.folder = folder
        self.mapSize = mapSize
        database = try Database(folder, manifest, onDamage: onDamage)
        reader = try LMDBView(of: database, environment)
        open = (environment, try Writer(database, environment, manifest))
        try measure(environment)
        try folder.writeBarrier()
        try verifyIfSuspect()
    }

    /// A start reads no large values, and would otherwise serve until it met the damage again.
    private func verifyIfSuspect() throws(BackendError) {
        let (disk, marker) = (folder.disk, folder.suspectMarker)
        guard try folder.onDisk({ () throws(DiskError) in try disk.status(marker) }) != nil else {
            return
        }
        try reader.verify()
        try folder.onDisk { () throws(DiskError) in try disk.remove(marker) }
    }

    deinit { close() }

    /// The files stay open for as long as there are views of them.
    package func close() {
        guard open != nil else { return }
        appending.join()
        reader.close()
        database.files.withLock { $0 = [:] }
        open = nil
    }

    // MARK: Writing

    package func commit(_ batch: WriteBatch) throws(BackendError) {
        let writer = try checkOpen("commit").writer
        hasCurrentCopy.withLock { $0 = false }
        try appending.wait()
        try writer.write(batch)
    }

    package func append(_ records: PackedRecords) throws(BackendError) {
        let writer = try checkOpen("commit").writer
        hasCurrentCopy.withLock { $0 = false }
        try appending.start {
            Result { () throws(BackendError) in
                try writer.write { transaction throws(BackendError) in
                    try records.forEach(transaction.append)
                }
            }
        }
    }

    /// Stops syncing commits, for a store that is discarded after a crash: a power loss before
    /// `resumeSyncs` may corrupt it.
    package func suspendSyncs() throws(BackendError) {
        try checkOpen("suspend syncs").writer.suspendSyncs()
    }

    /// Makes all commits so far durable, and syncs each later one.
    package func resumeSyncs() throws(BackendError) {
        let writer = try checkOpen("resume syncs").writer
        try appending.wait()
        try writer.resumeSyncs()
    }

    package func putBackDeletedFiles() throws(BackendError) -> [String] {
        try checkOpen("look for deleted files").writer.putBackDeletedFiles()
    }

    // MARK: Reading

    package func get(_ bucket: Bucket, _ key: [UInt8]) throws(BackendError) -> [UInt8]? {
        try reader.get(bucket, key)
    }

    package func withRecord(
        _ key: RecordKey,
        _ body: (Span<UInt8>) -> Void
    ) throws(BackendError) -> Bool {
        try reader.withRecord(key, body)
    }

    package func withOutline(
        _ key: RecordKey,
        _ body: (Span<UInt8>) -> Void
    ) throws(BackendError) -> Bool {
        try reader.withOutline(key, body)
    }

    package func scan(
        _ bucket: Bucket,
        from: [UInt8],
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        try reader.scan(bucket, from: from, body)
    }

    package func scanOutlines(
        _ body: (_ key: Span<UInt8>, _ outline: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        try reader.scanOutlines(body)
    }

    package var isCold: Bool { open?.environment.cache.isCold ?? false }

    package func openView() throws(BackendError) -> any BackendView {
        try LMDBView(of: database, checkOpen("open a view").environment)
    }

    package func bytesPinned(by view: any BackendView) throws(BackendError) -> Int64 {
        guard let view = view as? LMDBView else { return 0 }
        let environment = try checkOpen("count freed pages").environment
        return try unsafe environment.bytesFreed(reader.transaction, after: view.commit)
    }

    package func renewReader() throws(BackendError) {
        let environment = try checkOpen("renew reader").environment
        reader.close()
        reader = try LMDBView(of: database, environment)
        do throws(BackendError) {
            try measure(environment)
        } catch {
            throw database.noting(error)
        }
    }

    // MARK: Sizes

    /// The size of all files. That of LMDB shrinks only when it is defragmented.
    package var sizeOnDisk: Int64 { open.map { $0.environment.fileSize + valueBytes } ?? 0 }

    private func measure(_ environment: LMDBEnvironment) throws(BackendError) {
        let manifest = try unsafe environment.manifest(in: reader.transaction)
        let live = Int64(manifest.liveValueBytes)
        valueBytes = Int64(manifest.valueBytes)
        sizeInUse = try unsafe environment.bytesInUse(reader.transaction) + live
        sizeReclaimable = valueBytes - live
    }

    // MARK: Defragmentation

    package func writeCompactCopy() throws(BackendError) {
        hasCurrentCopy.withLock { $0 = false }
        let (environment, writer) = try checkOpen("defragment")
        try environment.withReadAhead { () throws(BackendError) in
            try writer.reclaimAll()
            try CompactCopy(of: folder).write(environment)
        }
        hasCurrentCopy.withLock { $0 = true }
    }

    package func adoptCompactCopy() throws(BackendError) {
        let writer = try checkOpen("defragment").writer
        guard hasCurrentCopy.withLock({ $0 }) else {
            fatalError(
                "the defragmented copy in \(folder.path) is unfinished or lacks a later commit"
            )
        }
        hasCurrentCopy.withLock { $0 = false }
        try CompactCopy(of: folder).adopt()
        let fresh = try LMDBEnvironment(folder, mapSize: mapSize)
        writer.environment = fresh
        open = (fresh, writer)
        try renewReader()
    }

    private func checkOpen(
        _ operation: String
    ) throws(BackendError) -> (environment: LMDBEnvironment, writer: Writer) {
        if let open { return open }
        throw BackendError(
            kind: .closed,
            operation: operation,
            path: folder.path,
            detail: "the backend is closed"
        )
    }
}
