extension RaftNode {
    /// Applies a committed configuration change. Call for every one in `committedEntries`; pass an
    /// invalid one with its nodes set to `.none`.
    package mutating func apply(_ change: ConfChangeV2) -> ConfState {
        do {
            let outcome = try ConfChanger(tracker, lastIndex: log.lastIndex).applying(change)
            return switchTo(outcome)
        } catch {
            // Every node must apply the same changes, so this one cannot be skipped.
            fatalError("cannot apply committed configuration change \(change): \(error)")
        }
    }

    package mutating func apply(_ change: ConfChange) -> ConfState {
        apply(change.v2)
    }

    mutating func switchTo(_ outcome: ConfChanger.Outcome) -> ConfState {
        (tracker.configuration, tracker.progress) = outcome
        let state = tracker.configuration.confState
        guard role == .leader else { return state }
        let own = tracker.position(of: id).map { tracker.progress[$0] }
        if own?.isLearner ?? true {
            // Removed or demoted.
            if configuration.stepDownOnRemoval { becomeFollower(term: term, leader: .none) }
            return state
        }
        if state.voters.isEmpty { return state }
        if advanceCommit() {
            // The new quorum has committed more entries.
            broadcastAppend()
        } else {
            // New nodes need not wait for the next heartbeat.
            for peer in tracker.progress.indices where tracker.progress[peer].id != id {
                sendAppend(to: peer, evenIfEmpty: false)
            }
        }
        if !tracker.configuration.voters.contains(leadTransferee) { leadTransferee = .none }
        return state
    }
}
