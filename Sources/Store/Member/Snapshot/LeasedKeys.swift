import Keyspace

/// Follows the rows of the `key` bucket, in order, to find the keys that end up with a lease.
struct LeasedKeys {
    /// The lease of each such key.
    private(set) var leases: [[UInt8]: Int64] = [:]

    /// - Returns: False if the value is not a record.
    mutating func add(_ row: RecordKey, _ value: Span<UInt8>) -> Bool {
        guard let fields = RecordFields(value) else { return false }
        let lease = fields.lease == 0 || row.isTombstone ? nil : fields.lease
        if lease != nil || !leases.isEmpty {
            leases[[UInt8](copying: value.extracting(fields.key))] = lease
        }
        return true
    }
}
