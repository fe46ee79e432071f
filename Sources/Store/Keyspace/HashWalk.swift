/// The first phase of a keyspace hash: the owner walks the index in bounded steps, then a worker
/// runs the resulting `HashJob`.
///
/// Entries may be applied and compacted rows deleted between steps. Only a newly scheduled
/// compaction restarts the walk.
package struct HashWalk {
    let requested: Int64
    let revision: Int64
    let compacted: Int64
    /// Whether this hashes the state before a scheduled compaction, which has not removed anything
    /// yet.
    var isOfCompaction = false
    /// The key to resume from; nil when the walk has finished.
    var next: [UInt8]?
    /// The versions at or below the compacted revision that are live at `revision`. As in etcd,
    /// those that are live at the compacted revision count if no key is live at `revision`.
    private var rows = SortedRows()
    private var isAnyValid = false

    /// - Parameter requested: The last revision to hash. 0 means the current one; a negative value
    ///   covers nothing.
    package init(_ keyspace: Keyspace, at requested: Int64) throws(EtcdError) {
        if requested > 0 {
            guard requested >= keyspace.compactRevision else { throw .compacted }
            guard requested <= keyspace.revision else { throw .futureRev }
        }
        self.requested = requested
        revision = requested == 0 ? keyspace.revision : requested
        compacted = keyspace.compactRevision
        next = compacted < 0 ? nil : []
    }

    /// Visits up to `limit` more keys, and returns the job once all are visited. The caller must
    /// then open the job's backend view before using the keyspace again.
    package mutating func step(
        _ keyspace: Keyspace,
        keys limit: Int
    ) throws(EtcdError) -> HashJob? {
        let isOutdated = !isOfCompaction && keyspace.compactRevision != compacted
        if isOutdated { self = try HashWalk(keyspace, at: requested) }
        if let start = next {
            next = keyspace.index.visit(from: start, limit: limit) { note($0) }
            if next != nil { return nil }
        }
        return HashJob(
            revision: revision,
            compacted: compacted,
            readsEverything: !isOfCompaction,
            rows: rows,
            deleted: keyspace.pending.deletedRows,
            pending: keyspace.pending.records
        )
    }

    private mutating func note(_ history: KeyHistory) {
        if let version = history.revision(at: revision) {
            if !isAnyValid { (isAnyValid, rows) = (true, SortedRows()) }
            if version.main <= compacted { rows.add(put: version) }
        } else if !isAnyValid, let version = history.revision(at: compacted) {
            rows.add(put: version)
        }
    }
}
