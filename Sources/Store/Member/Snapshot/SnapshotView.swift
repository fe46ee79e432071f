package import DiskIO
package import Keyspace
import Storage

/// A view that reads a snapshot file's rows in place.
@safe
package final class SnapshotView: BackendView, @unchecked Sendable {  // one thread at a time
    private let reader: BoltReader
    private let path: String

    /// - Parameter file: stays open for as long as the view is used.
    package init(of file: any DiskFile) throws(SnapshotError) {
        path = file.path
        do {
            reader = try BoltReader(file)
        } catch {
            throw .file(error)
        }
    }

    package func scan(
        _ bucket: Bucket,
        from: [UInt8],
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        do {
            try reader.forEachRow(of: bucket.rawValue, from: from) { key, value in
                // The first page may start before `from`.
                if !from.isEmpty, [UInt8](copying: key).lexicographicallyPrecedes(from) {
                    return true
                }
                return body(key, value)
            }
        } catch {
            throw BackendError(
                kind: .corrupted,
                operation: "scan \(bucket.rawValue)",
                path: path,
                detail: error.description
            )
        }
    }

    package func close() {}
}
