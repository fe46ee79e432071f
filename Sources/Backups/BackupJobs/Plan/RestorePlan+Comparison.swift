import Backup
import Controller
import ProcessesAndFiles

extension RestorePlan {
    /// Fetches the backup and the segments after it, and applies no more of them than room needs.
    ///
    /// - Parameter path: In a temporary directory, which the caller removes.
    /// - Returns: The files, and the revision up to which a replay has dropped their history.
    func fetchForComparison(to path: String, tell: (String) -> Void)
        async throws(OperatorError) -> (files: ComparedFiles, compacted: Int64)
    {
        var replay = try Replay(beside: path)
        replay.isDurable = false
        try await fetch(into: &replay, tell: tell)
        var files = ComparedFiles(path)
        if replay.hasUnapplied { (files.deltas, files.revision) = (replay.segments, revision) }
        return (files, replay.compacted)
    }

    /// The later of two points, if its backup and segments include those of the earlier.
    func coveringBoth(_ other: RestorePlan) -> RestorePlan? {
        let (earlier, later) = revision <= other.revision ? (self, other) : (other, self)
        guard backup?.name == other.backup?.name, isOfBasesTimeline, other.isOfBasesTimeline,
            later.segments.starts(with: earlier.segments)
        else { return nil }
        return later
    }
}
