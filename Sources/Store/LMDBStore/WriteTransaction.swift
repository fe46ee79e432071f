internal import CLMDB
internal import Keyspace

/// An open write transaction. Only the thread that began it may use it.
@safe
final class WriteTransaction {
    private let environment: LMDBEnvironment
    private let transaction: OpaquePointer
    private let rows: MDB_dbi

    /// Commits what `body` has written, or nothing if it throws.
    static func run(
        in environment: LMDBEnvironment,
        _ body: (WriteTransaction) throws(BackendError) -> Void
    ) throws(BackendError) {
        // An external reader that was killed keeps its slot, which pins every page freed since.
        try unsafe LMDBEnvironment.check(
            mdb_reader_check(environment.pointer, nil),
            "clear stale readers",
            environment.path
        )
        let open = try WriteTransaction(environment)
        do throws(BackendError) {
            try body(open)
        } catch {
            unsafe mdb_txn_abort(open.transaction)
            throw error
        }
        try unsafe LMDBEnvironment.check(
            mdb_txn_commit(open.transaction),
            "commit",
            environment.path
        )
    }

    private init(_ environment: LMDBEnvironment) throws(BackendError) {
        self.environment = environment
        rows = environment.table(.key)
        unsafe transaction = try environment.begin(0, "begin writing")
    }

    func apply(_ batch: WriteBatch) throws(BackendError) {
        var key: [UInt8] = []
        for record in batch.records {
            key.removeAll(keepingCapacity: true)
            record.key.append(to: &key)
            try append(key.span, record.value.span)
        }
        for row in batch.deletions {
            key.removeAll(keepingCapacity: true)
            row.append(to: &key)
            try delete(key.span, from: .key, rows)
        }
        for write in batch.writes {
            let table = environment.table(write.bucket)
            if let value = write.value {
                try put(write.key.span, value.span, into: write.bucket, table, flags: 0)
            } else {
                try delete(write.key.span, from: write.bucket, table)
            }
        }
    }

    /// Adds a row to the end of the `key` bucket.
    func append(_ key: Span<UInt8>, _ value: Span<UInt8>) throws(BackendError) {
        try put(key, value, into: .key, rows, flags: MDB_APPEND)
    }

    private func put(
        _ key: Span<UInt8>,
        _ value: Span<UInt8>,
        into bucket: Bucket,
        _ table: MDB_dbi,
        flags: Int32
    ) throws(BackendError) {
        try checkLength(key.count, in: bucket)
        let code = unsafe key.withUnsafeBytes { key in
            unsafe value.withUnsafeBytes { value in
                var key = unsafe LMDBEnvironment.value(key)
                var value = unsafe LMDBEnvironment.value(value)
                return unsafe mdb_put(transaction, table, &key, &value, UInt32(flags))
            }
        }
        guard code != MDB_SUCCESS else { return }
        try LMDBEnvironment.check(code, "put into \(bucket.rawValue)", environment.path)
    }

    private func delete(
        _ key: Span<UInt8>,
        from bucket: Bucket,
        _ table: MDB_dbi
    ) throws(BackendError) {
        try checkLength(key.count, in: bucket)
        let code = unsafe key.withUnsafeBytes { key in
            var key = unsafe LMDBEnvironment.value(key)
            return unsafe mdb_del(transaction, table, &key, nil)
        }
        // A missing `key` row means corruption, since the index only deletes rows that exist.
        guard code != MDB_NOTFOUND || bucket == .key else { return }
        try LMDBEnvironment.check(code, "delete from \(bucket.rawValue)", environment.path)
    }

    private func checkLength(_ length: Int, in bucket: Bucket) throws(BackendError) {
        guard length == 0 || length > LMDBBackend.maximalKeySize else { return }
        throw BackendError(
            kind: .badKey,
            operation: "write to \(bucket.rawValue)",
            path: environment.path,
            detail: "key length \(length) is not between 1 and \(LMDBBackend.maximalKeySize) bytes"
        )
    }
}
