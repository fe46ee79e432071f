internal import CLMDB
internal import DiskIO
internal import Glibc
internal import Keyspace
internal import Synchronization

/// An open LMDB environment, shared by a backend and its views and closed with the last of them.
@safe
final class LMDBEnvironment: @unchecked Sendable {  // LMDB does its own locking
    private let folder: StoreFolder
    private let file: String
    private let opened: FileStatus?
    let pointer: OpaquePointer
    /// By `Table.rawValue`; nil for a table that the old format lacks.
    private let handles: [MDB_dbi?]
    let cache = PageCache()
    /// Higher for one that was opened later.
    let number = LMDBEnvironment.count.add(1, ordering: .relaxed).newValue
    private static let count = Atomic(0)

    var path: String { folder.path }

    private enum Tables {
        case create, expect
        /// A first start of 0.6.0 may have ended before it had created any.
        case ofOldFormat
    }

    /// Opens `rows.mdb` for writing.
    convenience init(_ folder: StoreFolder, mapSize: Int) throws(BackendError) {
        let flags = MDB_NOSUBDIR | MDB_NORDAHEAD
        var pointer = try unsafe Self.open(folder.rows, folder.rows, flags, mapSize: mapSize)
        if unsafe !Self.lockMatchesData(pointer) {
            // A reader opened the files just as they were being replaced, leaving a stale lock
            // file.
            unsafe mdb_env_close(pointer)
            _ = unsafe unlink(folder.rows + "-lock")
            unsafe pointer = try Self.open(folder.rows, folder.rows, flags, mapSize: mapSize)
        }
        try unsafe self.init(pointer, folder.rows, folder, .expect)
    }

    /// Creates a file that no other process may open.
    convenience init(creating file: String, in folder: StoreFolder, mapSize: Int)
        throws(BackendError)
    {
        let flags = MDB_NOSUBDIR | MDB_NOLOCK | MDB_NOSYNC
        try unsafe self.init(Self.open(file, file, flags, mapSize: mapSize), file, folder, .create)
    }

    /// Changes nothing in the file, which a member may have open.
    convenience init(readingOnly file: String, in folder: StoreFolder) throws(BackendError) {
        try unsafe self.init(
            Self.open(file, file, MDB_NOSUBDIR | MDB_RDONLY),
            file,
            folder,
            .expect
        )
    }

    convenience init(oldFormatIn folder: StoreFolder, isAlone: Bool) throws(BackendError) {
        let flags = MDB_RDONLY | (isAlone ? MDB_NOLOCK : 0)
        let pointer = try unsafe Self.open(folder.path, folder.oldRows, flags)
        try unsafe self.init(pointer, folder.oldRows, folder, .ofOldFormat)
    }

    private init(
        _ pointer: OpaquePointer,
        _ file: String,
        _ folder: StoreFolder,
        _ tables: Tables
    ) throws(BackendError) {
        do throws(BackendError) {
            handles = try unsafe Self.openTables(pointer, folder.path, tables)
            opened = try folder.onDisk { () throws(DiskError) in try folder.disk.status(file) }
        } catch {
            unsafe mdb_env_close(pointer)
            throw error
        }
        unsafe self.pointer = pointer
        self.file = file
        self.folder = folder
    }

    deinit { unsafe mdb_env_close(pointer) }

    func begin(_ flags: Int32, _ operation: String) throws(BackendError) -> OpaquePointer {
        unsafe try Self.begin(pointer, flags, operation, path)
    }

    func has(_ table: Table) -> Bool { handles[table.rawValue] != nil }

    func handle(of table: Table) -> MDB_dbi {
        guard let handle = handles[table.rawValue] else { fatalError("no table \(table.name)") }
        return handle
    }

    /// False once the file was deleted or moved. Its path may then belong to another database.
    var isInPlace: Bool {
        guard let found = try? folder.disk.status(file) else { return false }
        return (found.device, found.inode) == (opened?.device ?? 0, opened?.inode ?? 0)
    }

    /// Turning it on also makes the commits so far durable.
    func setSyncing(_ isOn: Bool) throws(BackendError) {
        let code = unsafe mdb_env_set_flags(pointer, UInt32(MDB_NOSYNC), isOn ? 0 : 1)
        try Self.check(code, "set whether to sync", path)
        if isOn { try unsafe Self.check(mdb_env_sync(pointer, 1), "sync", path) }
    }

    func manifest(in transaction: OpaquePointer) throws(BackendError) -> Manifest {
        var cursor = try unsafe Cursor(.manifest, in: transaction, of: self)
        defer { cursor.close() }
        let name = Manifest.key
        guard try cursor.find(name.span) else {
            throw folder.damage("the manifest is missing")
        }
        return try cursor.withRow { key, row throws(BackendError) in
            try RowCheck(folder, [:]).verify(row, key: key, in: .manifest)
            return try Manifest(row.extracting(Row.valueStart...), in: path)
        }
    }

