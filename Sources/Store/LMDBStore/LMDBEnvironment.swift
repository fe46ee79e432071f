internal import CLMDB
internal import Glibc
internal import Keyspace

/// An open LMDB environment, shared by a backend and its views and closed with the last of them.
@safe
final class LMDBEnvironment: @unchecked Sendable {  // LMDB does its own locking
    let path: String
    let pointer: OpaquePointer
    let tables: [MDB_dbi]
    let cache = PageCache()

    init(directory: String, mapSize: Int) throws(BackendError) {
        path = directory
        var opened = try unsafe Self.open(directory, mapSize)
        let lockMatchesData: Bool
        do throws(BackendError) {
            lockMatchesData = try unsafe Self.lockMatchesData(opened, directory)
        } catch {
            unsafe mdb_env_close(opened)
            throw error
        }
        if !lockMatchesData {
            // A reader opened the files just as they were being replaced, leaving a stale lock
            // file.
            unsafe mdb_env_close(opened)
            _ = unsafe unlink(directory + "/lock.mdb")
            unsafe opened = try Self.open(directory, mapSize)
        }
        let created = unsafe opened
        unsafe pointer = created
        do throws(BackendError) {
            tables = try unsafe Self.openTables(created, directory)
        } catch {
            unsafe mdb_env_close(created)
            throw error
        }
    }

    /// Opens existing files without changing anything in them; a member may have them open.
    init(readingOnly directory: String) throws(BackendError) {
        path = directory
        let created = try unsafe Self.create(directory)
        unsafe pointer = created
        do throws(BackendError) {
            let tableCount = UInt32(Bucket.allCases.count)
            try unsafe Self.check(
                mdb_env_set_maxdbs(created, tableCount),
                "set table count",
                directory
            )
            let flags = UInt32(MDB_NOTLS | MDB_RDONLY)
            try unsafe Self.checkOpened(mdb_env_open(created, directory, flags, 0), directory)
            tables = try unsafe Self.openTables(created, directory, isReadOnly: true)
        } catch {
            unsafe mdb_env_close(created)
            throw error
        }
    }

    deinit { unsafe mdb_env_close(pointer) }

    func begin(_ flags: Int32, _ operation: String) throws(BackendError) -> OpaquePointer {
        unsafe try Self.begin(pointer, flags, operation, path)
    }

    func openCursor(
        _ transaction: OpaquePointer,
        _ bucket: Bucket
    ) throws(BackendError) -> OpaquePointer {
        var opened: OpaquePointer?
        let code = unsafe mdb_cursor_open(transaction, table(bucket), &opened)
        try LMDBEnvironment.check(code, "open cursor on \(bucket.rawValue)", path)
        guard let cursor = unsafe opened else {
            throw LMDBEnvironment.error(ENOMEM, "open cursor on \(bucket.rawValue)", path)
        }
        return unsafe cursor
    }

    /// Walks over rows as the transaction sees them.
    func scan(
        _ transaction: OpaquePointer,
        _ bucket: Bucket,
        from: [UInt8],
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        let cursor = try unsafe openCursor(transaction, bucket)
        defer { unsafe mdb_cursor_close(cursor) }
        var pages = PageCache.Reader(cache)
        var ahead: ReadAhead?
        let result = unsafe from.withUnsafeBytes { from in
            var key = unsafe LMDBEnvironment.value(from)
            var value = unsafe MDB_val()
            let first = unsafe from.isEmpty ? MDB_FIRST : MDB_SET_RANGE
            var code = unsafe mdb_cursor_get(cursor, &key, &value, first)
            while code == 0 {
                if pages.isCold() {
                    if ahead == nil { ahead = ReadAhead() }
                    unsafe ahead?.pass(Int(bitPattern: value.mv_data), count: value.mv_size)
                }
                let keyBytes = unsafe LMDBEnvironment.bytes(key).bindMemory(to: UInt8.self)
                let valueBytes = unsafe LMDBEnvironment.bytes(value).bindMemory(to: UInt8.self)
                guard
                    unsafe body(Span(_unsafeElements: keyBytes), Span(_unsafeElements: valueBytes))
                else { return MDB_SUCCESS }
                code = unsafe mdb_cursor_get(cursor, &key, &value, MDB_NEXT)
            }
            return code == MDB_NOTFOUND ? MDB_SUCCESS : code
        }
        try LMDBEnvironment.check(result, "scan \(bucket.rawValue)", path)
    }

