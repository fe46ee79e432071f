package import DiskIO
package import EtcdProto
package import Keyspace
import Raft
import Storage

// Implements `--force-new-cluster`, which reduces a cluster to one member.
//
// The cluster keeps its ID, keys and revisions. Ordinary conf change entries remove the other
// members, and a final hard state commits the whole log, including entries that were not known to
// be committed but may have been acknowledged. All of this is written with one sync.
//
// The hard state is the commit point. If a crash loses it, the log only has extra uncommitted
// entries: a start without the flag continues in the old cluster, and a start with it commits them
// like all others.
extension Startup {
    package struct ForceResult {
        package let log: OpenLog
        package let removed: [MemberID]
        /// How many entries were not known to be committed.
        package let decidedEntries: UInt64
    }

    /// Makes the WAL's owner the only member of its cluster and commits the whole log, durably.
    /// Idempotent.
    ///
    /// - Parameter peerURLs: The member's peer URLs, used if its own log does not list it yet.
    /// - Parameter maxLearners: The member's configured value; see `Membership.problem`.
    package static func force(
        _ log: OpenLog,
        _ keyspace: Keyspace,
        peerURLs: [String],
        maxLearners: Int,
        on disk: any Disk,
        directory: String,
        segmentSize: Int64 = WAL.defaultSegmentSize
    ) throws(StartError) -> ForceResult {
        let contents = log.contents
        guard contents.lastIndex > .zero else { throw .nothingToForce(directory: directory) }
        let state = try RecoveredState(contents: contents, keyspace: keyspace)
        var membership = state.membership
        for entry in contents.entries where entry.index > state.applied {
            membership.applyMembershipChange(entry, maxLearners: maxLearners)
        }
        let changes = try membership.changesToLeaveOnly(log.memberID, peerURLs: peerURLs)
        var hardState = contents.stateCommittingAll
        let decided = contents.lastIndex.rawValue - state.log.hardState.commit.rawValue
        var entries: [Entry] = []
        for change in changes {
            hardState.commit = hardState.commit + 1
            entries.append(
                Entry(
                    term: hardState.term,
                    index: hardState.commit,
                    kind: .confChange,
                    data: change.confChange(id: 0).encoded()
                )
            )
        }
        if hardState != contents.hardState {
            do throws(WALError) {
                try log.wal.append(entries, hardState: hardState)
                try log.wal.sync()
            } catch {
                throw .log(error)
            }
        }
        log.wal.close()
        return ForceResult(
            log: try openLog(
                on: disk,
                directory: directory,
                first: nil,
                applied: state.applied,
                segmentSize: segmentSize
            ),
            removed: changes.compactMap { change in
                if case .remove(let id) = change { id } else { nil }
            },
            decidedEntries: decided
        )
    }
}

extension Membership {
    /// Applies the entry's membership change, if it has a valid one, as `Member.applyChange` would.
    mutating func applyMembershipChange(_ entry: Entry, maxLearners: Int) {
        guard entry.kind == .confChange, let proposed = try? ConfChange(decoding: entry.data),
            let change = try? MembershipChange(proposed),
            problem(with: change, maxLearners: maxLearners) == nil
        else { return }
        apply(change)
    }

    /// The changes that leave `id` as the only member. It is added or promoted before the others
    /// are removed, since a Raft group always needs a voter.
    fileprivate func changesToLeaveOnly(
        _ id: MemberID,
        peerURLs: [String]
    ) throws(StartError) -> [MembershipChange] {
        guard !isRemoved(id) else { throw .removed(id) }
        var changes: [MembershipChange] = []
        if let own = member(id) {
            if own.isLearner { changes.append(.promote(id)) }
        } else {
            let own = MembershipChange.add(MemberInfo(id: id, peerURLs: peerURLs))
            guard problem(with: own, maxLearners: .max) == nil else {
                throw .addressTaken(id, peerURLs: peerURLs)
            }
            changes.append(own)
        }
        return changes + members.filter { $0.id != id }.map { .remove($0.id) }
    }
}
