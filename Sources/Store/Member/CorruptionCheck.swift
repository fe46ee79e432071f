package import EtcdProto
package import Keyspace

/// Compares members' keyspace hashes to detect corruption.
///
/// Two hashes are comparable only if they have the same revision and the same compact revision.
package enum CorruptionCheck {
    /// Returns the member that the leader's periodic check finds corrupt, if any.
    ///
    /// - Parameter first: The leader's hash, taken before it asked the peers for that revision.
    /// - Parameter second: The leader's hash at the current revision, after a linearizable read.
    /// - Parameter peers: The responses received.
    package static func suspect(
        leader: MemberID,
        _ first: KeyspaceHash,
        _ second: KeyspaceHash,
        peers: [(id: MemberID, answer: PeerHash)]
    ) -> MemberID? {
        let isSame =
            first.hashedRevision == second.hashedRevision
            && first.compactRevision == second.compactRevision
        if isSame && first.hash != second.hash { return leader }
        return peers.first { _, answer in
            // No member can be ahead of a confirmed leader.
            answer.revision > second.hashedRevision
                || answer.hash.compactRevision > second.compactRevision
                || answer.hash.compactRevision == first.compactRevision
                    && answer.hash.hash != first.hash
        }?.id
    }

    /// The members whose data differ from those of a member that is about to start.
    package static func differing(
        from own: KeyspaceHash,
        peers: [(id: MemberID, answer: PeerHash)]
    ) -> [MemberID] {
        peers.filter { _, answer in
            answer.hash.compactRevision == own.compactRevision && answer.hash.hash != own.hash
        }.map(\.id)
    }

    package struct Verdict: Hashable, Sendable {
        /// The members to raise an alarm for. ID 0 means the whole cluster: no hash has a majority.
        package let suspects: [MemberID]
        /// Whether every member was compared, so that older compactions need not be checked.
        package let isComplete: Bool
    }

    /// Compares the members' hashes at one compaction. Skips members that did not respond or whose
    /// previous compaction differs. The hash held by a majority of all members is taken as correct.
    package static func atCompaction(
        leader: MemberID,
        _ own: KeyspaceHash,
        peers: [(id: MemberID, answer: PeerHash?)]
    ) -> Verdict {
        var groups: [(hash: UInt32, members: [MemberID])] = [(own.hash, [leader])]
        var compared = 0
        for (id, answer) in peers {
            guard let answer, answer.hash.compactRevision == own.compactRevision else { continue }
            compared += 1
            if let group = groups.firstIndex(where: { $0.hash == answer.hash.hash }) {
                groups[group].members.append(id)
            } else {
                groups.append((answer.hash.hash, [id]))
            }
        }
        guard groups.count > 1 else {
            return Verdict(suspects: [], isComplete: compared == peers.count)
        }
        let quorum = (peers.count + 1) / 2 + 1
        guard let right = groups.firstIndex(where: { $0.members.count >= quorum }) else {
            return Verdict(suspects: [MemberID(rawValue: 0)], isComplete: true)
        }
        groups.remove(at: right)
        return Verdict(suspects: groups.flatMap(\.members).sorted(), isComplete: true)
    }
}
