internal import CLMDB
internal import Keyspace
internal import Storage
internal import Synchronization

/// An open write transaction, which keeps the manifest in step with the rows. Only the thread that
/// began it may use it, and that must call `end`.
@safe
final class WriteTransaction {
    private let environment: LMDBEnvironment
    private let database: Database
    /// Nil once it has ended.
    private var transaction: OpaquePointer?
    private var records: Cursor
    /// Nil if every record must stay in its row.
    private let values: ValueWriter?
    private let check: RowCheck
    var manifest: Manifest
    /// The row that is being built.
    private var row: [UInt8] = []

    var hasValueFiles: Bool { values != nil }

    init(
        _ environment: LMDBEnvironment,
        _ database: Database,
        _ manifest: Manifest,
        _ values: ValueWriter?
    ) throws(BackendError) {
        // An external reader that was killed keeps its slot, which pins every page freed since.
        let code = unsafe mdb_reader_check(environment.pointer, nil)
        try LMDBEnvironment.check(code, "clear stale readers", environment.path)
        let begun = try unsafe environment.begin(0, "begin writing")
        do throws(BackendError) {
            records = try unsafe Cursor(.key, in: begun, of: environment)
        } catch {
            unsafe mdb_txn_abort(begun)
            throw error
        }
        unsafe transaction = begun
        self.environment = environment
        self.database = database
        self.manifest = manifest
        self.values = values
        check = RowCheck(database.folder, [:])
    }

    func commit() throws(BackendError) {
        let (key, bytes) = (Manifest.key, manifest.bytes)
        try put(key.span, bytes.span, in: .manifest)
        let code = unsafe mdb_txn_commit(transaction.take())
        try LMDBEnvironment.check(code, "commit", environment.path)
    }

    /// Discards the writes, unless they were committed. LMDB closes the cursors.
    func end() {
        if let open = unsafe transaction.take() { unsafe mdb_txn_abort(open) }
    }

    func apply(_ batch: WriteBatch) throws(BackendError) {
        var key: [UInt8] = []
        for record in batch.records {
            key.removeAll(keepingCapacity: true)
            record.key.append(to: &key)
            try append(key.span, record.value.span)
        }
        for deleted in batch.deletions {
            key.removeAll(keepingCapacity: true)
            deleted.append(to: &key)
            try deleteRecord(key.span, of: deleted)
        }
        for write in batch.writes {
            if let value = write.value {
                try put(write.key.span, value.span, in: Table(write.bucket))
            } else {
                try change(write.key.span, in: Table(write.bucket)) {
                    cursor,
                    exists throws(BackendError) in
                    if exists { try cursor.delete() }
                }
            }
        }
    }

    // MARK: Table `key`

    /// Adds a row to the end of the table.
    func append(_ key: Span<UInt8>, _ record: Span<UInt8>) throws(BackendError) {
        let fields = RecordFields(record)
        let keyChecksum = Row.keyChecksum(key, clientKey: record.extracting(fields?.key ?? 0..<0))
        var row = exchange(&self.row, with: [])
        if let values, let fields, fields.value.count >= Row.largeValueBytes {
            let place = try values.append(record, checksum: record.checksum, to: &manifest)
            Row.begin(&row, keyChecksum: keyChecksum, place: place)
            fields.split(record, omittingValue: true) { before, after in
                row.append(copying: before)
                row.append(copying: after)
            }
        } else {
            Row.begin(&row, keyChecksum: keyChecksum, place: nil)
            row.append(copying: record)
        }
        Row.seal(&row, key: key, in: .key)
        manifest.totals[Table.key.rawValue].add(row.span, key: key)
        try records.put(key, row.span, flags: MDB_APPEND)
        self.row = row
    }

    private func deleteRecord(_ key: Span<UInt8>, of deleted: RecordKey) throws(BackendError) {
        // The index only deletes rows that exist.
        guard try records.find(key) else {
            throw database.folder.damage("the row of revision \(deleted.revision.main) is missing")
        }
        try records.withRow { key, row throws(BackendError) in try forgetRecord(row, key: key) }
        try records.delete()
    }

