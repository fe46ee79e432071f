package import Keyspace

/// A keyspace that is compacted at its last revision, and has no alarms.
package final class CompactedView: BackendView {
    private let base: any BackendView
    /// For each row of the `key` bucket, in order.
    private let isKept: [Bool]
    private let meta: [(key: [UInt8], value: [UInt8])]

    /// A row in 16 bytes, which sorts beside the other rows of its key. The key itself would take
    /// ten times the memory.
    private struct Version: Comparable {
        /// 96 bits of the key's SipHash, under this process's random secret.
        let fingerprint: (UInt64, UInt32)
        let position: UInt32

        init(of key: Span<UInt8>, at position: Int) {
            var hasher = Hasher()
            unsafe key.withUnsafeBytes { unsafe hasher.combine(bytes: $0) }
            func bits(_ suffix: UInt8) -> Int {
                var copy = hasher
                copy.combine(suffix)
                return copy.finalize()
            }
            fingerprint = (UInt64(truncatingIfNeeded: bits(0)), UInt32(truncatingIfNeeded: bits(1)))
            self.position = UInt32(position)
        }

        private var rank: (UInt64, UInt32, UInt32) { (fingerprint.0, fingerprint.1, position) }

        static func == (left: Self, right: Self) -> Bool { left.rank == right.rank }
        static func < (left: Self, right: Self) -> Bool { left.rank < right.rank }
    }

    package init(of base: any BackendView) throws(BackendError) {
        var versions: [Version] = []
        var isKept: [Bool] = []
        var last: RecordKey?
        var isDamaged = false
        try base.scan(.key, from: []) { key, value in
            guard let row = RecordKey(key), let fields = RecordFields(value) else {
                isDamaged = true
                return false
            }
            versions.append(Version(of: value.extracting(fields.key), at: isKept.count))
            isKept.append(!row.isTombstone)
            last = row
            return true
        }
        if isDamaged {
            throw BackendError(
                kind: .corrupted,
                operation: "compact",
                path: "",
                detail: "invalid row"
            )
        }
        var rows: [[UInt8]: [UInt8]] = [:]
        try base.scan(.meta, from: []) { key, value in
            let name = [UInt8](copying: key)
            rows[name] = [UInt8](copying: value)
            return true
        }
        versions.sort()
        for (old, new) in zip(versions, versions.dropFirst())
        where old.fingerprint == new.fingerprint {
            isKept[Int(old.position)] = false
        }
        if let last {
            // Even a tombstone stays, because etcdutl takes the revision from the last row.
            isKept[isKept.count - 1] = true
            let names = [MetaKey.scheduledCompaction, MetaKey.finishedCompaction]
            var mark = RecordKey(Revision(main: last.revision.main)).bytes
            for name in names {
                if let known = rows[name], mark.lexicographicallyPrecedes(known) { mark = known }
            }
            for name in names { rows[name] = mark }
        }
        self.base = base
        self.isKept = isKept
        meta = rows.sorted { $0.key.lexicographicallyPrecedes($1.key) }
    }

    package func scan(
        _ bucket: Bucket,
        from: [UInt8],
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        switch bucket {
        case .alarm: return
        case .meta:
            for (key, value) in meta where !key.lexicographicallyPrecedes(from) {
                guard body(key.span, value.span) else { return }
            }
        case .key:
            var position = 0
            try base.scan(.key, from: []) { key, value in
                defer { position += 1 }
                guard isKept[position],
                    from.isEmpty || ![UInt8](copying: key).lexicographicallyPrecedes(from)
                else { return true }
                return body(key, value)
            }
        default: try base.scan(bucket, from: from, body)
        }
    }

    package func close() { base.close() }
}
