import EtcdProto
package import Keyspace
package import Raft

/// Rebuilds a damaged database without what is lost, so that no key gets an older value back.
///
/// | Lost | Result |
/// |---|---|
/// | A key's latest value | The key is left out, with its history. |
/// | Unknown rows that a compaction has passed | Their keys are missing, and have no older rows. |
/// | Unknown later rows | The data ends before them, since any key may have changed there. |
/// | A lease | Its keys are left out. |
/// | Users, roles, or the position in the log | The salvage is refused. |
///
/// Call `add` for every row, then `finishLoad`, replay the entries that `canReplay`, and
/// `dropLost`.
package struct LossySalvage {
    private let backend: any Backend
    private var batch = WriteBatch(number: 0)
    /// Rows that stand in for a lost value until the log is replayed.
    private var placeholders: Set<RecordKey> = []
    /// The keys whose latest row is one.
    private var damagedKeys: Set<[UInt8]> = []
    /// The revisions that may have lost unknown rows. The last gap may have no known end.
    private var gaps: [(first: Int64, last: Int64?)] = []
    private var lastRow: RecordKey?
    private var hasLostLeases = false
    /// The last revision that is kept, if that is not the last one.
    private var end: Int64?

    package struct Loss: Sendable {
        /// In order.
        package var keys: [[UInt8]] = []
        /// Compacted revisions whose keys are lost, and unknown.
        package var revisions: [ClosedRange<Int64>] = []
        /// The data ends at this revision, although the database had later ones.
        package var end: Int64?
        /// The newest revision of which the database had a row.
        package var newestRevision: Int64 = 0
        package var hasLeases = false
    }

    private static let batchBytes = 4 << 20

    /// - Parameter backend: Must be empty.
    package init(into backend: any Backend) { self.backend = backend }

    package mutating func add(_ found: SalvagedRow, of bucket: Bucket) throws(BackendError) {
        switch (bucket, found) {
        case (.key, .intact(let key, let record)):
            if !damagedKeys.isEmpty, let name = Record.key(in: record.span) {
                damagedKeys.remove(name)
            }
            try addRecord(key, record)
        case (.key, .lostValue(let key, let name)):
            guard let row = RecordKey(key.span), !row.isTombstone else {
                damagedKeys.remove(name)
                return try addRecord(key, Record.tombstone(of: name))
            }
            placeholders.insert(row)
            damagedKeys.insert(name)
            try addRecord(key, Record.placeholder(of: name, at: row.revision.main))
        case (.key, .lost):
            // The rows may be the rest of the last one's transaction.
            if gaps.last.map({ $0.last != nil }) ?? true {
                gaps.append((lastRow?.revision.main ?? 1, nil))
            }
        case (_, .intact(let key, let value)):
            batch.write(bucket, key, value)
            batch.byteCount += key.count + value.count
        case (.auth, _), (.authUsers, _), (.authRoles, _):
            throw Self.refusal("users or roles are damaged, and the wrong people might get access")
        case (.meta, _): throw Self.refusal("the position in the log is damaged")
        case (.lease, _): hasLostLeases = true
        // A restore discards these.
        case (.alarm, _), (.cluster, _), (.members, _), (.membersRemoved, _): break
        }
        if batch.byteCount >= Self.batchBytes { try commit() }
    }

    private mutating func addRecord(_ key: [UInt8], _ record: [UInt8]) throws(BackendError) {
        guard let row = RecordKey(key.span), lastRow.map({ $0 < row }) ?? true else {
            throw Self.refusal("the revisions are out of order")
        }
        if let gap = gaps.last, gap.last == nil {
            let last = row.revision.main - (row.revision.sub == 0 ? 1 : 0)
            gaps[gaps.count - 1].last = max(gap.first, last)
        }
        lastRow = row
        batch.records.append(WriteBatch.Record(key: row, value: record))
        batch.byteCount += record.count + 64
    }

    private mutating func commit() throws(BackendError) {
        try backend.commit(exchange(&batch, with: WriteBatch(number: 0)))
        try backend.renewReader()
    }

    /// Decides where the data ends, and closes the backend.
    package mutating func finishLoad() throws(BackendError) {
        defer { backend.close() }
        try commit()
        let finished = try Self.mark(MetaKey.finishedCompaction, in: backend)
        guard let gap = gaps.first(where: { $0.last ?? .max > finished }) else { return }
        let end = max(gap.first - 1, finished, 1)
        guard try end >= Self.mark(MetaKey.scheduledCompaction, in: backend) else {
            throw Self.refusal("rows are lost that a compaction was working on")
        }
        self.end = end
    }

    private static func mark(_ key: [UInt8], in backend: any Backend) throws(BackendError) -> Int64
    {
        try backend.get(.meta, key).flatMap { RecordKey($0.span) }?.revision.main ?? 0
    }

    private static func refusal(_ why: String) -> BackendError {
        BackendError(kind: .corrupted, operation: "salvage", path: "", detail: why)
    }

    // MARK: The log

    /// False for an entry whose outcome depends on something that is lost. Later ones depend on it.
    package func canReplay(_ entry: Entry) -> Bool {
        if entry.data.isEmpty { return true }
        guard gaps.isEmpty, !hasLostLeases else { return false }
        guard !damagedKeys.isEmpty,
            case .keys(let request)? = (try? LogRequest(decoding: entry.data, options: .logEntry))?
                .content
        else { return true }
        return !readsDamagedKey(request)
    }

    private func readsDamagedKey(_ request: KeyRequest) -> Bool {
        switch request {
        case .put(let put):
            (put.ignoreValue || put.ignoreLease) && damagedKeys.contains(Array(put.key))
        case .txn(let txn):
            (txn.success + txn.failure).contains(where: readsDamagedKey)
                || txn.compare.contains { compare in
                    let range = KeyRange(key: compare.key.span, rangeEnd: compare.rangeEnd.span)
                    return damagedKeys.contains(where: range.contains)
                }
        case .range, .delete, .empty: false
        }
    }

    // MARK: The result

    /// Deletes what must not be served, and compacts the history, which has holes.
    ///
    /// - Parameters:
    ///   - replayed: The loaded rows, with the log applied to them.
    ///   - revision: Their revision.
    package func dropLost(from replayed: any Backend, at revision: Int64) throws(BackendError)
        -> Loss
    {
        let lostKeys = try findLostKeys(in: replayed)
        var batch = WriteBatch(number: 0)
        try replayed.scanOutlines { key, outline in
            guard let row = RecordKey(key) else { return true }
            let isLost = Record.key(in: outline).map(lostKeys.contains) ?? false
            if isLost || row.revision.main > end ?? .max || placeholders.contains(row) {
                batch.deletions.append(row)
            }
            return true
        }
        let kept = end ?? revision
        batch.write(.meta, MetaKey.scheduledCompaction, RecordKey(Revision(main: kept)).bytes)
        try replayed.commit(batch)
        return Loss(
            keys: lostKeys.sorted { $0.precedes($1) },
            revisions: gaps.filter { $0.first <= kept && kept > 1 }
                .map { $0.first...min($0.last ?? kept, kept) },
            end: end,
            newestRevision: revision,
            hasLeases: hasLostLeases
        )
    }

    /// A key without its lease would never expire.
    private func findLostKeys(in replayed: any Backend) throws(BackendError) -> Set<[UInt8]> {
        var leases: Set<Int64> = [0]
        try replayed.scan(.lease, from: []) { _, row in
            if let lease = Lease(row: [UInt8](copying: row)) { leases.insert(lease.id.rawValue) }
            return true
        }
        var lost: Set<[UInt8]> = []
        try replayed.scanOutlines { key, outline in
            guard let row = RecordKey(key), let fields = RecordFields(outline) else { return true }
            guard row.revision.main <= end ?? .max else { return false }
            let name = [UInt8](copying: outline.extracting(fields.key))
            if placeholders.contains(row) || !leases.contains(fields.lease) {
                lost.insert(name)
            } else {
                lost.remove(name)
            }
            return true
        }
        return lost
    }
}
