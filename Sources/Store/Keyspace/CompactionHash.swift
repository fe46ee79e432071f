/// Compaction hashes. All members compact at the same log index, so they can compare the hashes
/// taken at that point at any later time.
///
/// The hash is `hashKV` at the new compact revision, computed as if only the previous compaction
/// had happened. No rows are deleted until the index walk has finished and the view to hash is
/// open.
extension Keyspace {
    /// The next compaction to hash, and the previous compact revision. It deletes nothing until
    /// `compactionHashBegan`.
    package var compactionToHash: (revision: Int64, before: Int64)? { hashesDue.first }

    /// Call once the index walk has finished and a view is open; the compaction may then proceed.
    package func compactionHashBegan() {
        if !hashesDue.isEmpty { hashesDue.removeFirst() }
    }
}

extension HashWalk {
    /// - Parameter compaction: The value of `compactionToHash`.
    package init(compaction: (revision: Int64, before: Int64)) {
        requested = compaction.revision
        revision = compaction.revision
        compacted = compaction.before
        isOfCompaction = true
        next = compaction.before < 0 ? nil : []
    }
}
