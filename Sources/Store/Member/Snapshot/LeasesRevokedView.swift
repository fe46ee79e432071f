package import Keyspace

/// A keyspace as `snapshot restore --revoke-leases` leaves it: at a raised revision, without leases
/// and without their keys.
package final class LeasesRevokedView: BackendView {
    private let base: any BackendView
    private let added: [WriteBatch.Record]

    /// - Parameter revision: At least two above the base's.
    package init(of base: any BackendView, raisedTo revision: Int64) throws(BackendError) {
        let raised = WriteBatch.Record(key: RecordKey(Revision(main: revision)), value: [])
        added = try Self.tombstones(in: base, before: revision) + [raised]
        self.base = base
    }

    /// The rows that delete every key with a lease, in the revision before the given one. They are
    /// in key order, so that every member gets the same.
    static func tombstones(
        in view: any BackendView,
        before revision: Int64
    ) throws(BackendError) -> [WriteBatch.Record] {
        var leased = LeasedKeys()
        var last: Int64 = 0
        var isDamaged = false
        try view.scan(.key, from: []) { key, value in
            guard let row = RecordKey(key), leased.add(row, value) else {
                isDamaged = true
                return false
            }
            last = row.revision.main
            return true
        }
        guard !isDamaged, last < revision - 1 else {
            let detail = isDamaged ? "invalid row" : "the data has reached revision \(last) already"
            throw BackendError(
                kind: .corrupted,
                operation: "revoke leases",
                path: "",
                detail: detail
            )
        }
        var rows: [WriteBatch.Record] = []
        for key in leased.leases.keys.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            let position = Revision(main: revision - 1, sub: Int64(rows.count))
            let row = RecordKey(position, isTombstone: true)
            rows.append(WriteBatch.Record(key: row, value: Record.tombstone(of: key)))
        }
        return rows
    }

    package func scan(
        _ bucket: Bucket,
        from: [UInt8],
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        if bucket == .lease { return }
        var continues = true
        try base.scan(bucket, from: from) { key, value in
            continues = body(key, value)
            return continues
        }
        guard bucket == .key, continues else { return }
        for row in added {
            let (key, value) = (row.key.bytes, row.value)
            if key.lexicographicallyPrecedes(from) { continue }
            guard body(key.span, value.span) else { return }
        }
    }

    package func close() { base.close() }
}
