import Backup
package import ClusterAPI
package import Controller
import EtcdProto
package import FoundationEssentials
package import Machine
import Planning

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
    }

    package enum Entry {
        case changes([Change])
        /// The start of a timeline, or changes that the log lacks.
        case note(String)
    }

    private let series: BackupSeries
    private let contents: BackupSeries.Contents
    private let ring: KeyRing
    private let timelines: [Timeline]

    /// - Parameter known: Nil if the cluster is unknown locally.
    package init(
        of cluster: ClusterName,
        _ spec: ClusterSpec.Backup,
        _ known: ClusterDirectory?
    ) throws(OperatorError) {
        let series = try BackupSeries(of: cluster, spec, with: known)
        let record = try known?.record()
        var contents = try storing { () throws(StoreError) in try series.contents() }
        contents.add(timelinesOf: record)
        let choice = contents.choice(record.map { .cluster($0.uid) } ?? .name)
        if let conflict = choice.conflict { throw OperatorError(.refused, conflict) }
        timelines = choice.timeline?.line(among: contents.timelines).reversed() ?? []
        guard timelines.contains(where: { !contents.segments(of: "\($0.id)").isEmpty }) else {
            throw OperatorError(
                .notFound,
                "\(cluster) has no delta log\(contents.outageNote)",
                at: series.place,
                remedy: "set spec.backup.continuous.enabled to true to record future changes"
            )
        }
        (self.series, self.contents, ring) = (series, contents, try spec.keyRing())
    }

    /// Holds one segment in memory at a time.
    package func read(
        _ keys: KeySpan,
        since start: Timestamp?,
        tell: (String) -> Void,
        _ emit: (Entry) throws -> Void
    ) throws {
        if let outage = contents.outage { try emit(.note("\(outage)")) }
        var hasBegun = false
        for timeline in timelines {
            if hasBegun, let origin = timeline.origin {
                try emit(.note("timeline \(timeline.id) begins: \(origin.summary)"))
            }
            var reached: Int64?
            for segment in contents.segments(of: "\(timeline.id)") {
                // Two operators may have saved the same revisions.
                let known = reached ?? segment.first - 1
                guard segment.last > known else { continue }
                reached = segment.last
                if let start, segment.time < start { continue }
                hasBegun = true
                if segment.first > known + 1 {
                    try emit(.note("the log lacks revisions \(known + 1) to \(segment.first - 1)"))
                }
                tell("reading revision \(segment.first) of \(timeline.revision)")
                let delta = try storing { () throws(StoreError) in try series.delta(segment, ring) }
                let found = Self.changes(of: keys, in: delta, of: segment)
                    .filter { $0.revision > known && $0.time >= start ?? $0.time }
                if !found.isEmpty { try emit(.changes(found)) }
            }
            if let reached, reached < timeline.revision {
                try emit(.note("the log of timeline \(timeline.id) ends at revision \(reached)"))
            }
        }
    }

    private static func changes(of keys: KeySpan, in delta: Delta, of segment: DeltaObject)
        -> [Change]
    {
        var moments = delta.moments[...]
        return delta.events.filter { keys.contains($0.kv.key) }.map { event in
            let (pair, isDeletion) = (event.kv, event.type == .delete)
            moments = moments.drop { $0.revision < pair.modRevision }
            return Change(
                time: moments.first.map { Timestamp(milliseconds: $0.ended) } ?? segment.time,
                timeline: segment.timelineName,
                revision: pair.modRevision,
                change: isDeletion ? .delete : pair.version == 1 ? .create : .update,
                key: pair.key,
                value: isDeletion ? nil : pair.value
            )
        }
    }
}
