internal import CLMDB
internal import Glibc
package import Keyspace
internal import Storage
internal import Synchronization

/// A backend on LMDB: `data.mdb` and `lock.mdb` in a directory, one named table per bucket.
///
/// Every commit is synced (but see `suspendSyncs`), the map has a fixed size, and one read
/// transaction serves all reads until it is renewed. Rows of the `key` bucket are written with
/// `MDB_APPEND`, since revisions only grow.
///
/// The C library is called here, in `LMDBEnvironment`, `LMDBView`, `RecordCursor`,
/// `WriteTransaction` and `CompactCopy` only. `commit`, `append` and `writeCompactCopy` run on the
/// backend thread with transactions of their own; all other members of this class belong to the
/// keyspace's owner.
@safe
package final class LMDBBackend: Backend, @unchecked Sendable {  // LMDB does its own locking
    /// Nil once closed.
    private var environment: LMDBEnvironment?
    private var reader: OpaquePointer
    /// A cursor on `reader`, opened by the first read that needs it.
    private var recordCursor: RecordCursor?
    private let path: String
    private let mapSize: Int
    /// Whether a compact copy exists and holds every commit.
    private let hasCurrentCopy = Mutex<Bool>(false)
    private let appending = BackgroundWork<BackendError>(named: "load")
    package private(set) var sizeInUse: Int64 = 0

    /// The longest key that LMDB takes, in bytes.
    package static let maximalKeySize = 511

    /// Opens the files in an existing directory, or creates them.
    ///
    /// - Parameters:
    ///   - mapSize: The most bytes that `data.mdb` may grow to, rounded up to whole pages.
    ///   - checksPages: Reads the whole file first. Without it, damage may crash the process.
    package init(directory: String, mapSize: Int, checksPages: Bool = true) throws(BackendError) {
        try CompactCopy(in: directory).discard()
        if checksPages { try LMDBCheck.run(on: directory) }
        let environment = try LMDBEnvironment(directory: directory, mapSize: mapSize)
        path = directory
        self.mapSize = mapSize
        unsafe reader = try environment.begin(MDB_RDONLY, "begin reading")
        self.environment = environment
        sizeInUse = try countUsedBytes(environment)
    }

    deinit { close() }

    /// The files stay open for as long as there are views of them.
    package func close() {
        guard environment != nil else { return }
        appending.join()
        recordCursor = nil
        unsafe mdb_txn_abort(reader)
        environment = nil
    }

    // MARK: Writing

    package func commit(_ batch: WriteBatch) throws(BackendError) {
        let environment = try checkOpen("commit")
        hasCurrentCopy.withLock { $0 = false }
        try appending.wait()
        try WriteTransaction.run(in: environment) { transaction throws(BackendError) in
            try transaction.apply(batch)
        }
    }

    package func append(_ records: PackedRecords) throws(BackendError) {
        let environment = try checkOpen("commit")
        hasCurrentCopy.withLock { $0 = false }
        try appending.start {
            Result { () throws(BackendError) in
                try WriteTransaction.run(in: environment) { transaction throws(BackendError) in
                    try records.forEach { key, value throws(BackendError) in
                        try transaction.append(key, value)
                    }
                }
            }
        }
    }

    /// Stops syncing commits, for a store that is discarded after a crash: a power loss before
    /// `resumeSyncs` may corrupt it.
    package func suspendSyncs() throws(BackendError) {
        let environment = try checkOpen("suspend syncs")
        let code = unsafe mdb_env_set_flags(environment.pointer, UInt32(MDB_NOSYNC), 1)
        try LMDBEnvironment.check(code, "suspend syncs", path)
    }

    /// Makes all commits so far durable, and syncs each later one.
    package func resumeSyncs() throws(BackendError) {
        let environment = try checkOpen("resume syncs")
        try appending.wait()
        let code = unsafe mdb_env_set_flags(environment.pointer, UInt32(MDB_NOSYNC), 0)
        try LMDBEnvironment.check(code, "resume syncs", path)
        try unsafe LMDBEnvironment.check(mdb_env_sync(environment.pointer, 1), "sync", path)
    }

    // MARK: Reading

    package func get(_ bucket: Bucket, _ key: [UInt8]) throws(BackendError) -> [UInt8]? {
        let environment = try checkOpen("get")
        var found: [UInt8] = []
        let code = unsafe key.withUnsafeBytes { key in
            var key = unsafe LMDBEnvironment.value(key)
            var value = unsafe MDB_val()
            let code = unsafe mdb_get(reader, environment.table(bucket), &key, &value)
            if code == 0 { found = unsafe Array(LMDBEnvironment.bytes(value)) }
            return code
        }
        if code == MDB_NOTFOUND { return nil }
        try LMDBEnvironment.check(code, "get from \(bucket.rawValue)", path)
        return found
    }

    package func withRecord(
        _ key: RecordKey,
        _ body: (Span<UInt8>) -> Void
    ) throws(BackendError) -> Bool {
        if let recordCursor { return try recordCursor.withRecord(key, body) }
        let environment = try checkOpen("get")
        let opened = try unsafe RecordCursor(environment, reader)
        recordCursor = opened
        return try opened.withRecord(key, body)
    }

    package func scan(
        _ bucket: Bucket,
        from: [UInt8],
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        let environment = try checkOpen("scan")
        try unsafe environment.scan(reader, bucket, from: from, body)
    }

    package var isCold: Bool { environment?.cache.isCold ?? false }

    package func openView() throws(BackendError) -> any BackendView {
        let environment = try checkOpen("open a view")
        return try LMDBView(environment)
    }

    package func bytesPinned(by view: any BackendView) throws(BackendError) -> Int64 {
        guard let view = view as? LMDBView else { return 0 }
        return try unsafe checkOpen("count freed pages").bytesFreed(reader, after: view.commit)
    }

    package func renewReader() throws(BackendError) {
        let environment = try checkOpen("renew reader")
        recordCursor = nil
        unsafe mdb_txn_reset(reader)
        try unsafe LMDBEnvironment.check(mdb_txn_renew(reader), "renew reader", path)
        sizeInUse = try countUsedBytes(environment)
    }

    // MARK: Defragmentation

    package func writeCompactCopy() throws(BackendError) {
        hasCurrentCopy.withLock { $0 = false }
        let environment = try checkOpen("defragment")
        try environment.withReadAhead { () throws(BackendError) in
            try CompactCopy(in: path).write(environment)
        }
        hasCurrentCopy.withLock { $0 = true }
    }

    package func adoptCompactCopy() throws(BackendError) {
        _ = try checkOpen("defragment")
        guard hasCurrentCopy.withLock({ $0 }) else {
            fatalError("the defragmented copy in \(path) is unfinished or lacks a later commit")
        }
        hasCurrentCopy.withLock { $0 = false }
        try CompactCopy(in: path).adopt()
        let fresh = try LMDBEnvironment(directory: path, mapSize: mapSize)
        let freshReader = try unsafe fresh.begin(MDB_RDONLY, "begin reading")
        recordCursor = nil
        unsafe mdb_txn_abort(reader)
        unsafe reader = freshReader
        environment = fresh
        sizeInUse = try countUsedBytes(fresh)
    }

    /// The size of `data.mdb`: it shrinks only when it is defragmented.
    package var sizeOnDisk: Int64 {
        guard let environment else { return 0 }
        var info = unsafe MDB_envinfo()
        var statistics = MDB_stat()
        guard unsafe mdb_env_info(environment.pointer, &info) == 0,
            unsafe mdb_env_stat(environment.pointer, &statistics) == 0
        else { return 0 }
        return unsafe Int64(info.me_last_pgno + 1) * Int64(statistics.ms_psize)
    }

    /// The size of the pages in use in the reader's view, including the main table and the two meta
    /// pages. The rest of the file is free for reuse.
    private func countUsedBytes(_ environment: LMDBEnvironment) throws(BackendError) -> Int64 {
        var main = MDB_stat()
        try unsafe LMDBEnvironment.check(
            mdb_env_stat(environment.pointer, &main),
            "count pages",
            path
        )
        var bytes =
            Int64(2 + main.ms_branch_pages + main.ms_leaf_pages) * Int64(main.ms_psize)
        for table in environment.tables {
            var statistics = MDB_stat()
            try unsafe LMDBEnvironment.check(
                mdb_stat(reader, table, &statistics),
                "count pages",
                path
            )
            let pages =
                statistics.ms_branch_pages + statistics.ms_leaf_pages
                + statistics.ms_overflow_pages
            bytes += Int64(pages) * Int64(statistics.ms_psize)
        }
        return bytes
    }

    private func checkOpen(_ operation: String) throws(BackendError) -> LMDBEnvironment {
        if let environment { return environment }
        throw BackendError(
            kind: .closed,
            operation: operation,
            path: path,
            detail: "the backend is closed"
        )
    }
}
