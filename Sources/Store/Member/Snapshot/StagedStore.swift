package import EtcdProto
package import Keyspace
import Raft

/// A backend that was loaded from a snapshot and is kept current with delta log segments, so that
/// a standby's restore has nothing left to copy. No member runs on it.
///
/// Its progress is in the `meta` bucket, and is committed together with the rows.
package struct StagedStore {
    private static let revisionKey = Array("stagedRevision".utf8)
    private static let baselineKey = Array("stagedBaseline".utf8)
    private static let deletionsPerBatch = 50_000

    private let backend: any Backend
    package private(set) var revision: Int64
    /// The bytes in use after the load or the last compaction.
    private var baseline: Int64

    /// Marks a backend that a snapshot has just been loaded into.
    package init(_ backend: any Backend, loaded summary: SnapshotSummary) throws(BackendError) {
        self.backend = backend
        revision = summary.revision
        baseline = backend.sizeInUse
        try commit(WriteBatch(number: 0))
    }

    /// Nil unless a load has finished in this backend.
    package init?(_ backend: any Backend) throws(BackendError) {
        func number(_ key: [UInt8]) throws(BackendError) -> Int64? {
            try backend.get(.meta, key).flatMap { Int64(String(decoding: $0, as: UTF8.self)) }
        }
        guard let revision = try number(Self.revisionKey),
            let baseline = try number(Self.baselineKey)
        else { return nil }
        self.backend = backend
        self.revision = revision
        self.baseline = baseline
    }

    /// Adds the segment's new revisions in one transaction. Fails if any before it are missing.
    package mutating func apply(_ delta: Delta, upTo limit: Int64 = .max) throws(BackendError) {
        var batch = WriteBatch(number: 0)
        var rows = DeltaRows(after: revision)
        try rows.add(delta, upTo: limit) { row, value in
            batch.records.append(WriteBatch.Record(key: row, value: value))
            return true
        }
        for lease in DeltaRows.leases(of: delta)
        where try backend.get(.lease, lease.id.rowKey) == nil {
            batch.write(.lease, lease.id.rowKey, lease.row)
        }
        if let users = try delta.users() { batch.writes += try writes(toReplace: users.rows) }
        revision = rows.reached
        try commit(batch)
    }

    private func writes(toReplace rows: [Bucket: AuthStore.Rows]) throws(BackendError)
        -> [WriteBatch.Write]
    {
        var writes: [WriteBatch.Write] = []
        for bucket in AuthStore.buckets {
            try backend.scan(bucket, from: []) { key, _ in
                writes.append(.init(bucket: bucket, key: [UInt8](copying: key), value: nil))
                return true
            }
            for (key, value) in rows[bucket] ?? [] {
                writes.append(.init(bucket: bucket, key: key, value: value))
            }
        }
        return writes
    }

    /// The delta log records no compactions, so history would outgrow the quota.
    package var needsCompaction: Bool {
        backend.sizeInUse > baseline + max(baseline / 10, 16 << 20)
    }

    /// Deletes all history, and the leases that no key has.
    package mutating func compact() throws(BackendError) {
        let (obsolete, leases) = try findHistory()
        let mark = RecordKey(Revision(main: revision)).bytes
        var batch = WriteBatch(number: 0)
        batch.writes = [.init(bucket: .meta, key: MetaKey.scheduledCompaction, value: mark)]
        // In ascending order, so that a crash never leaves a put without its later tombstone.
        for row in obsolete.sorted() {
            batch.deletions.append(row)
            guard batch.deletions.count == Self.deletionsPerBatch else { continue }
            try commit(batch)
            batch = WriteBatch(number: 0)
        }
        try backend.scan(.lease, from: []) { key, _ in
            let id = [UInt8](copying: key)
            if !leases.contains(id) { batch.write(.lease, id, nil) }
            return true
        }
        batch.write(.meta, MetaKey.finishedCompaction, mark)
        try commit(batch)
        baseline = backend.sizeInUse
        try commit(WriteBatch(number: 0))
    }

    /// The rows that hold no current value, and the row keys of the leases in use.
    private func findHistory() throws(BackendError) -> ([RecordKey], leases: Set<[UInt8]>) {
        var current: [[UInt8]: (row: RecordKey, lease: Int64)] = [:]
        var obsolete: [RecordKey] = []
        var isDamaged = false
        try backend.scanOutlines { key, value in
            guard let row = RecordKey(key), let record = Record([UInt8](copying: value)) else {
                isDamaged = true
                return false
            }
            let name = Array(record.key)
            if let replaced = current.removeValue(forKey: name) { obsolete.append(replaced.row) }
            if row.isTombstone { obsolete.append(row) } else { current[name] = (row, record.lease) }
            return true
        }
        if isDamaged { throw DeltaRows.corruption("the staged data has an invalid row") }
        return (obsolete, Set(Set(current.values.map(\.lease)).map { LeaseID($0).rowKey }))
    }

    /// Removes the staging records and returns the summary that `Startup.restore` needs.
    ///
    /// It also removes the leases without keys. The delta log records no revocations, so such a
    /// lease may have been revoked, and its holder must not be able to renew it.
    package func finish() throws(BackendError) -> SnapshotSummary {
        var count = 0
        var leased = LeasedKeys()
        var isDamaged = false
        try backend.scan(.key, from: []) { key, value in
            guard let row = RecordKey(key), leased.add(row, value) else {
                isDamaged = true
                return false
            }
            count += 1
            return true
        }
        if isDamaged { throw DeltaRows.corruption("the staged data has an invalid row") }
        let inUse = Set(leased.leases.values.map { LeaseID($0).rowKey })
        var batch = WriteBatch(number: 0)
        try backend.scan(.lease, from: []) { key, _ in
            let id = [UInt8](copying: key)
            if !inUse.contains(id) { batch.write(.lease, id, nil) }
            return true
        }
        for key in [Self.revisionKey, Self.baselineKey] { batch.write(.meta, key, nil) }
        try backend.commit(batch)
        try backend.renewReader()
        // The store belongs to no Raft log.
        return SnapshotSummary(
            size: backend.sizeInUse,
            consistentIndex: .zero,
            term: .zero,
            confState: nil,
            revision: revision,
            lastRow: nil,
            versionCount: count,
            ignoredBuckets: []
        )
    }

    private func commit(_ changes: WriteBatch) throws(BackendError) {
        var batch = changes
        for (key, number) in [(Self.revisionKey, revision), (Self.baselineKey, baseline)] {
            batch.write(.meta, key, Array("\(number)".utf8))
        }
        try backend.commit(batch)
        try backend.renewReader()
    }
}
