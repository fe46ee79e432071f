import Keyspace
import Storage

/// Copies the rows of a view into a bbolt file, in one step or in several.
struct SnapshotExport {
    private let view: any BackendView
    private let writer: BoltWriter
    private var buckets = SnapshotFile.inOrderOfNames[...]
    /// Where to continue in the first of `buckets`; nil if it has not been begun.
    private var nextKey: [UInt8]?
    private var meta = SnapshotMeta()
    private var lastKey: [UInt8] = []
    private var versionCount = 0

    init(of view: any BackendView, to writer: BoltWriter) {
        self.view = view
        self.writer = writer
    }

    var hasAllRows: Bool { buckets.isEmpty }

    /// Adds rows until `accepts` refuses one, which the next call then begins with.
    mutating func addRows(
        begun: (Bucket) -> Void = { _ in },
        _ accepts: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(SnapshotError) {
        while let bucket = buckets.first {
            if nextKey == nil {
                do throws(BoltError) {
                    try writer.begin(bucket: bucket.rawValue)
                } catch {
                    throw .file(error)
                }
                begun(bucket)
            }
            let (view, start) = (view, exchange(&nextKey, with: nil) ?? [])
            var failure: SnapshotError?
            do throws(BackendError) {
                try view.scan(bucket, from: start) { key, value in
                    guard accepts(key, value) else {
                        nextKey = [UInt8](copying: key)
                        return false
                    }
                    do throws(SnapshotError) {
                        try add(bucket, key, value)
                        return true
                    } catch {
                        failure = error
                        return false
                    }
                }
            } catch {
                throw .backend(error)
            }
            if let failure { throw failure }
            if nextKey != nil { return }
            buckets.removeFirst()
        }
    }

    /// Call once it has all rows.
    func finish() throws(SnapshotError) -> SnapshotSummary {
        let last = RecordKey(lastKey.span)
        guard last != nil || versionCount == 0 else {
            throw .row(.corrupt(bucket: .key, key: lastKey, reason: "not a revision"))
        }
        let size: Int64
        do throws(BoltError) {
            size = try writer.finish()
        } catch {
            throw .file(error)
        }
        return try meta.summary(size: size, lastRow: last, versionCount: versionCount)
    }

    private mutating func add(
        _ bucket: Bucket,
        _ key: Span<UInt8>,
        _ value: Span<UInt8>
    ) throws(SnapshotError) {
        do throws(BoltError) {
            try writer.add(key, value)
        } catch {
            throw .file(error)
        }
        if bucket == .key {
            versionCount += 1
            lastKey.replace(with: key)
        } else if bucket == .meta, !meta.add([UInt8](copying: key), [UInt8](copying: value)) {
            throw SnapshotFile.tooMuchMeta
        }
    }
}