    /// Lets the kernel read ahead while `body` runs, for a scan inside LMDB.
    func withReadAhead(_ body: () throws(BackendError) -> Void) throws(BackendError) {
        let transaction = try unsafe begin(MDB_RDONLY, "find the memory map")
        defer { unsafe mdb_txn_abort(transaction) }
        var (info, statistics, table) = unsafe (MDB_envinfo(), MDB_stat(), MDB_val())
        try unsafe Self.check(mdb_env_info(pointer, &info), "find the memory map", path)
        try unsafe Self.check(mdb_env_stat(pointer, &statistics), "find the memory map", path)
        // LMDB does not tell where the map is. Table 1 lists the others, and any page begins with
        // its number.
        let code = unsafe Array(Bucket.key.rawValue.utf8).withUnsafeBytes { name in
            var key = unsafe Self.value(name)
            return unsafe mdb_get(transaction, 1, &key, &table)
        }
        try Self.check(code, "find the memory map", path)
        let pageSize = Int(statistics.ms_psize)
        let offset = unsafe Int(bitPattern: table.mv_data) % pageSize
        let page = unsafe table.mv_data - offset
        let start = unsafe Int(bitPattern: page) - page.load(as: Int.self) * pageSize
        unsafe PageCache.advise(MADV_NORMAL, start, info.me_mapsize)
        defer { unsafe PageCache.advise(MADV_RANDOM, start, info.me_mapsize) }
        try body()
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

    private static func open(
        _ directory: String,
        _ mapSize: Int
    ) throws(BackendError) -> OpaquePointer {
        let created = try unsafe create(directory)
        do throws(BackendError) {
            try unsafe configure(created, directory: directory, mapSize: mapSize)
        } catch {
            unsafe mdb_env_close(created)
            throw error
        }
        return unsafe created
    }

    /// Whether `lock.mdb` records the last transaction of this `data.mdb`. With another file's
    /// lock, LMDB could take the older meta page for the newer and overwrite the newer.
    private static func lockMatchesData(
        _ environment: OpaquePointer,
        _ directory: String
    ) throws(BackendError) -> Bool {
        var info = unsafe MDB_envinfo()
        try unsafe check(mdb_env_info(environment, &info), "read environment info", directory)
        let transaction = try unsafe begin(environment, MDB_RDONLY, "begin reading", directory)
        defer { unsafe mdb_txn_abort(transaction) }
        return unsafe mdb_txn_id(transaction) == info.me_last_txnid
    }

    private static func configure(
        _ environment: OpaquePointer,
        directory: String,
        mapSize: Int
    ) throws(BackendError) {
        let page = 65_536
        let size = (max(mapSize, page) + page - 1) / page * page
        try unsafe check(mdb_env_set_mapsize(environment, size), "set map size", directory)
        let tableCount = UInt32(Bucket.allCases.count)
        try unsafe check(mdb_env_set_maxdbs(environment, tableCount), "set table count", directory)
        let flags = UInt32(MDB_NOTLS | MDB_NORDAHEAD)
        let code = unsafe mdb_env_open(environment, directory, flags, 0o600)
        guard code != ENOMEM else {
            throw BackendError(
                kind: .noAddressSpace,
                operation: "map \(size >> 20) MiB of address space",
                path: directory,
                detail: "cannot allocate memory"
            )
        }
        try checkOpened(code, directory)
    }

    /// LMDB rejects a file of another format with the same codes as a damaged one.
    private static func checkOpened(_ code: Int32, _ directory: String) throws(BackendError) {
        guard code == MDB_INVALID || code == MDB_VERSION_MISMATCH,
            try LMDBCheck.rulesOutDamage(in: directory)
        else { return try check(code, "open", directory) }
        let detail = "the files are not damaged, but have the format of another version of LMDB"
        throw BackendError(kind: .otherFormat, operation: "open", path: directory, detail: detail)
    }

    private static func openTables(
        _ environment: OpaquePointer,
        _ directory: String,
        isReadOnly: Bool = false
    ) throws(BackendError) -> [MDB_dbi] {
        let transaction = try unsafe begin(
            environment,
            isReadOnly ? MDB_RDONLY : 0,
            "begin opening tables",
            directory
        )
        let flags = UInt32(isReadOnly ? 0 : MDB_CREATE)
        var tables: [MDB_dbi] = []
        for bucket in Bucket.allCases {
            var table: MDB_dbi = 0
            let name = bucket.rawValue
            let code = unsafe mdb_dbi_open(transaction, name, flags, &table)
            if code != 0 {
                unsafe mdb_txn_abort(transaction)
                throw error(code, "open table \(name)", directory)
            }
            tables.append(table)
        }
        try unsafe check(mdb_txn_commit(transaction), "commit tables", directory)
        return tables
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

    func table(_ bucket: Bucket) -> MDB_dbi {
        switch bucket {
        case .key: tables[0]
        case .meta: tables[1]
        case .lease: tables[2]
        case .alarm: tables[3]
        case .cluster: tables[4]
        case .members: tables[5]
        case .membersRemoved: tables[6]
        case .auth: tables[7]
        case .authUsers: tables[8]
        case .authRoles: tables[9]
        }
    }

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
                MDB_NOTFOUND, MDB_PANIC:
                .corrupted
            case MDB_BAD_VALSIZE: .badKey
            default: .other
            }
        let detail = unsafe String(cString: mdb_strerror(code))
        return BackendError(kind: kind, operation: operation, path: path, detail: detail)
    }
}
