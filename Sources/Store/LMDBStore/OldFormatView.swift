internal import CLMDB
internal import Keyspace

/// A database of 0.6.0 or earlier: `data.mdb`, whose tables hold etcd's keys and values as they
/// are.
@safe
final class OldFormatView: BackendView, @unchecked Sendable {  // one thread at a time
    /// Nil once closed.
    private var environment: LMDBEnvironment?
    private let transaction: OpaquePointer

    /// - Parameter isAlone: No other process uses the files, so the lock file is left alone.
    init(_ folder: StoreFolder, isAlone: Bool = false) throws(BackendError) {
        let environment = try LMDBEnvironment(oldFormatIn: folder, isAlone: isAlone)
        self.environment = environment
        unsafe transaction = try environment.begin(MDB_RDONLY, "begin reading")
    }

    deinit { close() }

    func close() {
        guard environment != nil else { return }
        unsafe mdb_txn_abort(transaction)
        environment = nil
    }

    private var open: LMDBEnvironment {
        get throws(BackendError) {
            if let environment { return environment }
            throw BackendError(
                kind: .closed,
                operation: "read",
                path: "",
                detail: "the view is closed"
            )
        }
    }

    func sizeInUse() throws(BackendError) -> Int64 { try unsafe open.bytesInUse(transaction) }

    func scan(
        _ bucket: Bucket,
        from: [UInt8],
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        let environment = try open
        guard environment.has(Table(bucket)) else { return }
        var cursor = try unsafe Cursor(Table(bucket), in: transaction, of: environment)
        defer { cursor.close() }
        var hasRow = try cursor.seek(from.span)
        while hasRow, try cursor.withRow({ key, value throws(BackendError) in body(key, value) }) {
            hasRow = try cursor.next()
        }
    }
}
