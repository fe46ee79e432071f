internal import CLMDB
package import DiskIO
package import Keyspace
internal import Storage
internal import Synchronization

/// A backend on LMDB and value files, in which every row and value has a checksum. `StoreFolder`
/// lists the files, `Writer` has the order of writes, and `Upkeep` frees unused space.
///
/// Every commit is synced (but see `suspendSyncs`), the map has a fixed size, and one view serves
/// all reads until it is renewed. `commit`, `append` and `putBackDeletedFiles` run on the backend
/// thread. All other members of this class belong to the keyspace's owner.
@safe
package final class LMDBBackend: Backend, @unchecked Sendable {  // LMDB does its own locking
    private let folder: StoreFolder
    private let database: Database
    /// Nil once closed.
    private var writer: Writer?
    private var reader: LMDBView
    private let work: Upkeep
    private let directory: HeldDirectory
    private let appending = BackgroundWork<BackendError>(named: "load")
    private var valueBytes: Int64 = 0
    package private(set) var sizeInUse: Int64 = 0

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
            try CompactCopy.discard(in: folder)
            if checksPages { try LMDBCheck.run(on: folder.rows) }
        }
        let environment = try LMDBEnvironment(folder, mapSize: mapSize)
        let manifest = try environment.lastManifest()
        self.folder = folder
        self.directory = try HeldDirectory(directory)
        work = Upkeep(folder, mapSize: mapSize)
        database = try Database(folder, manifest, onDamage: onDamage)
        reader = try LMDBView(of: database, environment)
        writer = try Writer(database, environment, manifest)
        try measure()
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
        guard writer != nil else { return }
        appending.join()
        work.cancel()
        reader.close()
        database.files.withLock { $0 = [:] }
        writer = nil
    }

    // MARK: Writing

    package func commit(_ batch: WriteBatch) throws(BackendError) {
        let writer = try checkOpen("commit")
        try appending.wait()
        writer.releaseRetiredFiles()
        do throws(BackendError) {
            try work.commit(batch, with: writer)
        } catch {
            throw database.noting(error)
        }
    }

    package func append(_ records: PackedRecords) throws(BackendError) {
        let writer = try checkOpen("commit")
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
        try checkOpen("suspend syncs").suspendSyncs()
    }

    /// Makes all commits so far durable, and syncs each later one.
    package func resumeSyncs() throws(BackendError) {
        let writer = try checkOpen("resume syncs")
        try appending.wait()
        try writer.resumeSyncs()
    }

    package func putBackDeletedFiles() throws(BackendError) -> [String] {
        let writer = try checkOpen("look for deleted files")
        if writer.environment.isInPlace { return try writer.putBackValueFiles() }
        // `rows.mdb` was replaced by a copy, which is stale because commits go to the open file.
        guard directory.isInPlace,
            try folder.onDisk({ () throws(DiskError) in try folder.disk.status(folder.rows) })
                != nil
        else { return [] }
        let names = try writer.putBackValueFiles()
        try folder.writeBarrier()
        try work.copyRowsAtOnce(writer)
        return names + ["rows.mdb"]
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

    package var isCold: Bool { reader.environment?.cache.isCold ?? false }

    package func openView() throws(BackendError) -> any BackendView { try newView() }

    private func newView() throws(BackendError) -> LMDBView {
        let writer = try checkOpen("open a view")
        return try LMDBView(of: database, writer.environment)
    }

    package func bytesPinned(by view: any BackendView) throws(BackendError) -> Int64 {
        guard let view = view as? LMDBView else { return 0 }
        let environment = try reader.checkOpen()
        // One of the two reads a file that a compact copy has replaced.
        guard view.file == reader.file else { return view.file < reader.file ? .max : 0 }
        return try unsafe environment.bytesFreed(reader.transaction, after: view.commit)
    }

    package func renewReader() throws(BackendError) {
        _ = try checkOpen("renew reader")
        reader.close()
        reader = try newView()
        do throws(BackendError) {
            try measure()
        } catch {
            throw database.noting(error)
        }
    }

    // MARK: Space

    package var sizeOnDisk: Int64 { reader.environment.map { $0.fileSize + valueBytes } ?? 0 }

    private func measure() throws(BackendError) {
        let manifest = try unsafe reader.checkOpen().manifest(in: reader.transaction)
        valueBytes = Int64(manifest.valueBytes)
        // With LMDB's header, so that an empty database has a size too, as etcd's does.
        sizeInUse = Int64((8 << 10) + manifest.rowBytes + manifest.liveValueBytes)
    }

    package var upkeep: UpkeepState { work.shared.withLock { $0.state } }

    package func beginDefragmentation() { work.shared.withLock { $0 = (.defragmenting, nil) } }

    package func takeUpkeepFailure() -> BackendError? { work.shared.withLock { $0.failure.take() } }

    private func checkOpen(_ operation: String) throws(BackendError) -> Writer {
        if let writer { return writer }
        throw BackendError(
            kind: .closed,
            operation: operation,
            path: folder.path,
            detail: "the backend is closed"
        )
    }
}
