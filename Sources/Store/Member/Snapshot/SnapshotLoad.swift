import Keyspace

/// Fills an empty backend with a snapshot's rows. The `meta` bucket is committed last, so an
/// unfinished load leaves no consistent index.
struct SnapshotLoad {
    private let backend: any Backend
    private var batch = WriteBatch(number: 1)
    private var records = PackedRecords()
    /// The records that the backend may still be writing. Their memory is used next.
    private var appended = PackedRecords()
    private var rows = RecordValidator()
    private var versionCount = 0
    private var meta = SnapshotMeta()
    private let progress: (Int64) -> Void
    private var loadedBytes: Int64 = 0

    /// The limits of one transaction. That of rows is for the small buckets.
    private static let batchBytes = 4 << 20
    private static let batchRows = 10_000

    init(_ backend: any Backend, progress: @escaping (Int64) -> Void) throws(SnapshotError) {
        self.backend = backend
        self.progress = progress
        for bucket in Bucket.allCases { try checkEmpty(bucket) }
    }

    mutating func add(
        _ bucket: Bucket,
        _ key: Span<UInt8>,
        _ value: Span<UInt8>
    ) throws(SnapshotError) {
        switch bucket {
        case .key: try append(key, value)
        case .meta:
            guard meta.add([UInt8](copying: key), [UInt8](copying: value)) else {
                throw SnapshotFile.tooMuchMeta
            }
        default:
            write(bucket, [UInt8](copying: key), [UInt8](copying: value))
            try commitIfLarge()
        }
    }

    mutating func finish(
        size: Int64,
        ignoredBuckets: [String]
    ) throws(SnapshotError) -> SnapshotSummary {
        let summary = try meta.summary(
            size: size,
            lastRow: rows.previous,
            versionCount: versionCount,
            ignoredBuckets: ignoredBuckets
        )
        for row in meta.rows { write(.meta, row.key, row.value) }
        do throws(BackendError) {
            batch.records = try records.unpacked()
            try backend.commit(batch)
            try backend.renewReader()
        } catch {
            throw .backend(error)
        }
        return summary
    }

    private func checkEmpty(_ bucket: Bucket) throws(SnapshotError) {
        var isEmpty = true
        do throws(BackendError) {
            try backend.scan(bucket, from: []) { _, _ in
                isEmpty = false
                return false
            }
        } catch {
            throw .backend(error)
        }
        guard isEmpty else { throw .notEmpty(bucket) }
    }

    private mutating func append(
        _ key: Span<UInt8>,
        _ value: Span<UInt8>
    ) throws(SnapshotError) {
        if let refusal = rows.refusal(key, value) { throw .row(refusal) }
        records.append(key, value)
        versionCount += 1
        guard records.byteCount >= Self.batchBytes else { return }
        do throws(BackendError) {
            try backend.append(records)
        } catch {
            throw .backend(error)
        }
        report(records.byteCount)
        swap(&records, &appended)
        records.removeAll()
    }

    private mutating func write(_ bucket: Bucket, _ key: [UInt8], _ value: [UInt8]) {
        batch.writes.append(WriteBatch.Write(bucket: bucket, key: key, value: value))
        batch.byteCount += key.count + value.count
    }

    private mutating func commitIfLarge() throws(SnapshotError) {
        guard batch.byteCount >= Self.batchBytes || batch.operationCount >= Self.batchRows else {
            return
        }
        do throws(BackendError) {
            try backend.commit(batch)
        } catch {
            throw .backend(error)
        }
        report(batch.byteCount)
        batch = WriteBatch(number: batch.number + 1)
    }

    private mutating func report(_ bytes: Int) {
        loadedBytes += Int64(bytes)
        progress(loadedBytes)
    }
}
