/// The operations that a keyspace has performed, for metrics. They are not replicated state.
package struct KeyspaceCounters: Sendable {
    /// As in etcd, a comparison in a transaction counts as a range.
    package internal(set) var ranges = 0
    package internal(set) var puts = 0
    /// Bytes of the keys and values that were put.
    package internal(set) var putBytes = 0
    /// Delete requests, and keys deleted with their lease.
    package internal(set) var deletes = 0
    package internal(set) var transactions = 0
    /// Revisions of keys that compactions removed.
    package internal(set) var compactedRevisions = 0
    package internal(set) var compactionSlices = 0
    package internal(set) var leasesGranted = 0
    package internal(set) var leasesRevoked = 0
}
