import Raft
import SimulationKit

/// Makes a correct node act as a buggy one would, by forging its input.
extension CoreWorld {
    /// Delivers a message from the network, with the consensus bugs that the run asks for.
    func step(_ message: Message, on node: inout RaftNode) {
        let bugs = options.world.bugs
        var message = message
        if bugs.contains(.ignoresAppendTerm) {
            message.forgePreviousTerm { node.logTerm(at: $0) }
        }
        if bugs.contains(.commitsOldTerms) {
            stepCommittingOldTerms(message, on: &node)
        } else {
            try? node.step(message)
        }
        if bugs.contains(.countsLearners) {
            let status = node.status
            let needed = status.configuration.voters.incoming.ids.count / 2 + 1
            let matches = status.progress.map(\.match).sorted(by: >)
            if needed <= matches.count { forceCommit(matches[needed - 1], on: &node) }
        }
        if bugs.contains(.ignoresOutgoing) {
            let status = node.status
            let incoming = status.configuration.voters.incoming
            forceCommit(incoming.committedIndex { status.matchIndex(of: $0) }, on: &node)
        }
    }

    /// If the message completes a quorum for an entry of an earlier term, the leader's storage
    /// shows that entry with the current term during the step, so the leader commits it.
    private func stepCommittingOldTerms(_ message: Message, on node: inout RaftNode) {
        let status = node.status
        let store = machine(status.id).store
        var original: [Entry] = []
        if let index = status.commitCandidate(after: message), index <= store.lastIndex {
            original = (try? store.entries(from: index, to: store.lastIndex + 1)) ?? []
        }
        var forged = original
        if !forged.isEmpty { forged[0].term = status.term }
        store.append(forged)
        try? node.step(message)
        store.append(original)
    }

    /// Forges acknowledgements until a leader commits `index`, if that entry is of its term.
    private func forceCommit(_ index: LogIndex, on node: inout RaftNode) {
        let status = node.status
        guard status.role == .leader, index > status.commit, index <= node.lastLogIndex,
            node.logTerm(at: index) == status.term
        else { return }
        // Voters that have the entry go first. A false acknowledgement is then only sent when there
        // is no quorum, and the checker reports that before a heartbeat crashes the voter.
        let voters = status.configuration.voters.ids
        let holders = voters.filter { machine($0).has(index, status.term) }
        let others = voters.filter { !holders.contains($0) }
        for voter in holders + others {
            if node.basicStatus.commit >= index { return }
            let acknowledgement = Message(
                kind: .appendResponse,
                to: status.id,
                from: voter,
                term: status.term,
                index: index
            )
            try? node.step(acknowledgement)
        }
    }

    private func machine(_ id: NodeID) -> CoreMachine {
        machines[Int(id.rawValue) - 1]
    }
}

extension Raft.Status {
    fileprivate func matchIndex(of peer: NodeID) -> LogIndex? {
        progress.first { $0.id == peer }?.match
    }

    /// The uncommitted index that a quorum has once this leader counts the acknowledgement; nil if
    /// there is none, or if the message is not an acknowledgement for this leader.
    fileprivate func commitCandidate(after message: Message) -> LogIndex? {
        guard role == .leader, message.kind == .appendResponse, !message.reject,
            message.term == term
        else { return nil }
        let index = configuration.voters.committedIndex { peer in
            let known = matchIndex(of: peer) ?? .zero
            return peer == message.from ? max(known, message.index) : known
        }
        return index > commit ? index : nil
    }
}
