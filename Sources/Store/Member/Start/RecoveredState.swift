import Keyspace
import Raft
import Storage

/// A member's state at startup: the conf state and membership as of the backend's consistent index,
/// and the Raft log from which later entries are reapplied.
struct RecoveredState {
    let log: MemoryLog
    let applied: LogIndex
    let membership: Membership
    let confState: ConfState
    /// The applied entries that are only in the WAL. The notable ones set a cluster version.
    let skipped: WAL.Skipped

    init(contents: WAL.Contents, keyspace: Keyspace) throws(StartError) {
        applied = LogIndex(rawValue: keyspace.consistentIndex)
        guard contents.lastIndex >= applied else {
            throw .logTooShort(last: contents.lastIndex, applied: applied)
        }
        guard contents.marker.index <= applied else {
            throw .logTooNew(marker: contents.marker.index, applied: applied)
        }
        membership = try Membership(restoring: keyspace)
        confState = try Membership.confState(of: keyspace) ?? membership.confState
        // After a crash, the WAL's commit index can be behind the backend's applied index.
        var hardState = contents.hardState
        hardState.commit = max(hardState.commit, applied)
        invariant(
            hardState.commit <= contents.lastIndex,
            "commit index \(hardState.commit) is beyond the last WAL index \(contents.lastIndex)"
        )
        log = MemoryLog(
            snapshot: Snapshot(
                confState: confState,
                index: contents.marker.index,
                term: contents.marker.term
            ),
            hardState: hardState
        )
        skipped = contents.skipped
        for piece in contents.skipped.pieces { log.appendEvicted(piece.run) }
        log.append(contents.entries)
    }

    /// Whether an applied entry in the log set a higher cluster version than the current one. That
    /// happens after a crash between a downgrade and the log compaction that follows it.
    var holdsHigherVersion: Bool {
        guard let cluster = membership.clusterVersion else { return false }
        let older = skipped.notable.compactMap { EntryCommand.clusterVersion(in: $0.data) }
        let newer = clusterVersions(from: log.firstInMemory, to: applied)
        return (older + newer).contains { $0 > cluster }
    }

    /// Throws if the cluster version is above this member's, unless an unapplied entry lowers it.
    func refuseNewerCluster(than own: ServerVersion) throws(StartError) {
        guard let cluster = membership.clusterVersion, cluster > own.withoutPatch else { return }
        let next = clusterVersions(from: applied + 1, to: log.lastIndex)
        guard next.contains(where: { $0 <= own }) else {
            throw .versionTooLow(own: own, cluster: cluster)
        }
    }

    private func clusterVersions(from first: LogIndex, to last: LogIndex) -> [ServerVersion] {
        guard first <= last else { return [] }
        do {
            return try log.entries(from: first, to: last + 1).compactMap { entry in
                entry.kind == .normal ? EntryCommand.clusterVersion(in: entry.data) : nil
            }
        } catch {
            fatalError("cannot read entries within the Raft log's bounds: \(error)")
        }
    }
}
