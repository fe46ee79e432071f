package import ClusterModel

/// Recent losses of leadership. A leader that was deposed and re-elected between two probes shows
/// in the term.
package struct LeaderHistory {
    private struct Leader {
        let id: EtcdMemberID
        let term: UInt64
        /// When the leader was first observed in this term.
        let at: Duration
    }

    private var last: Leader?
    private var losses: [LeaderLoss] = []
    private var movedAt: Duration?

    /// How long a loss counts.
    private static let window = Duration.seconds(300)

    package init() {}

    package mutating func update(_ seen: Observation, _ record: ClusterRecord) {
        let now = seen.now.monotonic
        losses.removeAll { now - $0.at > LeaderHistory.window }
        guard let id = seen.leaderID, let term = seen.serving.compactMap(\.probe.term).max() else {
            return
        }
        let current = Leader(id: id, term: term, at: now)
        guard let last, let former = record.members.first(where: { $0.id == last.id }) else {
            self.last = current
            return
        }
        // A deposed leader can keep claiming the leadership, so only a new term is an election.
        guard current.term > last.term else {
            if current.term == last.term, id != last.id { self.last = current }
            return
        }
        self.last = current
        // A leader that has exited since, restarted or not, explains the change.
        guard case .running(_, let since)? = seen.member(former.name)?.process, since <= last.at
        else { return }
        // So do voters whose exits cost it the quorum, as each restart does in a cluster of two.
        let voters = record.voters
        let exited = voters.count { seen.member($0.name)?.hasExited(since: last.at) == true }
        guard VoterSet.isMajority(voters.count - exited, of: voters.count) else { return }
        losses.append(LeaderLoss(member: former.name, at: now))
    }

    /// The operator transfers leadership, so the next change is not a loss.
    package mutating func recordTransfer(at now: Duration) {
        movedAt = now
        last = nil
    }

    /// Called after a gap in the observations.
    package mutating func reset() {
        last = nil
        losses = []
    }

    package func fill(_ seen: inout Observation) {
        seen.leaderLosses = losses
        seen.leaderMovedAt = movedAt
    }
}

extension MemberObservation {
    fileprivate func hasExited(since time: Duration) -> Bool {
        process == .none || startedAt ?? time > time
    }
}