    func lastManifest() throws(BackendError) -> Manifest {
        let transaction = try unsafe begin(MDB_RDONLY, "read the manifest")
        defer { unsafe mdb_txn_abort(transaction) }
        return try unsafe manifest(in: transaction)
    }

    // MARK: Pages

    var fileSize: Int64 {
        var (info, statistics) = unsafe (MDB_envinfo(), MDB_stat())
        guard unsafe mdb_env_info(pointer, &info) == 0,
            unsafe mdb_env_stat(pointer, &statistics) == 0
        else { return 0 }
        return unsafe Int64(info.me_last_pgno + 1) * Int64(statistics.ms_psize)
    }

    /// The size of the pages in use, including the main table and the two meta pages. The rest of
    /// the file is free for reuse.
    func bytesInUse(_ transaction: OpaquePointer) throws(BackendError) -> Int64 {
        var statistics = MDB_stat()
        try unsafe Self.check(mdb_env_stat(pointer, &statistics), "count pages", path)
        var pages = 2 + statistics.ms_branch_pages + statistics.ms_leaf_pages
        for case let handle? in handles {
            try unsafe Self.check(mdb_stat(transaction, handle, &statistics), "count pages", path)
            pages += statistics.ms_branch_pages + statistics.ms_leaf_pages
            pages += statistics.ms_overflow_pages
        }
        return Int64(pages) * Int64(statistics.ms_psize)
    }

    /// The size of the pages that were freed after a commit, and are not reused yet. LMDB lists
    /// them in table 0, by the commit that freed them. A list begins with its length.
    func bytesFreed(_ transaction: OpaquePointer, after commit: Int) throws(BackendError) -> Int64 {
        var cursor: OpaquePointer?
        try unsafe Self.check(mdb_cursor_open(transaction, 0, &cursor), "count freed pages", path)
        defer { unsafe mdb_cursor_close(cursor) }
        var (key, list) = unsafe (MDB_val(), MDB_val())
        var pages = 0
        var code = unsafe mdb_cursor_get(cursor, &key, &list, MDB_LAST)
        while code == 0, unsafe key.mv_data.loadUnaligned(as: Int.self) > commit {
            pages += unsafe list.mv_data.loadUnaligned(as: Int.self)
            code = unsafe mdb_cursor_get(cursor, &key, &list, MDB_PREV)
        }
        if code != MDB_NOTFOUND { try Self.check(code, "count freed pages", path) }
        var statistics = MDB_stat()
        try unsafe Self.check(mdb_env_stat(pointer, &statistics), "count freed pages", path)
        return Int64(pages) * Int64(statistics.ms_psize)
    }

    // MARK: Opening

    private static func create(_ directory: String) throws(BackendError) -> OpaquePointer {
        // The shared library can be replaced after the build.
        var (major, minor): (Int32, Int32) = (0, 0)
        _ = unsafe mdb_version(&major, &minor, nil)
        guard major == 0 else {
            throw BackendError(
                kind: .otherFormat,
                operation: "open",
                path: directory,
                detail: "the system's library is LMDB \(major).\(minor), which has another format"
            )
        }
        var created: OpaquePointer?
        try unsafe check(mdb_env_create(&created), "create environment", directory)
        guard let created = unsafe created else {
            throw error(ENOMEM, "create environment", directory)
        }
        return unsafe created
    }

    /// - Parameters:
    ///   - name: The file, or without `MDB_NOSUBDIR` its directory.
    ///   - mapSize: Nil for that of the last writer.
    private static func open(
        _ name: String,
        _ file: String,
        _ flags: Int32,
        mapSize: Int? = nil
    ) throws(BackendError) -> OpaquePointer {
        let directory = Path.parent(of: file)
        let created = try unsafe create(directory)
        do throws(BackendError) {
            let page = 65_536
            let size = (max(mapSize ?? 0, page) + page - 1) / page * page
            if mapSize != nil {
                try unsafe check(mdb_env_set_mapsize(created, size), "set map size", directory)
            }
            let tableCount = UInt32(Table.allCases.count)
            try unsafe check(mdb_env_set_maxdbs(created, tableCount), "set table count", directory)
            let code = unsafe mdb_env_open(created, name, UInt32(flags | MDB_NOTLS), 0o600)
            guard code != ENOMEM || mapSize == nil else {
                throw BackendError(
                    kind: .noAddressSpace,
                    operation: "map \(size >> 20) MiB of address space",
                    path: directory,
                    detail: "cannot allocate memory"
                )
            }
            try checkOpened(code, file)
        } catch {
            unsafe mdb_env_close(created)
            throw error
        }
        return unsafe created
    }

