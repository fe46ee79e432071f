/// Counts what the index holds, to estimate its memory.
package struct IndexSize: Equatable, Sendable {
    /// Including deleted keys whose history is not compacted.
    var keys = 0
    var keyBytes = 0
    /// All but the last of each key.
    var olderRevisions = 0

    /// Arrays grow by doubling, so the figures allow for half as much again as the entries take.
    private static let bytesPerKey = 80
    /// Includes the copy that a compaction makes, which must fit when the index is full.
    private static let bytesPerRevision = 44
    /// The header of the array that a key gets with its second revision.
    private static let bytesPerHistory = 32

    package var bytes: Int {
        bytes(ofKeys: keys) + olderRevisions * Self.bytesPerRevision
            + min(keys, olderRevisions) * Self.bytesPerHistory
    }

    /// What a compaction of the whole history would leave.
    func bytes(ofKeys count: Int) -> Int {
        count * (Self.bytesPerKey + keyBytes * 3 / 2 / max(1, keys))
    }
}

extension Keyspace {
    /// About the memory of the index, and of a compaction in progress.
    package var indexBytes: Int {
        index.size.bytes + (compaction?.obsolete.count ?? 0) * MemoryLayout<PackedRecordKey>.stride
    }

    /// The part of `indexBytes` that a further compaction could free.
    package var indexHistoryBytes: Int { index.size.bytes - index.size.bytes(ofKeys: keyCount) }
}
