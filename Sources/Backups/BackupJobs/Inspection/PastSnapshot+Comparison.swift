import Backup
import Controller
import ProcessesAndFiles

extension PastSnapshot {
    /// Fetches the backup and the segments after it, without applying them.
    ///
    /// - Parameter path: In a temporary directory, which the caller removes.
    func fetchForComparison(to path: String, tell: (String) -> Void)
        async throws(OperatorError) -> ComparedFiles
    {
        var files = ComparedFiles(path)
        guard legs.isEmpty else {
            try await write(to: path, tell: tell)
            return files
        }
        try await base.write(to: path, with: nil, isDurable: false, tell: tell)
        guard let target else { return files }
        let (work, tools) = (Self.workPath(of: path), try host.snapshots(nil))
        let replay = Replay(path: path, work: work, disk: host.disk, snapshots: tools)
        files.deltas = try replay.fetch(target.deltas, users: nil, series, spec, tell: tell)
        files.revision = target.revision
        return files
    }

    /// The later of two points, if its backup and segments include those of the earlier.
    func coveringBoth(_ other: PastSnapshot) -> PastSnapshot? {
        let (earlier, later) = revision <= other.revision ? (self, other) : (other, self)
        guard backup == other.backup, legs.isEmpty, other.legs.isEmpty,
            (later.target?.deltas ?? []).starts(with: earlier.target?.deltas ?? [])
        else { return nil }
        return later
    }
}
