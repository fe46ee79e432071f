internal import CLMDB
package import Keyspace

/// A view with its own read transaction. With `MDB_NOTLS` the transaction is not tied to a thread,
/// so one thread may begin it and another may scan.
@safe
package final class LMDBView: BackendView, @unchecked Sendable {  // one thread at a time
    /// Nil once closed, so that the thread that closes the last view also closes the files.
    private var environment: LMDBEnvironment?
    private let path: String
    private let transaction: OpaquePointer
    private var recordCursor: RecordCursor?
    /// The ID of the last transaction that it sees.
    let commit: Int

    init(_ environment: LMDBEnvironment) throws(BackendError) {
        self.environment = environment
        path = environment.path
        unsafe transaction = try environment.begin(MDB_RDONLY, "begin a view")
        commit = unsafe mdb_txn_id(transaction)
    }

    /// Opens a store read-only, even while another process writes to it. The pages are not checked,
    /// so a damaged one can crash the process.
    package convenience init(readingOnly directory: String) throws(BackendError) {
        try self.init(LMDBEnvironment(readingOnly: directory))
    }

    deinit { close() }

    package func scan(
        _ bucket: Bucket,
        from: [UInt8],
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        let environment = try checkOpen("scan a view")
        try unsafe environment.scan(transaction, bucket, from: from, body)
    }

    package func withRecord(
        _ key: RecordKey,
        _ body: (Span<UInt8>) -> Void
    ) throws(BackendError) -> Bool {
        if let recordCursor { return try recordCursor.withRecord(key, body) }
        let environment = try checkOpen("read a view")
        let opened = try unsafe RecordCursor(environment, transaction)
        recordCursor = opened
        return try opened.withRecord(key, body)
    }

    private func checkOpen(_ operation: String) throws(BackendError) -> LMDBEnvironment {
        if let environment { return environment }
        throw BackendError(
            kind: .closed,
            operation: operation,
            path: path,
            detail: "the view is closed"
        )
    }

    package func close() {
        guard environment != nil else { return }
        recordCursor = nil
        unsafe mdb_txn_abort(transaction)
        environment = nil
    }
}
