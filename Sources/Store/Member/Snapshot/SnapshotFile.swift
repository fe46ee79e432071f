package import DiskIO
package import Keyspace
import Storage

/// Reads and writes a keyspace as a bbolt file, the format of `etcdctl snapshot save` and `restore`
/// and of etcd's snapshots between members.
///
/// Records have the same bytes in the file and in the backend, so both directions just copy rows.
/// Uses a few MiB of memory whatever the keyspace size, and may run on any thread.
package enum SnapshotFile {
    /// Writes the view to an empty file. The file is valid only once this returns, and is not
    /// synced. The view stays open.
    ///
    /// - Parameter written: Called with each bucket's name, keys and values, in file order.
    package static func write(
        _ view: any BackendView,
        to file: any DiskFile,
        written: (Span<UInt8>) -> Void = { _ in }
    ) throws(SnapshotError) -> SnapshotSummary {
        var export = SnapshotExport(of: view, to: BoltWriter(file))
        try export.addRows(begun: { written(Array($0.rawValue.utf8).span) }) { key, value in
            written(key)
            written(value)
            return true
        }
        return try export.finish()
    }

    /// Fills an empty backend from an untrusted file and renews the backend's reader.
    ///
    /// The `meta` bucket is committed last, so after a failure or crash the backend has no
    /// consistent index and must be discarded.
    ///
    /// - Parameters:
    ///   - progress: Called periodically with the bytes of keys and values loaded so far.
    ///   - version: Called with each row of the `key` bucket, as it is in the file.
    package static func load(
        _ file: any DiskFile,
        into backend: any Backend,
        progress: @escaping (Int64) -> Void = { _ in },
        version: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Void = { _, _ in }
    ) throws(SnapshotError) -> SnapshotSummary {
        let reader: BoltReader
        do throws(BoltError) {
            reader = try BoltReader(file)
        } catch {
            throw .file(error)
        }
        let names = reader.bucketNames
        for needed in [Bucket.key, .meta] where !names.contains(needed.rawValue) {
            throw .missing(needed)
        }
        var load = try SnapshotLoad(backend, progress: progress)
        for bucket in Bucket.allCases { try copy(bucket, from: reader, to: &load, version) }
        let unknown = names.filter { Bucket(rawValue: $0) == nil }
        return try load.finish(size: reader.size, ignoredBuckets: unknown)
    }

    private static func copy(
        _ bucket: Bucket,
        from reader: BoltReader,
        to load: inout SnapshotLoad,
        _ version: (Span<UInt8>, Span<UInt8>) -> Void
    ) throws(SnapshotError) {
        var failure: SnapshotError?
        do throws(BoltError) {
            try reader.forEachRow(of: bucket.rawValue) { key, value in
                if bucket == .key { version(key, value) }
                do throws(SnapshotError) {
                    try load.add(bucket, key, value)
                    return true
                } catch {
                    failure = error
                    return false
                }
            }
        } catch {
            throw .file(error)
        }
        if let failure { throw failure }
    }

    static let tooMuchMeta = SnapshotError.badMeta(key: "*", reason: "the bucket is too large")

    /// The buckets in file order.
    static let inOrderOfNames = Bucket.allCases.sorted { left, right in
        left.rawValue.utf8.lexicographicallyPrecedes(right.rawValue.utf8)
    }
}
