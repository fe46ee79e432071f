internal import Keyspace

/// Finds and checks single records without allocating. It must be closed before its transaction
/// ends.
///
/// Every record of a range passes here, so its state is not checked for exclusive access at run
/// time.
@safe
final class RecordReader {
    @exclusivity(unchecked) private var cursor: Cursor
    @exclusivity(unchecked) private var pages: PageCache.Reader
    @exclusivity(unchecked) private var keyBytes: [UInt8] = []
    private let check: RowCheck

    init(in transaction: OpaquePointer, of environment: LMDBEnvironment, _ check: RowCheck)
        throws(BackendError)
    {
        unsafe cursor = try Cursor(.key, in: transaction, of: environment)
        unsafe pages = PageCache.Reader(environment.cache)
        self.check = check
    }

    func close() { unsafe cursor.close() }

    /// False if there is no such row.
    func read(_ wanted: RecordKey, needsValue: Bool, _ body: (Span<UInt8>) -> Void)
        throws(BackendError) -> Bool
    {
        unsafe keyBytes.removeAll(keepingCapacity: true)
        unsafe wanted.append(to: &keyBytes)
        let name = unsafe keyBytes
        guard try unsafe cursor.find(name.span) else { return false }
        unsafe pages.load(cursor.memory)
        try unsafe cursor.withRow { key, row throws(BackendError) in
            try check.verify(row, key: key, in: .key)
            guard needsValue, let place = Row.place(in: row) else {
                return body(row.extracting(Row.outlineStart(in: row)...))
            }
            try unsafe check.withRecord(
                at: place,
                key: key,
                prepare: { unsafe pages.load($0) },
                body
            )
        }
        return true
    }
}
