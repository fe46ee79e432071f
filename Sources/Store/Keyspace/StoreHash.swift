import Encoding

/// The checksum returned by `Maintenance.Hash`. It covers each bucket in name order: the name, then
/// the rows in key order. It skips rows that may differ between consistent members: the consistent
/// index, the term and the storage version.
package enum StoreHash {
    /// Hashes a view. May run on any thread.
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

    /// The hash of the rows of the `key` bucket that were added, in order.
    package struct Versions {
        private var checksum = CRC32C()

        package init() {}

        package var value: UInt32 { checksum.value }

        package mutating func add(_ key: Span<UInt8>, _ value: Span<UInt8>) {
            checksum.update(key)
            checksum.update(value)
        }
    }

    /// Hashes all key versions up to a revision. A restore must not change the result.
    package static func ofVersions(
        upTo revision: Int64,
        in view: any BackendView
    ) throws(BackendError) -> UInt32 {
        var versions = Versions()
        try view.scan(.key, from: []) { key, value in
            guard let row = RecordKey(key), row.revision.main <= revision else { return false }
            versions.add(key, value)
            return true
        }
        return versions.value
    }

    private static let ignored = [MetaKey.consistentIndex, MetaKey.term, MetaKey.storageVersion]
}
