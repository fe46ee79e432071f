package import Keyspace

/// An in-memory backend for tests and the simulator.
///
/// Its data lives as long as the object, so opening a second keyspace on it simulates a restart.
package final class MemoryBackend: Backend {
    private struct State {
        var committed = Tables()
        var visible = Tables()
        var isClosed = false
        var isCold = false
        var deadBytes = 0
        var reclaimsPerCommit = 0
        var liveBytes: Int { committed.byteCount }
    }

    private let state = Guarded(State())

    package init() {}

    package var isCold: Bool {
        get { state.withLock { $0.isCold } }
        set { state.withLock { $0.isCold = newValue } }
    }

    /// An independent copy of the committed data.
    package func copy() -> MemoryBackend {
        let (tables, deadBytes) = state.withLock { ($0.committed, $0.deadBytes) }
        let copy = MemoryBackend()
        copy.state.withLock { state in
            state.committed = tables
            state.visible = tables
            state.deadBytes = deadBytes
        }
        return copy
    }

    package func commit(_ batch: WriteBatch) throws(BackendError) {
        try withOpen("commit") { state throws(BackendError) in
            var tables = state.committed
            let freed = try tables.apply(batch)
            state.committed = tables
            state.deadBytes = max(0, state.deadBytes - state.reclaimsPerCommit) + freed
        }
    }

    package func get(_ bucket: Bucket, _ key: [UInt8]) throws(BackendError) -> [UInt8]? {
        try withOpen("get") { state throws(BackendError) in state.visible[bucket][key] }
    }

    package func scan(
        _ bucket: Bucket,
        from: [UInt8],
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        let table = try withOpen("scan") { state throws(BackendError) in state.visible[bucket] }
        table.scan(from: from, body)
    }

    package func openView() throws(BackendError) -> any BackendView {
        try withOpen("open a view") { state throws(BackendError) in MemoryView(state.committed) }
    }

    package func renewReader() throws(BackendError) {
        try withOpen("renew reader") { state throws(BackendError) in
            state.visible = state.committed
        }
    }

    package var sizeOnDisk: Int64 { Int64(state.withLock { $0.liveBytes + $0.deadBytes }) }
    package var sizeInUse: Int64 { Int64(state.withLock { $0.liveBytes }) }

    package var upkeep: UpkeepState {
        state.withLock { $0.reclaimsPerCommit > 0 && $0.deadBytes > 0 ? .due : .idle }
    }

    /// Makes each commit give back so many of the bytes that deleted rows have taken.
    package func reclaim(perCommit bytes: Int) { state.withLock { $0.reclaimsPerCommit = bytes } }

    /// Call `reopen` to use the backend again.
    package func close() {
        state.withLock { $0.isClosed = true }
    }

    /// Reopens the backend with exactly the committed data, as after a restart.
    package func reopen() {
        state.withLock { state in
            state.isClosed = false
            state.visible = state.committed
        }
    }

    private func withOpen<Result>(
        _ operation: String,
        _ body: (inout State) throws(BackendError) -> Result
    ) throws(BackendError) -> Result {
        try state.withLock { state throws(BackendError) in
            if state.isClosed {
                throw MemoryBackend.error(.closed, operation, "the backend is closed")
            }
            return try body(&state)
        }
    }

    fileprivate static func error(
        _ kind: BackendError.Kind,
        _ operation: String,
        _ detail: String
    ) -> BackendError {
        BackendError(kind: kind, operation: operation, path: "", detail: detail)
    }
}

/// A copy of all tables, which shares their rows until they change.
private final class MemoryView: BackendView {
    /// Nil once closed.
    private let tables: Guarded<Tables?>

    init(_ tables: Tables) {
        self.tables = Guarded(tables)
    }

    func scan(
        _ bucket: Bucket,
        from: [UInt8],
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        guard let table = tables.withLock({ $0?[bucket] }) else {
            throw MemoryBackend.error(.closed, "scan a view", "the view is closed")
        }
        table.scan(from: from, body)
    }

    func close() {
        tables.withLock { $0 = nil }
    }
}

private struct Tables: Sendable {
    private var tables: [SortedTable] = Bucket.allCases.map { _ in SortedTable() }

    subscript(bucket: Bucket) -> SortedTable {
        get { tables[Tables.position(bucket)] }
        _modify { yield &tables[Tables.position(bucket)] }
    }

    /// Those of the records' values.
    private(set) var byteCount = 0

    /// Returns the bytes that it has freed.
    mutating func apply(_ batch: WriteBatch) throws(BackendError) -> Int {
        for record in batch.records {
            let key = record.key.bytes
            if let last = self[.key].keys.last, !last.precedes(key) {
                let detail = "revision \(record.key.revision) is not new"
                throw MemoryBackend.error(.corrupted, "commit", detail)
            }
            self[.key][key] = record.value
            byteCount += record.value.count
        }
        let freed = batch.deletions.reduce(0) { $0 + (self[.key][$1.bytes]?.count ?? 0) }
        byteCount -= freed
        let before = self[.key].count
        self[.key].remove(ascending: batch.deletions.map(\.bytes))
        guard before - self[.key].count == batch.deletions.count else {
            let detail = "record to delete not found"
            throw MemoryBackend.error(.corrupted, "commit", detail)
        }
        for write in batch.writes {
            guard !write.key.isEmpty else {
                throw MemoryBackend.error(.badKey, "commit", "the key is empty")
            }
            self[write.bucket][write.key] = write.value
        }
        return freed
    }

    private static func position(_ bucket: Bucket) -> Int {
        switch bucket {
        case .key: 0
        case .meta: 1
        case .lease: 2
        case .alarm: 3
        case .cluster: 4
        case .members: 5
        case .membersRemoved: 6
        case .auth: 7
        case .authUsers: 8
        case .authRoles: 9
        }
    }
}

extension SortedTable {
    fileprivate func scan(
        from: [UInt8],
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) {
        for position in lowerBound(from)..<count {
            let key = keys[position]
            let value = values[position]
            guard body(key.span, value.span) else { return }
        }
    }
}
