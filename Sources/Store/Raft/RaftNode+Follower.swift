extension RaftNode {
    mutating func handleAsFollower(_ message: Message) throws(ProposalDropped) {
        switch message.kind {
        case .propose:
            if leader == .none { throw .noLeader }
            if configuration.disableProposalForwarding { throw .forwardingDisabled }
            passToLeader(message)
        case .append:
            follow(message.from)
            handleAppend(message)
        case .heartbeat:
            follow(message.from)
            handleHeartbeat(message)
        case .snapshot:
            follow(message.from)
            handleSnapshot(message)
        case .transferLeader, .readIndex:
            if leader != .none { passToLeader(message) }
        case .forgetLeader:
            // Lease-based reads on the leader rely on this node not voting for another.
            if configuration.readOnly != .leaseBased { leader = .none }
        case .timeoutNow:
            campaignForTransfer()
        case .readIndexResponse:
            readStates.append(
                ReadState(index: message.index, context: message.entries[0].data)
            )
        default:
            break
        }
    }

    private mutating func follow(_ leader: NodeID) {
        electionElapsed = 0
        self.leader = leader
    }

    private mutating func passToLeader(_ message: Message) {
        var message = message
        message.to = leader
        message.term = .zero
        send(message)
    }

    mutating func handleAppend(_ received: Message) {
        var message = received
        // A leader keeps probing at one index until it gets a response, which waits for the disk.
        // The later entries can be applied meanwhile.
        if configuration.appliesUnstable, message.index < log.committed,
            message.entries.last?.index ?? .zero > log.committed,
            let term = log.term(at: log.committed)
        {
            message.entries.removeFirst(Int(log.committed.rawValue - message.index.rawValue))
            (message.index, message.logTerm) = (log.committed, term)
        }
        if message.index < log.committed {
            // Entries up to the commit index match every leader's log.
            send(Message(kind: .appendResponse, to: message.from, index: log.committed))
            return
        }
        let last = log.append(
            message.entries,
            behind: message.index,
            term: message.logTerm,
            commit: message.commit
        )
        if let last {
            send(Message(kind: .appendResponse, to: message.from, index: last))
            return
        }
        // The leader's terms there are at most `logTerm`, so local entries of later terms cannot
        // match. Hint at the entry before them, to save a round trip for each.
        let hint = log.conflictPoint(
            before: min(message.index, log.lastIndex),
            term: message.logTerm
        )
        send(
            Message(
                kind: .appendResponse,
                to: message.from,
                logTerm: hint.term,
                index: message.index,
                reject: true,
                rejectHint: hint.index
            )
        )
    }

    mutating func handleHeartbeat(_ message: Message) {
        log.commitTo(message.commit)
        send(Message(kind: .heartbeatResponse, to: message.from, context: message.context))
    }

    mutating func handleSnapshot(_ message: Message) {
        let isRestored = restore(message.snapshot ?? Snapshot())
        send(
            Message(
                kind: .appendResponse,
                to: message.from,
                index: isRestored ? log.lastIndex : log.committed
            )
        )
    }

    /// Restarts the log from a snapshot. Returns false if the snapshot is not needed or not usable.
    private mutating func restore(_ snapshot: Snapshot) -> Bool {
        invariant(role == .follower, "cannot restore a snapshot as \(role)")
        if snapshot.index <= log.committed { return false }
        let state = snapshot.confState
        // Much of the code assumes that a node is in its own configuration.
        guard (state.voters + state.learners + state.votersOutgoing).contains(id) else {
            return false
        }
        if log.matches(term: snapshot.term, at: snapshot.index) {
            // The log already has these entries, so only advance the commit index.
            log.commitTo(snapshot.index)
            return false
        }
        log.restore(snapshot)
        tracker = ProgressTracker(
            maxInflightMessages: tracker.maxInflightMessages,
            maxInflightBytes: tracker.maxInflightBytes
        )
        let changer = Result { () throws(ConfChangeError) in
            try ConfChanger.restoring(state, into: tracker, lastIndex: log.lastIndex)
        }
        guard case .success(let outcome) = changer else {
            fatalError("accepted snapshot has an invalid configuration: \(state)")
        }
        let restored = switchTo(outcome)
        invariant(
            restored.isEquivalent(to: state),
            "restored configuration \(restored) differs from \(state)"
        )
        return true
    }
}
