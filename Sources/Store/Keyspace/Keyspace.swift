/// A member's replicated state machine: every version of every key, and the small buckets.
///
/// It applies committed entries in log order and serves reads at any uncompacted revision. It is
/// deterministic, with no clock or randomness, so members that applied the same entries agree on
/// every byte. Only the member loop uses it.
///
/// Applied writes are readable at once and durable later. They collect in an open batch, which the
/// owner periodically seals (`sealBatch`), commits on another thread, and reports back
/// (`committed`). Each batch includes the index of its last entry, so after a crash the log is
/// replayed from there.
///
/// An entry is applied by exactly one of `apply`, `begin`, `applyBucketWrites` and `skip`.
package final class Keyspace {
    let backend: any Backend
    var index: KeyIndex
    var buckets: SmallBuckets
    var pending = PendingWrites()
    var unfinished: UnfinishedEntry?
    /// The index and the open batch hold changes of the unfinished entry, above `revision`.
    var hasPartialWrites = false
    var compaction: Compaction?
    var rangeCounts = RangeCounts()
    package var counters = KeyspaceCounters()
    /// Keys and rows that one step of a compaction looks at, at least 1.
    package var compactionBatchLimit = 1_000
    /// The most bytes of records that one response may hold before they are encoded. It differs
    /// between members, so it never changes what an entry does.
    package var mostHeldBytes = Int.max
    /// Lowers that for a write, which cannot wait until other responses are sent.
    package var roomForResponse: () -> Int = { .max }
    /// Whether the owner makes a checksum at each compaction; see `compactionToHash`.
    package var hashesCompactions = false
    var hashesDue: [(revision: Int64, before: Int64)] = []
    /// Whether the owner runs each `Prefetch`. If not, its own reads wait for the disk.
    package var prefetches = false
    /// The versions that were last prefetched for applying.
    var prefetched: Set<Revision> = []
    /// Those who may ask for the previous values of changed keys.
    package var watchers: WatchHub?
    var leases: LeaseTable
    package internal(set) var auth: AuthStore
    /// Applies entries as releases without authentication did: unchecked, and without auth
    /// commands. Only for replaying the log of such a release.
    package var ignoresAuth = false
    package var leaseRules = LeaseSettings() {
        didSet {
            if leaseRules.minimumTTL > oldValue.minimumTTL {
                leases.raise(to: leaseRules.minimumTTL)
            }
        }
    }

    /// The revision of the last change; 1 when nothing was ever written.
    package internal(set) var revision: Int64
    /// Reads below this revision fail; -1 when nothing was ever compacted.
    package internal(set) var compactRevision: Int64
    /// The last compaction whose rows are all deleted (durably once `committed`); -1 for none.
    package internal(set) var finishedCompactRevision: Int64
    /// The log index of the last entry applied; 0 for none.
    package private(set) var consistentIndex: UInt64
    /// The term of that entry.
    package private(set) var term: UInt64
    private var sealedIndex: UInt64

    /// Rebuilds the index from the backend. Time and memory grow with the number of rows.
    package init(backend: any Backend) throws(KeyspaceError) {
        let restored = try LoadedKeyspace(backend)
        var authRows: [Bucket: AuthStore.Rows] = [:]
        for bucket in AuthStore.buckets { authRows[bucket] = restored.buckets.entries(bucket) }
        auth = try AuthStore(rows: authRows)
        self.backend = backend
        index = restored.index
        buckets = restored.buckets
        leases = restored.leases
        revision = restored.revision
        compactRevision = max(restored.scheduled, restored.finished)
        finishedCompactRevision = restored.finished
        consistentIndex = restored.consistentIndex
        sealedIndex = restored.consistentIndex
        term = restored.term
        if restored.scheduled > restored.finished {
            compaction = Compaction(revision: restored.scheduled, scheduledIn: 0)
        }
    }

    /// Counts an entry as applied.
    func advance(to index: UInt64, term: UInt64) {
        guard unfinished == nil else {
            fatalError("cannot apply entry \(index): entry \(consistentIndex) is unfinished")
        }
        guard index > consistentIndex else {
            fatalError(
                "cannot apply entry \(index): consistent index is already \(consistentIndex)"
            )
        }
        guard term >= self.term else {
            fatalError("entry \(index) has term \(term), after term \(self.term)")
        }
        consistentIndex = index
        self.term = term
    }

    /// Applies an entry that does not change the keyspace.
    package func skip(index: UInt64, term: UInt64) {
        advance(to: index, term: term)
    }

    /// Applies an entry that only writes to small buckets, such as a configuration change. A nil
    /// value deletes the row.
    package func applyBucketWrites(
        _ writes: [(bucket: Bucket, key: [UInt8], value: [UInt8]?)],
        index: UInt64,
        term: UInt64
    ) {
        advance(to: index, term: term)
        for write in writes { self.write(write.bucket, write.key, write.value) }
    }

    func write(_ bucket: Bucket, _ key: [UInt8], _ value: [UInt8]?) {
        guard bucket != .key, bucket != .lease else {
            fatalError("direct write to the key or lease bucket")
        }
        buckets[bucket, key] = value
        pending.write(bucket, key, value)
    }

    /// The rows of a small bucket in key order; empty for `key` and `lease`.
    package func bucketEntries(_ bucket: Bucket) -> [(key: [UInt8], value: [UInt8])] {
        buckets.entries(bucket)
    }

    package func bucketValue(_ bucket: Bucket, _ key: [UInt8]) -> [UInt8]? {
        buckets[bucket, key]
    }

    /// The number of keys that exist now.
    package var keyCount: Int { index.liveCount }

    // MARK: Batches

    /// Approximate bytes of uncommitted writes, including sealed batches.
    package var pendingBytes: Int { pending.byteCount }

    /// `pendingBytes` without the largest sliced entry, since one large entry does not indicate a
    /// slow backend.
    package var backlogBytes: Int { pending.byteCount - pending.excusedBytes }

    /// The operations gathered since the last seal.
    package var pendingOperations: Int { pending.open.operationCount }

    /// Closes the open batch, adding the index and term of the last entry. The batch stays readable
    /// here until it is reported `committed`. Returns nil while an entry is unfinished, or if
    /// nothing has changed since the last batch and the backend needs none for its upkeep.
    package func sealBatch() -> WriteBatch? {
        guard unfinished == nil,
            pendingOperations > 0 || consistentIndex != sealedIndex || backend.upkeep != .idle
        else { return nil }
        if consistentIndex != sealedIndex {
            write(.meta, MetaKey.consistentIndex, [UInt8](bigEndian: consistentIndex))
            write(.meta, MetaKey.term, [UInt8](bigEndian: term))
            sealedIndex = consistentIndex
        }
        return pending.seal()
    }

    /// Records that this batch and all earlier ones are committed, so that reads use the backend
    /// for them.
    package func committed(_ number: UInt64) {
        do throws(BackendError) {
            try backend.renewReader()
        } catch {
            fatalError("cannot renew the backend reader after a commit: \(error)")
        }
        pending.forget(upTo: number)
    }

    /// Calls `body` with the stored bytes of an indexed version. A failed read is fatal: the disk
    /// or the index is corrupt.
    func withRecord(
        _ revision: Revision,
        needsValue: Bool = true,
        _ body: (Span<UInt8>, RecordFields) -> Void
    ) {
        do throws(BackendError) {
            try pending.withRecord(revision, needsValue: needsValue, orFrom: backend, body)
        } catch {
            fatalError("cannot read revision \(revision): \(error)")
        }
    }

    /// Returns the record of an indexed version. A pending record is not copied.
    func record(_ revision: Revision) -> Record {
        var found = pending.record(revision).flatMap { Record($0) }
        if found == nil { withRecord(revision) { found = Record(copying: $0, $1) } }
        guard let found else { fatalError("the record of revision \(revision) is lost") }
        return found
    }
}