    /// Whether the lock file records the last transaction of this data file. With another file's
    /// lock, LMDB could take the older meta page for the newer and overwrite the newer.
    private static func lockMatchesData(_ environment: OpaquePointer) -> Bool {
        var info = unsafe MDB_envinfo()
        var transaction: OpaquePointer?
        // After a failure, opening the tables reports it.
        guard unsafe mdb_env_info(environment, &info) == 0,
            unsafe mdb_txn_begin(environment, nil, UInt32(MDB_RDONLY), &transaction) == 0
        else { return true }
        defer { unsafe mdb_txn_abort(transaction) }
        return unsafe mdb_txn_id(transaction) == info.me_last_txnid
    }

    /// LMDB rejects a file of another format with the same codes as a damaged one.
    private static func checkOpened(_ code: Int32, _ file: String) throws(BackendError) {
        let directory = Path.parent(of: file)
        guard code == MDB_INVALID || code == MDB_VERSION_MISMATCH,
            try LMDBCheck.rulesOutDamage(in: file)
        else { return try check(code, "open", directory) }
        let detail = "the files are not damaged, but another version of LMDB wrote them"
        throw BackendError(kind: .otherFormat, operation: "open", path: directory, detail: detail)
    }

    private static func openTables(
        _ environment: OpaquePointer,
        _ directory: String,
        _ tables: Tables
    ) throws(BackendError) -> [MDB_dbi?] {
        let flags = tables == .create ? 0 : MDB_RDONLY
        let transaction = try unsafe begin(environment, flags, "begin opening tables", directory)
        var main = MDB_stat()
        let isBlank = unsafe mdb_env_stat(environment, &main) == 0 && main.ms_depth == 0
        var handles: [MDB_dbi?] = []
        for table in Table.allCases {
            guard tables != .ofOldFormat || table != .manifest && !isBlank else {
                handles.append(nil)
                continue
            }
            var handle: MDB_dbi = 0
            let creation = UInt32(tables == .create ? MDB_CREATE : 0)
            let code = unsafe mdb_dbi_open(transaction, table.name, creation, &handle)
            if code != 0 {
                unsafe mdb_txn_abort(transaction)
                throw error(code, "open table \(table.name)", directory)
            }
            handles.append(handle)
        }
        try unsafe check(mdb_txn_commit(transaction), "commit tables", directory)
        return handles
    }

    private static func begin(
        _ environment: OpaquePointer,
        _ flags: Int32,
        _ operation: String,
        _ directory: String
    ) throws(BackendError) -> OpaquePointer {
        var transaction: OpaquePointer?
        let code = unsafe mdb_txn_begin(environment, nil, UInt32(flags), &transaction)
        try check(code, operation, directory)
        guard let transaction = unsafe transaction else {
            throw error(ENOMEM, operation, directory)
        }
        return unsafe transaction
    }

    // MARK: C interop

    static func value(_ bytes: UnsafeRawBufferPointer) -> MDB_val {
        unsafe MDB_val(
            mv_size: bytes.count,
            mv_data: UnsafeMutableRawPointer(mutating: bytes.baseAddress)
        )
    }

    static func bytes(_ value: MDB_val) -> UnsafeRawBufferPointer {
        unsafe UnsafeRawBufferPointer(start: value.mv_data, count: value.mv_size)
    }

    static func check(
        _ code: Int32,
        _ operation: @autoclosure () -> String,
        _ path: String
    ) throws(BackendError) {
        guard code != 0 else { return }
        let failure = error(code, operation(), path)
        guard code == EIO, let free = freeBytes(at: path) else { throw failure }
        throw failure.considering(freeBytes: free)
    }

    /// Nil when the file system does not report it.
    private static func freeBytes(at path: String) -> UInt64? {
        var info = statvfs()
        guard unsafe statvfs(path, &info) == 0, info.f_blocks > 0 else { return nil }
        let (bytes, overflow) = UInt64(info.f_bavail).multipliedReportingOverflow(
            by: UInt64(info.f_frsize)
        )
        return overflow ? UInt64.max : bytes
    }

    static func error(_ code: Int32, _ operation: String, _ path: String) -> BackendError {
        let kind: BackendError.Kind =
            switch code {
            case MDB_MAP_FULL: .mapFull
            case ENOSPC, EDQUOT: .noSpace
            case EIO: .ioFailure
            case EACCES, EPERM, EROFS: .permissionDenied
            case ENOENT: .notFound
            case MDB_CORRUPTED, MDB_PAGE_NOTFOUND, MDB_INVALID, MDB_VERSION_MISMATCH, MDB_KEYEXIST,
                MDB_NOTFOUND, MDB_INCOMPATIBLE, MDB_PANIC:
                .corrupted
            case MDB_BAD_VALSIZE: .badKey
            default: .other
            }
        let detail = unsafe String(cString: mdb_strerror(code))
        return BackendError(kind: kind, operation: operation, path: path, detail: detail)
    }
}
