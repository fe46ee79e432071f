import Checksum

/// The checksum that `Maintenance.Hash` answers: over all buckets in the order of their names, of
/// each its name and then its rows in key order, but for what differs between members that agree:
/// how far each has come in the log, and the version of the schema.
package enum StoreHash {
    /// Adds up what a view shows, on any thread.
    package static func run(on view: any BackendView) throws(BackendError) -> UInt32 {
        var checksum = CRC32C()
        let buckets = Bucket.allCases.sorted { left, right in
            Array(left.rawValue.utf8).precedes(Array(right.rawValue.utf8))
        }
        for bucket in buckets {
            checksum.update(Array(bucket.rawValue.utf8))
            try view.scan(bucket, from: []) { key, value in
                if bucket != .meta || !ignored.contains(where: { $0.span.isEqual(to: key) }) {
                    checksum.update(key)
                    checksum.update(value)
                }
                return true
            }
        }
        return checksum.value
    }

    /// The same of all versions of keys up to a revision, which a restore must not change.
    package static func ofVersions(
        upTo revision: Int64,
        in view: any BackendView
    ) throws(BackendError) -> UInt32 {
        var checksum = CRC32C()
        try view.scan(.key, from: []) { key, value in
            guard let row = RecordKey(key), row.revision.main <= revision else { return false }
            checksum.update(key)
            checksum.update(value)
            return true
        }
        return checksum.value
    }

    private static let ignored = [MetaKey.consistentIndex, MetaKey.term, MetaKey.storageVersion]
}
