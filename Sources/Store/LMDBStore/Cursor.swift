internal import CLMDB
internal import Keyspace

/// A position in one table. It must be closed before its transaction ends.
///
/// LMDB searches the cursor's present page before it descends from the root, so rows that were
/// written together are found quickly.
@safe
struct Cursor {
    private let pointer: OpaquePointer
    private let table: Table
    /// Not retained, because a cursor is copied for every read.
    private unowned(unsafe) let environment: LMDBEnvironment
    private var path: String { unsafe environment.path }
    private var key = unsafe MDB_val()
    private var value = unsafe MDB_val()

    init(_ table: Table, in transaction: OpaquePointer, of environment: LMDBEnvironment)
        throws(BackendError)
    {
        var opened: OpaquePointer?
        let code = unsafe mdb_cursor_open(transaction, environment.handle(of: table), &opened)
        guard code == 0, let opened = unsafe opened else {
            throw LMDBEnvironment.error(code, "open cursor on \(table.name)", environment.path)
        }
        unsafe pointer = opened
        self.table = table
        unsafe self.environment = environment
    }

    func close() { unsafe mdb_cursor_close(pointer) }

    /// Moves to the row with this key. Like the other moves, it returns whether there is a row.
    mutating func find(_ wanted: Span<UInt8>) throws(BackendError) -> Bool {
        try move(MDB_SET_KEY, wanted)
    }

    /// Moves to the first row whose key is not lower.
    mutating func seek(_ start: Span<UInt8>) throws(BackendError) -> Bool {
        try move(start.isEmpty ? MDB_FIRST : MDB_SET_RANGE, start)
    }

    mutating func next() throws(BackendError) -> Bool {
        try found(unsafe mdb_cursor_get(pointer, &key, &value, MDB_NEXT))
    }

    private mutating func move(_ operation: MDB_cursor_op, _ wanted: Span<UInt8>)
        throws(BackendError) -> Bool
    {
        let code = unsafe wanted.withUnsafeBytes { bytes in
            unsafe key = LMDBEnvironment.value(bytes)
            return unsafe mdb_cursor_get(pointer, &key, &value, operation)
        }
        return try found(code)
    }

    private func found(_ code: Int32) throws(BackendError) -> Bool {
        if code == 0 || code == MDB_NOTFOUND { return code == 0 }
        throw LMDBEnvironment.error(code, "read \(table.name)", path)
    }

    /// The memory of the present row, which may not have been read from the disk yet.
    var memory: UnsafeRawBufferPointer { unsafe LMDBEnvironment.bytes(value) }

    /// Passes the present row. The body must not change the table.
    @inline(__always)
    func withRow<Result>(
        _ body: (_ key: Span<UInt8>, _ row: Span<UInt8>) throws(BackendError) -> Result
    ) throws(BackendError) -> Result {
        let key = unsafe LMDBEnvironment.bytes(key).bindMemory(to: UInt8.self)
        let row = unsafe memory.bindMemory(to: UInt8.self)
        return try unsafe body(Span(_unsafeElements: key), Span(_unsafeElements: row))
    }

    /// - Parameter flags: `MDB_APPEND` for a key above all others, or `MDB_CURRENT`.
    func put(_ key: Span<UInt8>, _ row: Span<UInt8>, flags: Int32 = 0) throws(BackendError) {
        let code = unsafe key.withUnsafeBytes { key in
            unsafe row.withUnsafeBytes { row in
                var key = unsafe LMDBEnvironment.value(key)
                var row = unsafe LMDBEnvironment.value(row)
                return unsafe mdb_cursor_put(pointer, &key, &row, UInt32(flags))
            }
        }
        if code == 0 { return }
        try LMDBEnvironment.check(code, "put into \(table.name)", path)
    }

    func delete() throws(BackendError) {
        try LMDBEnvironment.check(
            unsafe mdb_cursor_del(pointer, 0),
            "delete from \(table.name)",
            path
        )
    }
}
