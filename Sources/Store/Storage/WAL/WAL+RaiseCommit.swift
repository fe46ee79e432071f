package import DiskIO
package import Raft

extension WAL {
    package struct CommitRaise: Hashable, Sendable {
        /// The hard state before.
        package let before: HardState
        /// The index and term of the last entry, or of the marker if there is none. This is the new
        /// commit index.
        package let lastIndex: LogIndex
        package let lastTerm: Term

        /// The number of entries that were not known to be committed.
        package var entries: UInt64 {
            lastIndex.rawValue - min(before.commit, lastIndex).rawValue
        }
    }

    /// Marks every entry as committed by appending a hard state, as an election among the survivors
    /// would if this is their newest log.
    ///
    /// Use it only on a copy of the WAL of a cluster that has lost quorum: a live majority may have
    /// committed other entries. Run it before etcd's `--force-new-cluster`, which drops all entries
    /// above the commit index, even acknowledged ones.
    ///
    /// Atomic, and durable on return. As on any open, a torn write at the end is truncated.
    @discardableResult
    package static func raiseCommit(
        on disk: any Disk,
        directory: String,
        segmentSize: Int64 = defaultSegmentSize
    ) throws(WALError) -> CommitRaise {
        let (wal, contents) = try open(
            on: disk,
            directory: directory,
            skipping: Skipping(),
            segmentSize: segmentSize
        )
        defer { wal.close() }
        let raise = CommitRaise(
            before: contents.hardState,
            lastIndex: contents.lastIndex,
            lastTerm: contents.entries.last?.term ?? contents.marker.term
        )
        guard contents.hardState.commit < contents.lastIndex else { return raise }
        try wal.append([], hardState: contents.stateCommittingAll)
        try wal.sync()
        return raise
    }
}

extension WAL.Contents {
    /// A hard state that commits the whole log. If a crash lost the hard state of the last entry's
    /// term, the node had not voted in that term yet.
    package var stateCommittingAll: HardState {
        var state = hardState
        let lastTerm = entries.last?.term ?? marker.term
        if state.term < lastTerm {
            state.term = lastTerm
            state.vote = .none
        }
        state.commit = max(state.commit, lastIndex)
        return state
    }
}
