internal import CLMDB
internal import Keyspace

/// Finds rows of the `key` bucket without allocating. LMDB searches a cursor's current page before
/// it descends from the root, and keys that were written together share pages.
///
/// It must be released before its transaction is reset or ended.
@safe
final class RecordCursor {
    private let cursor: OpaquePointer
    private let path: String
    private var keyBytes: [UInt8] = []
    private var pages: PageCache.Reader

    init(_ environment: LMDBEnvironment, _ transaction: OpaquePointer) throws(BackendError) {
        unsafe cursor = try environment.openCursor(transaction, .key)
        path = environment.path
        pages = PageCache.Reader(environment.cache)
    }

    deinit { unsafe mdb_cursor_close(cursor) }

    /// Calls `body` with the row's bytes in the memory map; false if there is no such row.
    func withRecord(_ key: RecordKey, _ body: (Span<UInt8>) -> Void) throws(BackendError) -> Bool {
        keyBytes.removeAll(keepingCapacity: true)
        key.append(to: &keyBytes)
        let code = unsafe keyBytes.withUnsafeBytes { bytes in
            var key = unsafe LMDBEnvironment.value(bytes)
            var value = unsafe MDB_val()
            let code = unsafe mdb_cursor_get(cursor, &key, &value, MDB_SET)
            guard code == 0 else { return code }
            unsafe pages.load(LMDBEnvironment.bytes(value))
            let record = unsafe LMDBEnvironment.bytes(value).bindMemory(to: UInt8.self)
            unsafe body(Span(_unsafeElements: record))
            return code
        }
        if code == MDB_NOTFOUND { return false }
        try LMDBEnvironment.check(code, "get from key", path)
        return true
    }
}
