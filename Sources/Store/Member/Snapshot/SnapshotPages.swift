package import Keyspace
package import Storage

/// Yields the bytes of a view's snapshot file in order, without a file.
///
/// The file begins with its meta pages, which depend on all others. So the view is walked twice,
/// and the first time only the sizes of its rows count.
@safe
package final class SnapshotPages: @unchecked Sendable {  // one thread at a time
    package let size: Int64
    /// Nil unless it was asked for.
    package let description: SnapshotDescription?
    private var export: SnapshotExport
    private let output: Output
    private var isFinished = false

    private final class Output {
        var ready: [UInt8] = []

        func add(_ pages: [UInt8]) {
            if ready.isEmpty { ready = pages } else { ready += pages }
        }
    }

    /// Reads the whole view, which the caller closes after the last `next`.
    package init(of view: any BackendView, isDescribed: Bool) throws(SnapshotError) {
        let output = Output()
        var trial = SnapshotExport(
            of: view,
            to: BoltWriter(isTrial: true) { pages, _ in output.ready = pages }
        )
        var buckets: [Bucket] = []
        var digests: [RowDigest] = []
        var leases: Int64 = 0
        try trial.addRows {
            buckets.append($0)
            digests.append(RowDigest())
        } _: { key, value in
            guard isDescribed else { return true }
            digests[digests.count - 1].add(key, value)
            if buckets.last == .lease { leases += 1 }
            return true
        }
        size = try trial.finish().size
        var rows = RowDigest()
        for (bucket, digest) in zip(buckets, digests) {
            rows.add(bucket: Array(bucket.rawValue.utf8).span, digest)
        }
        description = isDescribed ? try Self.describe(view, rows, leases: leases) : nil
        self.output = output
        export = SnapshotExport(
            of: view,
            to: BoltWriter { pages, offset in if offset > 0 { output.add(pages) } }
        )
    }

    /// The next pages, usually half a mebibyte. Empty after the end.
    package func next() throws(SnapshotError) -> [UInt8] {
        let output = output
        try export.addRows { _, _ in output.ready.isEmpty }
        if export.hasAllRows, !isFinished {
            isFinished = true
            _ = try export.finish()
        }
        return exchange(&output.ready, with: [])
    }

    private static func describe(
        _ view: any BackendView,
        _ rows: RowDigest,
        leases: Int64
    ) throws(SnapshotError) -> SnapshotDescription {
        do throws(KeyspaceError) {
            let summary = try KeyspaceSummary(of: view)
            return SnapshotDescription(
                hash: summary.hash.hash,
                revision: summary.hash.hashedRevision,
                compactRevision: summary.hash.compactRevision,
                keys: summary.keyCount,
                leases: leases,
                rows: rows
            )
        } catch {
            throw .row(error)
        }
    }
}
