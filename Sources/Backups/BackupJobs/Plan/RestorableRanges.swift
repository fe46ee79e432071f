package import Backup
import ClusterAPI
import Controller

extension BackupSeries.Contents {
    /// The advice for a point that a timeline lacks. Another timeline may have the wanted one.
    func restorable(besides timeline: TimelineID) -> String {
        let all = timelines.filter(\.isRestorable).map(\.id)
        if all.allSatisfy({ $0 == timeline }) { return "restorable: \(reach(of: "\(timeline)"))" }
        let ranges: [String] = all.map { "in timeline \($0), \(reach(of: "\($0)"))" }
        return "restorable: " + ranges.joined(separator: "; ")
    }

    /// Describes the restorable ranges of a timeline, for messages. There is a gap between any two
    /// ranges.
    package func reach(of timelineName: String) -> String {
        var ranges: [BackupStatus.Recoverable] = []
        let own = kept.filter { $0.timelineName == timelineName }.sorted {
            $0.revision < $1.revision
        }
        let logStart = segments(of: timelineName).first?.first ?? .max
        for backup in own {
            // A backup within a range does not extend it.
            if let known = ranges.last?.to.revision, backup.revision < known { continue }
            let begin = BackupStatus.Recoverable.Point(revision: backup.revision, time: backup.time)
            var range = BackupStatus.Recoverable(from: begin, to: begin)
            if let known = ranges.last, known.to.revision == backup.revision {
                range = ranges.removeLast()
                range.extend(to: backup.revision, backup.time)
            }
            if backup.revision + 1 >= logStart, let end = deltas(after: backup).last {
                range.extend(to: end.last, end.time)
            }
            ranges.append(range)
        }
        if ranges.isEmpty, let origin = TimelineID(timelineName).flatMap({ origins[$0] }) {
            return "revisions \(origin.firstRevision) to \(logEnd(after: origin))"
        }
        let older = ranges.count > 5 ? ["\(ranges.count - 5) older"] : []
        return (older + ranges.suffix(5).map(\.description)).joined(separator: ", ")
    }
}

extension BackupSeries {
    /// The requested revision, or the revision at the requested time.
    ///
    /// - Parameter uploaded: See `StoreSearch.uploaded`.
    func revision(
        for wanted: ClusterSpec.Restore,
        of timeline: TimelineID,
        in contents: Contents,
        _ spec: ClusterSpec.Backup,
        _ uploaded: StoredChange?
    ) throws(OperatorError) -> (RevisionBounds?, Int64) {
        guard let time = wanted.time else { return (nil, wanted.revision ?? 0) }
        let (ring, timelineName) = (try spec.keyRing(), timeline.description)
        let known = uploaded?.reads(in: timelineName) ?? []
        do throws(OperatorError) {
            let found = try storing { () throws(StoreError) in
                try moment(at: time, of: timelineName, in: contents, ring, known: known)
            }
            return (found, found.before.revision)
        } catch {
            guard error.code == .notFound else { throw error }
            let ahead = time > host.clocks.wallNow() ? ", which is in the future" : ""
            let isOff = !spec.continuous.isEnabled && contents.segments(of: timelineName).isEmpty
            let cause = isOff ? "continuous backup is off (spec.backup.continuous)" : error.what
            throw OperatorError(
                .notFound,
                "cannot determine the revision of \(cluster) at \(time)\(ahead): \(cause)",
                at: place,
                remedy: contents.restorable(besides: timeline)
            )
        }
    }
}
