internal import DiskIO
internal import Keyspace

/// Creates the files of the present format, with the rows of the old one if there are any.
///
///     1. write the value files and rows.mdb.new, and sync them
///     2. rename rows.mdb.new to rows.mdb
///     3. replace data.mdb with the barrier
///
/// Until step 3, the old database is unchanged and is the one that counts. After a crash before
/// that, the conversion is repeated, or 0.6.0 runs on as before.
struct Conversion {
    let folder: StoreFolder
    let mapSize: Int

    /// Room for the WAL, so that the member can run afterwards.
    private static let reserve: Int64 = 64 << 20
    private static let batchBytes = 4 << 20

    func create() throws(BackendError) { try build { _ in } }

    func convert() throws(BackendError) {
        try LMDBCheck.run(on: folder.oldRows)
        let old = try OldFormatView(folder, isAlone: true)
        defer { old.close() }
        try discard()
        do throws(BackendError) {
            // Small rows grow by their checksums.
            let needed = try old.sizeInUse() * 5 / 4 + Self.reserve
            let free = try folder.onDisk { () throws(DiskError) in
                try folder.disk.freeSpace(folder.path)
            }
            guard free >= needed else {
                throw noSpace(
                    "it needs \(needed >> 20) MiB of free space, and there are \(free >> 20)"
                )
            }
            try build { writer throws(BackendError) in try copy(old, with: writer) }
        } catch {
            // Free the space now. The next attempt removes what is left, or reports why it cannot.
            if (try? folder.content()) == .oldFormat { try? discard() }
            throw error.kind == .noSpace ? noSpace(error.detail) : error
        }
    }

    /// The operator knows these words, and gives the member its old program back.
    private func noSpace(_ why: String) -> BackendError {
        let operation = "cannot convert the database"
        return BackendError(kind: .noSpace, operation: operation, path: folder.path, detail: why)
    }

    private func discard() throws(BackendError) {
        let values = try folder.listValues().map(folder.values)
        try folder.onDisk { () throws(DiskError) in
            for path in [folder.rows, folder.newRows, folder.oldRows + ".compact"] + values {
                try folder.disk.removeAll(path)
            }
        }
    }

    private func build(_ fill: (Writer) throws(BackendError) -> Void) throws(BackendError) {
        let disk = folder.disk
        try folder.onDisk { () throws(DiskError) in try disk.removeAll(folder.newRows) }
        do {
            let environment = try LMDBEnvironment(
                creating: folder.newRows,
                in: folder,
                mapSize: mapSize
            )
            let database = try Database(folder, Manifest(), onDamage: nil)
            let writer = try Writer(database, environment, Manifest(), isSyncing: false)
            try writer.write { _ in }
            try fill(writer)
            try writer.resumeSyncs()
        }
        try folder.onDisk { () throws(DiskError) in
            try disk.removeAll(folder.rows + "-lock")
            try disk.rename(folder.newRows, to: folder.rows)
            try disk.syncDirectory(folder.path)
        }
        try folder.writeBarrier()
    }

    private func copy(_ old: OldFormatView, with writer: Writer) throws(BackendError) {
        for bucket in Bucket.allCases {
            var next: [UInt8]? = []
            while let start = next.take() {
                try writer.write { transaction throws(BackendError) in
                    var (bytes, failure) = (0, BackendError?.none)
                    try old.scan(bucket, from: start) { key, value in
                        guard bytes < Self.batchBytes else {
                            next = [UInt8](copying: key)
                            return false
                        }
                        bytes += key.count + value.count
                        do throws(BackendError) {
                            if bucket == .key {
                                try transaction.append(key, value)
                            } else {
                                try transaction.put(key, value, in: Table(bucket))
                            }
                        } catch {
                            failure = error
                        }
                        return failure == nil
                    }
                    if let failure { throw failure }
                }
            }
        }
    }
}
