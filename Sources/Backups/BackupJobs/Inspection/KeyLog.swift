package import Backup
package import ClusterAPI
package import ClusterModel
package import Controller
package import FoundationEssentials
package import ProcessesAndFiles

/// The changes of some keys in a cluster's delta log, oldest first and through all its timelines.
package struct KeyLog {
    package struct Change: Hashable, Sendable, Encodable {
        package enum Kind: String, Sendable, Encodable {
            case create, update, delete
        }

        /// When the log first saw the revision, which is shortly after the write.
        package let time: Timestamp
        package let timeline: String
        package let revision: Int64
        package let change: Kind
        package let key: Data
        /// Nil for a deletion.
        package let value: Data?
        let isLeased: Bool

        private enum CodingKeys: CodingKey {
            case time, timeline, revision, change, key, value
        }
    }

    package enum Entry {
        case changes([Change])
        /// The start of a timeline, or changes that the log lacks.
        case note(String)
    }

    private let series: BackupSeries
    private let ring: KeyRing
    private let contents: BackupSeries.Contents
    private let timelines: [Timeline]
    private var uploaded: StoredChange?

    /// - Parameter known: Nil if the cluster is unknown locally.
    package init(
        of cluster: ClusterName,
        _ spec: ClusterSpec.Backup,
        _ known: ClusterDirectory?
    ) throws(OperatorError) {
        let uploaded = known?.lastUpload(to: spec)
        let (record, ring) = (try known?.record(), try spec.keyRing())
        try self.init(record, ring, try BackupSeries(of: cluster, spec, with: known))
        self.uploaded = uploaded
        let isEmpty = timelines.allSatisfy { contents.segments(of: "\($0.id)").isEmpty }
        guard isEmpty else { return }
        throw OperatorError(
            .notFound,
            "\(cluster) has no delta log\(contents.outageNote)",
            at: series.place,
            remedy: spec.continuous.isEnabled
                ? "it begins with the first change after a full backup; `describe` shows whether "
                    + "backups work"
                : "set spec.backup.continuous.enabled to true to record future changes"
        )
    }

    package init(_ record: ClusterRecord?, _ ring: KeyRing, _ series: BackupSeries)
        throws(OperatorError)
    {
        var contents = try storing { () throws(StoreError) in try series.contents() }
        contents.add(timelinesOf: record)
        let choice = contents.choice(record.map { .cluster($0.uid) } ?? .name)
        if let conflict = choice.conflict { throw OperatorError(.refused, conflict) }
        // A timeline may have a log before it is restorable.
        let newest = choice.timeline.map { contents.tip(of: $0) ?? $0 }
        timelines = newest?.line(among: contents.timelines).reversed() ?? []
        (self.series, self.ring, self.contents) = (series, ring, contents)
    }

    /// The time after which changes may be missing from the log. Nil if there is no log.
    package var savedUpTo: Timestamp? {
        for timeline in timelines.reversed() {
            let name = "\(timeline.id)"
            let last = contents.segments(of: name).max { $0.last < $1.last }
            let end: Int64? = last?.last ?? timeline.origin?.firstRevision
            // An idle cluster stores no segments, but the writer knows that nothing has changed.
            let reads: [RevisionBounds.Read] = uploaded?.reads(in: name) ?? []
            var times: [Timestamp] = reads.filter { $0.revision == end }.map { $0.time }
            if let last { times.append(last.time) }
            if let time = times.max() { return time }
        }
        return nil
    }

    /// Says how far the log reaches.
    var extent: String {
        let firsts: [DeltaObject] = timelines.compactMap { contents.segments(of: "\($0.id)").first }
        guard let first = firsts.first, let end = savedUpTo else { return "the delta log is empty" }
        return "the delta log reaches from \(first.time) (revision \(first.first)) to \(end)"
    }

    /// Holds only a few segments in memory at a time.
    package func read(
        _ keys: KeySpan,
        since start: Timestamp?,
        tell: (String) -> Void,
        _ emit: (Entry) throws -> Void
    ) throws {
        if let outage = contents.outage { try emit(.note("\(outage)")) }
        var hasBegun = false
        var remaining = timelines[...]
        while let timeline = remaining.popFirst() {
            let origin = hasBegun ? timeline.origin : nil
            var stored = contents.segments(of: "\(timeline.id)")
            var saved = timeline.end
            // The logs of one external etcd's operators may overlap, and are read as one.
            while let next = remaining.first, next.sharesHistory(with: timeline) {
                remaining.removeFirst()
                stored.append(contentsOf: contents.segments(of: "\(next.id)"))
                stored.sort { $0.first < $1.first }
                if next.revision >= saved.revision { saved = next.end }
            }
            if let origin { try emit(.note("timeline \(timeline.id) begins: \(origin.summary)")) }
            var segments: [DeltaObject] = []
            // For each of them, the last revision that precedes its new ones.
            var known: ArraySlice<Int64> = []
            var reached: Int64?
            for segment in stored {
                // Retention may have removed the start of this log, and kept an earlier timeline.
                let before = reached ?? min(segment.first - 1, origin?.firstRevision ?? .max)
                // Two operators may have saved the same revisions.
                guard segment.last > before else { continue }
                reached = segment.last
                if let start, segment.time < start { continue }
                segments.append(segment)
                known.append(before)
                hasBegun = true
            }
            let (reader, pace) = (series.readingAhead(segments), ProgressLimiter())
            for (index, segment) in segments.enumerated() {
                let changes = try storing { () throws(StoreError) in
                    try reader.changes(of: keys, in: segment, ring)
                }
                let before = known.removeFirst()
                if segment.first > before + 1 {
                    try emit(.note("the log lacks revisions \(before + 1) to \(segment.first - 1)"))
                }
                let found = changes.filter { $0.revision > before && $0.time >= start ?? $0.time }
                if !found.isEmpty { try emit(.changes(found)) }
                if let text = pace.text("reading", at: index, of: segments) { tell(text) }
            }
            if let end = reached ?? origin?.firstRevision, end < saved.revision {
                try emit(.note("the log of timeline \(saved.timeline) ends at revision \(end)"))
            }
        }
    }
}
