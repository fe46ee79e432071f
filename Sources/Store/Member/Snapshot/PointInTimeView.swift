package import EtcdProto
package import Keyspace
import Synchronization

/// A keyspace as of a given revision: a snapshot's rows up to that revision, followed by rows
/// rebuilt from later delta log segments.
///
/// Each change keeps its original revision. Replaying through a server would assign different
/// revisions and versions.
package final class PointInTimeView: BackendView {
    /// Iterates over the delta log segments, once per scan: they are too large to keep in memory.
    package typealias Deltas =
        @Sendable (
            _ body: (Delta) throws(BackendError) -> Void
        ) throws(BackendError) -> Void

    private let base: any BackendView
    private let deltas: Deltas
    private let revision: Int64
    /// The leases that have a key at `revision`, with the TTLs that the deltas give. Cached by a
    /// complete scan of the keys, because decoding every delta is slow.
    private let leasesInUse = Mutex<[Lease]?>(nil)
    private let users: [Bucket: AuthStore.Rows]?

    /// - Parameter revision: The last revision to include. The base must not have compacted it.
    /// - Parameter deltas: In order, with no gap after the base's last revision.
    package init(of base: any BackendView, _ deltas: @escaping Deltas, at revision: Int64) {
        (self.base, self.deltas, self.revision, users) = (base, deltas, revision, nil)
    }

    /// - Parameter last: The last delta. Its users and roles, if it has any, replace the base's.
    package init(
        of base: any BackendView,
        _ deltas: @escaping Deltas,
        at revision: Int64,
        usersOf last: Delta
    ) throws(BackendError) {
        users = try last.users()?.rows
        self.base = base
        self.deltas = deltas
        self.revision = revision
    }

    package func scan(
        _ bucket: Bucket,
        from: [UInt8],
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        switch bucket {
        case .key: try scanKeys(from: RecordKey(from.span), body)
        case .lease: try scanLeases(body)
        case _ where users != nil && AuthStore.buckets.contains(bucket):
            for (key, value) in users?[bucket] ?? [] where !key.lexicographicallyPrecedes(from) {
                guard body(key.span, value.span) else { return }
            }
        default: try base.scan(bucket, from: from, body)
        }
    }

    private func scanKeys(
        from start: RecordKey?,
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        let compacted = try baseCompactRevision(keeping: revision)
        var last: Int64 = 0
        var continues = true
        var isDamaged = false
        var leased = LeasedKeys()
        try base.scan(.key, from: []) { key, value in
            guard let row = RecordKey(key) else {
                isDamaged = true
                return false
            }
            last = min(row.revision.main, revision)
            guard row.revision.main <= revision else { return false }
            guard leased.add(row, value) else {
                isDamaged = true
                return false
            }
            if let start, row < start { return true }
            continues = body(key, value)
            return continues
        }
        if isDamaged {
            throw DeltaRows.corruption("snapshot has an invalid record")
        }
        // The base covers every revision up to its compaction, even if the rows are gone.
        var rows = DeltaRows(after: max(last, compacted))
        var leases: [LeaseID: Lease] = [:]
        try deltas { delta throws(BackendError) in
            Self.addLeases(of: delta, to: &leases)
            guard continues else { return }
            try rows.add(delta, upTo: revision) { row, value in
                // `DeltaRows` has validated the record.
                _ = leased.add(row, value.span)
                if let start, row < start { return true }
                let key = row.bytes
                continues = body(key.span, value.span)
                return continues
            }
        }
        guard continues else { return }
        let reached = rows.reached
        guard reached >= revision || revision == .max else {
            throw DeltaRows.corruption(
                "the data ends at revision \(reached), before the requested revision \(revision)"
            )
        }
        // A base that is newer than `revision` lacks the leases that were revoked since.
        let inUse = Set(leased.leases.values).map { id in
            leases[LeaseID(id)] ?? Lease(id: LeaseID(id), grantedTTL: DeltaRows.shortestTTL)
        }
        leasesInUse.withLock { $0 = inUse }
    }

    /// The base's highest scheduled or finished compaction revision, at least 1. Throws if it is
    /// above `revision`.
    package func baseCompactRevision(keeping revision: Int64) throws(BackendError) -> Int64 {
        var last: Int64 = 1
        for mark in [MetaKey.scheduledCompaction, MetaKey.finishedCompaction] {
            try base.scan(.meta, from: mark) { key, value in
                if [UInt8](copying: key) == mark, let row = RecordKey(value) {
                    last = max(last, row.revision.main)
                }
                return false
            }
        }
        guard last <= revision else {
            throw DeltaRows.corruption(
                "revision \(revision) is compacted; the oldest available revision is \(last)"
            )
        }
        return last
    }

    /// Scans the leases that have a key, in ID order. The delta log records no revocations, so a
    /// lease without keys may have been revoked. Its holder must not be able to renew it, which
    /// it would take for proof that it still has its lock.
    private func scanLeases(
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        if leasesInUse.withLock({ $0 == nil }) { try scanKeys(from: nil) { _, _ in true } }
        var rows: [[UInt8]: [UInt8]] = [:]
        for lease in leasesInUse.withLock({ $0 }) ?? [] { rows[lease.id.rowKey] = lease.row }
        try base.scan(.lease, from: []) { key, value in
            let id = [UInt8](copying: key)
            if rows[id] != nil { rows[id] = [UInt8](copying: value) }
            return true
        }
        for (key, value) in rows.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            guard body(key.span, value.span) else { return }
        }
    }

    /// Keeps the first definition of each lease.
    private static func addLeases(of delta: Delta, to leases: inout [LeaseID: Lease]) {
        for lease in DeltaRows.leases(of: delta) where leases[lease.id] == nil {
            leases[lease.id] = lease
        }
    }

    package func close() { base.close() }
}
