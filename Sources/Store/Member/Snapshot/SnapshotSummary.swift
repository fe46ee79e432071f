package import Keyspace
package import Raft

/// A snapshot's metadata, gathered while its rows were written or loaded.
package struct SnapshotSummary: Hashable, Sendable {
    /// The bytes of the database, a multiple of its page size.
    package let size: Int64
    /// The last entry applied to the snapshot.
    package let consistentIndex: LogIndex
    /// The term of that entry; 0 in files of etcd before 3.5.
    package let term: Term
    /// Raft's configuration as of that entry; nil in files of etcd before 3.5.
    package let confState: ConfState?
    package let revision: Int64
    /// The last row of the `key` bucket; nil when it has none.
    package let lastRow: RecordKey?
    /// Rows of the `key` bucket: versions of keys, not keys.
    package let versionCount: Int
    /// Unknown buckets that were skipped when loading.
    package let ignoredBuckets: [String]

    package func snapshot(data: [UInt8]) -> Snapshot {
        Snapshot(
            data: data,
            confState: confState ?? ConfState(),
            index: consistentIndex,
            term: term
        )
    }
}
