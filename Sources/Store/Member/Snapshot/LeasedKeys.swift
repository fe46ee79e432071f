import Keyspace

/// Follows the rows of the `key` bucket, in order, to find the keys that end up with a lease.
struct LeasedKeys {
    /// The lease of each such key.
    private(set) var leases: [[UInt8]: Int64] = [:]

    /// - Returns: False if the value is not a record.
    mutating func add(_ row: RecordKey, _ value: [UInt8]) -> Bool {
        guard let record = Record(value) else { return false }
        if record.lease != 0, !row.isTombstone {
            leases[Array(record.key)] = record.lease
        } else if !leases.isEmpty {
            leases[Array(record.key)] = nil
        }
        return true
    }
}