    private func forgetRecord(_ row: Span<UInt8>, key: Span<UInt8>) throws(BackendError) {
        try check.verify(row, key: key, in: .key)
        manifest.totals[Table.key.rawValue].remove(row, key: key)
        if let place = Row.place(in: row) { manifest.files[place.file]?.live -= Int(place.length) }
    }

    /// Copies records out of the round's files until the budget is spent. Each is checked, and
    /// keeps its checksum.
    ///
    /// - Returns: The row to go on with; nil at the end of the table.
    func move(from round: Reclaiming, budget: Int) throws(BackendError) -> [UInt8]? {
        guard let values else { fatalError("no record can be moved without value files") }
        let check = RowCheck(database.folder, database.files.withLock { $0 })
        var (left, key, moved) = (budget, [UInt8](), [UInt8]())
        var hasRow = try records.seek(round.next.span)
        while hasRow, left > 0 {
            left -= Reclaiming.rowCost
            let isMoved = try records.withRow { found, row throws(BackendError) -> Bool in
                guard let old = Row.place(in: row), round.files.contains(old.file) else {
                    return false
                }
                try forgetRecord(row, key: found)
                let place = try unsafe check.withRecord(
                    at: old,
                    key: found,
                    prepare: PageCache.requestAfter
                ) { record in
                    Result { () throws(BackendError) in
                        try values.append(record, checksum: old.checksum, to: &manifest)
                    }
                }
                Row.begin(&moved, keyChecksum: Row.keyChecksum(of: row), place: try place.get())
                moved.append(copying: row.extracting(Row.outlineStart(in: row)...))
                key.replace(with: found)
                left -= Int(old.length)
                return true
            }
            if isMoved {
                Row.seal(&moved, key: key.span, in: .key)
                manifest.totals[Table.key.rawValue].add(moved.span, key: key.span)
                try records.put(key.span, moved.span, flags: MDB_CURRENT)
            }
            hasRow = try records.next()
        }
        return hasRow
            ? try records.withRow { key, _ throws(BackendError) in [UInt8](copying: key) } : nil
    }

    // MARK: Other tables

    func put(_ key: Span<UInt8>, _ value: Span<UInt8>, in table: Table) throws(BackendError) {
        var row = [UInt8](repeating: 0, count: Row.valueStart)
        row.append(copying: value)
        Row.seal(&row, key: key, in: table)
        try change(key, in: table) { cursor, _ throws(BackendError) in try cursor.put(key, row.span)
        }
        if table != .manifest { manifest.totals[table.rawValue].add(row.span, key: key) }
    }

    /// Takes the row out of the total, if it exists, so that `body` can replace or delete it.
    private func change(
        _ key: Span<UInt8>,
        in table: Table,
        _ body: (Cursor, _ exists: Bool) throws(BackendError) -> Void
    ) throws(BackendError) {
        guard let transaction = unsafe transaction else { fatalError("the transaction has ended") }
        try checkLength(key.count, in: table)
        var cursor = try unsafe Cursor(table, in: transaction, of: environment)
        defer { cursor.close() }
        let exists = try cursor.find(key)
        if exists, table != .manifest {
            try cursor.withRow { key, row throws(BackendError) in
                try check.verify(row, key: key, in: table)
                manifest.totals[table.rawValue].remove(row, key: key)
            }
        }
        try body(cursor, exists)
    }

    private func checkLength(_ length: Int, in table: Table) throws(BackendError) {
        guard length == 0 || length > LMDBBackend.maximalKeySize else { return }
        throw BackendError(
            kind: .badKey,
            operation: "write to \(table.name)",
            path: environment.path,
            detail: "key length \(length) is not between 1 and \(LMDBBackend.maximalKeySize) bytes"
        )
    }
}
