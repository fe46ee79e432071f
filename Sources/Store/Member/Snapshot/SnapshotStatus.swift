package import DiskIO
import Encoding
import Keyspace
import Storage

/// The output of `snapshot status`, with the same numbers as etcdutl's.
package struct SnapshotStatus: Hashable, Sendable {
    /// CRC-32C over every bucket's name, keys and values in order.
    package let hash: UInt32
    /// The revision of the last row of the `key` bucket; 0 if it is empty.
    package let revision: Int64
    /// The number of rows in all buckets.
    package let rowCount: Int
    /// The number of keys that are not deleted, as etcdutl 3.7 counts them; nil unless asked for.
    package let keyCount: Int?
    /// The database size in bytes, excluding a trailing checksum.
    package let size: Int64
    /// The file's schema version; empty before 3.6.
    package let storageVersion: String
    package let isAuthEnabled: Bool

    /// Stands for a key: two hashes with the process's random seed. Among a billion keys, two share
    /// a digest less than once in 10^20 runs.
    private struct Digest: Hashable {
        private let halves: SIMD2<Int>

        init(_ key: Span<UInt8>) {
            var first = Hasher()
            unsafe key.withUnsafeBytes { unsafe first.combine(bytes: $0) }
            var second = first
            first.combine(UInt8(1))
            second.combine(UInt8(2))
            halves = [first.finalize(), second.finalize()]
        }

        func hash(into hasher: inout Hasher) { hasher.combine(halves.x) }
    }

    /// Reads the whole file, which is untrusted.
    ///
    /// - Parameter countsKeys: Takes about 40 bytes of memory for each key.
    package init(of file: any DiskFile, countsKeys: Bool = false) throws(SnapshotError) {
        var keys: Set<Digest> = []
        var checksum = CRC32C()
        var revision: Int64 = 0
        var rowCount = 0
        var version: [UInt8] = []
        var isAuthEnabled = false
        let reader: BoltReader
        do throws(BoltError) {
            reader = try BoltReader(file)
            for name in reader.bucketNames {
                checksum.update(Array(name.utf8))
                let isKeys = name == Bucket.key.rawValue
                let isMeta = name == Bucket.meta.rawValue
                let isAuth = name == Bucket.auth.rawValue
                try reader.forEachRow(of: name) { key, value in
                    checksum.update(key)
                    checksum.update(value)
                    rowCount += 1
                    if isKeys, let row = RecordKey(key) {
                        revision = row.revision.main
                        if countsKeys, let fields = RecordFields(value) {
                            let name = Digest(value.extracting(fields.key))
                            if row.isTombstone { keys.remove(name) } else { keys.insert(name) }
                        }
                    }
                    if isMeta, [UInt8](copying: key) == MetaKey.storageVersion {
                        version = [UInt8](copying: value)
                    }
                    if isAuth, [UInt8](copying: key) == AuthStore.enabledKey {
                        isAuthEnabled = [UInt8](copying: value) == [1]
                    }
                    return true
                }
            }
        } catch {
            throw .file(error)
        }
        hash = checksum.value
        self.revision = revision
        self.rowCount = rowCount
        keyCount = countsKeys ? keys.count : nil
        self.isAuthEnabled = isAuthEnabled
        size = reader.size
        storageVersion = String(decoding: version, as: UTF8.self)
    }
}
