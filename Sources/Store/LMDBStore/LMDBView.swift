internal import CLMDB
package import Keyspace
internal import Synchronization

/// A view with its own read transaction, through which every row and value is read and checked.
/// With `MDB_NOTLS` the transaction is not tied to a thread, so one thread may begin it and another
/// may scan.
@safe
final class LMDBView: BackendView, @unchecked Sendable {  // one thread at a time
    private let database: Database
    /// Nil once closed, so that the thread that closes the last view also closes the files.
    private(set) var environment: LMDBEnvironment?
    let transaction: OpaquePointer
    private var check: RowCheck
    /// Opened by the first read of a single record.
    private var records: RecordReader?
    /// A scan from the start of a table that stopped at a row, and the rows before that.
    private var paused: (table: Table, next: [UInt8], total: Manifest.Total)?
    /// The ID of the last transaction that it sees.
    let commit: Int
    /// See `LMDBEnvironment.number`.
    let file: Int

    /// - Parameter current: Evaluated under the lock of the files, so that they belong to it.
    init(of database: Database, _ current: @autoclosure () -> LMDBEnvironment) throws(BackendError)
    {
        var begun: OpaquePointer?
        let (files, environment) = try database.files.withLock { files throws(BackendError) in
            let environment = current()
            unsafe begun = try environment.begin(MDB_RDONLY, "begin reading")
            return (files, environment)
        }
        guard let begun = unsafe begun else { fatalError("no transaction has begun") }
        self.database = database
        self.environment = environment
        unsafe transaction = begun
        check = RowCheck(database.folder, files)
        commit = unsafe mdb_txn_id(begun)
        file = environment.number
    }

    /// Opens a database read-only, even while another process writes to it.
    init(readingOnly folder: StoreFolder) throws(BackendError) {
        let environment = try LMDBEnvironment(readingOnly: folder.rows, in: folder)
        let begun = try unsafe environment.begin(MDB_RDONLY, "begin reading")
        do throws(BackendError) {
            let manifest = try unsafe environment.manifest(in: begun)
            database = try Database(folder, manifest, onDamage: nil)
        } catch {
            unsafe mdb_txn_abort(begun)
            throw error
        }
        self.environment = environment
        unsafe transaction = begun
        check = RowCheck(folder, database.files.withLock { $0 })
        commit = unsafe mdb_txn_id(begun)
        file = environment.number
    }

    deinit { close() }

    func close() {
        guard environment != nil else { return }
        records.take()?.close()
        unsafe mdb_txn_abort(transaction)
        environment = nil
        check = RowCheck(database.folder, [:])
    }

    func checkOpen() throws(BackendError) -> LMDBEnvironment {
        if let environment { return environment }
        let (path, detail) = (database.folder.path, "the view is closed")
        throw BackendError(kind: .closed, operation: "read", path: path, detail: detail)
    }

    // MARK: Single records

    func withRecord(_ key: RecordKey, _ body: (Span<UInt8>) -> Void) throws(BackendError) -> Bool {
        try read(key, needsValue: true, body)
    }

    func withOutline(_ key: RecordKey, _ body: (Span<UInt8>) -> Void) throws(BackendError) -> Bool {
        try read(key, needsValue: false, body)
    }

    private func read(_ wanted: RecordKey, needsValue: Bool, _ body: (Span<UInt8>) -> Void)
        throws(BackendError) -> Bool
    {
        do throws(BackendError) {
            if let records { return try records.read(wanted, needsValue: needsValue, body) }
            let opened = try unsafe RecordReader(in: transaction, of: checkOpen(), check)
            records = opened
            return try opened.read(wanted, needsValue: needsValue, body)
        } catch {
            throw database.noting(error)
        }
    }

    // MARK: Scans

    func scan(
        _ bucket: Bucket,
        from: [UInt8],
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        do throws(BackendError) {
            try walk(Table(bucket), from: from, needsValues: true, body)
        } catch {
            throw database.noting(error)
        }
    }

    func scanOutlines(_ body: (_ key: Span<UInt8>, _ outline: Span<UInt8>) -> Bool)
        throws(BackendError)
    {
        do throws(BackendError) {
            try walk(.key, from: [], needsValues: false, body)
        } catch {
            throw database.noting(error)
        }
    }

    /// A walk over a whole table also checks that no row is missing. It may consist of several
    /// calls, each of which begins at the row that the last one refused.
    private func walk(
        _ table: Table,
        from: [UInt8],
        needsValues: Bool,
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        let environment = try checkOpen()
        var total = from.isEmpty ? Manifest.Total() : nil
        if let paused, paused.table == table, paused.next == from { total = paused.total }
        var cursor = try unsafe Cursor(table, in: transaction, of: environment)
        defer { cursor.close() }
        var ahead = ScanAhead(environment.cache)
        let check = check
        var hasRow = try cursor.seek(from.span)
        while hasRow {
            unsafe ahead.pass(row: cursor.memory)
            let isTaken = try cursor.withRow { key, row throws(BackendError) -> Bool in
                try check.verify(row, key: key, in: table)
                let isTaken: Bool
                if table != .key {
                    isTaken = body(key, row.extracting(Row.valueStart...))
                } else if needsValues, let place = Row.place(in: row) {
                    isTaken = try unsafe check.withRecord(
                        at: place,
                        key: key,
                        prepare: { unsafe ahead.pass(value: $0) },
                        { body(key, $0) }
                    )
                } else {
                    isTaken = body(key, row.extracting(Row.outlineStart(in: row)...))
                }
                if isTaken {
                    total?.add(row, key: key)
                } else if let total {
                    paused = (table, [UInt8](copying: key), total)
                }
                return isTaken
            }
            guard isTaken else { return }
            hasRow = try cursor.next()
        }
        guard let total else { return }
        let expected = try unsafe environment.manifest(in: transaction).totals[table.rawValue]
        guard total == expected else {
            throw database.folder.damage(
                "the \(total.rows) rows of table \(table.name) are not the \(expected.rows) that "
                    + "were written"
            )
        }
    }
}

extension StoreFolder {
    /// Opens the database read-only in any format, even while a member writes to it. The pages are
    /// not checked, so a damaged one can crash the process.
    package func openView() throws(BackendError) -> any BackendView {
        var last: BackendError?
        while true {
            do throws(BackendError) {
                if try content() == .oldFormat { return try OldFormatView(self) }
                return try LMDBView(readingOnly: self)
            } catch {
                // The member may have removed a file since the commit that listed it.
                guard error.kind == .corrupted, error != last else { throw error }
                last = error
            }
        }
    }
}
