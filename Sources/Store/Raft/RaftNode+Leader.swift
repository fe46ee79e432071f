extension RaftNode {
    mutating func handleAsLeader(_ message: Message) throws(ProposalDropped) {
        switch message.kind {
        case .propose:
            try append(proposals: message.entries)
            return
        case .readIndex:
            handleRead(message)
            return
        default:
            break
        }
        guard let peer = tracker.position(of: message.from) else { return }
        switch message.kind {
        case .appendResponse: handleAppendResponse(message, of: peer)
        case .heartbeatResponse: handleHeartbeatResponse(message, of: peer)
        case .transferLeader: startTransfer(to: peer)
        case .snapshotStatus: handleSnapshotStatus(failed: message.reject, of: peer)
        case .unreachable: handleUnreachable(peer)
        default: break
        }
    }

    /// Steps down when a quorum has been silent for an election timeout.
    mutating func checkQuorum() {
        if !tracker.isQuorumActive { becomeFollower(term: term, leader: .none) }
        for peer in tracker.progress.indices where tracker.progress[peer].id != id {
            tracker.progress[peer].recentActive = false
        }
    }

    /// Commits the quorum's index if its entry is of the current term. Entries of earlier terms
    /// could still be overwritten.
    mutating func advanceCommit() -> Bool {
        let index = tracker.committed
        guard index > log.committed, log.matches(term: term, at: index) else { return false }
        log.commitTo(index)
        return true
    }

    private mutating func handleAppendResponse(_ message: Message, of peer: Int) {
        tracker.progress[peer].recentActive = true
        if message.reject {
            handleRejection(message, of: peer)
            return
        }
        let isNews = tracker.progress[peer].acknowledge(message.index)
        let endsProbe =
            tracker.progress[peer].state == .probe
            && tracker.progress[peer].match == message.index
        guard isNews || endsProbe else { return }

        switch tracker.progress[peer].state {
        case .probe:
            tracker.progress[peer].becomeReplicate()
        case .snapshot where tracker.progress[peer].match + 1 >= log.firstIndex:
            // Whichever snapshot the follower installed, it can continue from the log.
            tracker.progress[peer].becomeProbe()
            tracker.progress[peer].becomeReplicate()
        case .snapshot:
            break
        case .replicate:
            tracker.progress[peer].freeInflights(upTo: message.index)
        }

        let isOwn = message.from == id
        if advanceCommit() {
            releasePendingReads()
            broadcastAppend()
        } else if !isOwn, tracker.progress[peer].canBumpCommit(log.committed) {
            sendAppend(to: peer)
        }
        // The window may have opened for several messages.
        if !isOwn {
            while sendAppend(to: peer, evenIfEmpty: false) {}
        }
        if message.from == leadTransferee, tracker.progress[peer].match == log.lastIndex {
            send(Message(kind: .timeoutNow, to: leadTransferee))
        }
    }

    /// Handles a rejected append by moving `next` back past every index that cannot match.
    ///
    /// Example: the leader's terms are 1 3 3 3 5 5 5 5 5 and the follower's are 1 1 1 1 2 2. The
    /// probe after index 9 is rejected with hint 6 and term 2. The leader's terms at 2...6 are
    /// above 2 and the follower's are not, so the next probe is after index 1.
    private mutating func handleRejection(_ message: Message, of peer: Int) {
        var hint = message.rejectHint
        if message.logTerm > .zero {
            hint = log.conflictPoint(before: hint, term: message.logTerm).index
        }
        guard tracker.progress[peer].retreat(rejected: message.index, hint: hint) else { return }
        if tracker.progress[peer].state == .replicate { tracker.progress[peer].becomeProbe() }
        sendAppend(to: peer)
    }

    private mutating func handleHeartbeatResponse(_ message: Message, of peer: Int) {
        tracker.progress[peer].recentActive = true
        tracker.progress[peer].resume()
        // With a full window this sends an empty append, whose response shows whether the in-flight
        // appends were lost. It also ends the probing of a node that is up to date.
        if tracker.progress[peer].match < log.lastIndex || tracker.progress[peer].state == .probe {
            sendAppend(to: peer)
        }
        confirmReads(message)
    }

    private mutating func handleSnapshotStatus(failed: Bool, of peer: Int) {
        guard tracker.progress[peer].state == .snapshot else { return }
        if failed { tracker.progress[peer].forgetSnapshot() }
        tracker.progress[peer].becomeProbe()
        // Wait for the response to the snapshot, or for a heartbeat response before retrying.
        tracker.progress[peer].pause()
    }

    private mutating func handleUnreachable(_ peer: Int) {
        // The pipelined appends are probably lost.
        if tracker.progress[peer].state == .replicate { tracker.progress[peer].becomeProbe() }
    }

    private mutating func startTransfer(to peer: Int) {
        let transferee = tracker.progress[peer].id
        if tracker.progress[peer].isLearner || transferee == leadTransferee { return }
        leadTransferee = .none
        if transferee == id { return }
        // The transferee has one election timeout to take over.
        electionElapsed = 0
        leadTransferee = transferee
        if tracker.progress[peer].match == log.lastIndex {
            send(Message(kind: .timeoutNow, to: transferee))
        } else {
            sendAppend(to: peer)
        }
    }
}

// MARK: - Calls from the node's owner
extension RaftNode {
    /// Asks the leader to transfer leadership to a voter. A follower forwards the request.
    package mutating func transferLeadership(to transferee: NodeID) {
        handleLocal(Message(kind: .transferLeader, from: transferee))
    }

    /// Makes a follower forget its leader without changing its term: it grants pre-votes and votes,
    /// and campaigns at its election timeout. Ignored with lease-based reads.
    package mutating func forgetLeader() {
        handleLocal(Message(kind: .forgetLeader))
    }

    /// Reports that the last message to a node could not be delivered.
    package mutating func reportUnreachable(_ peer: NodeID) {
        handleLocal(Message(kind: .unreachable, from: peer))
    }

    /// Reports that the snapshot for a node will cover at least `index`. Replication continues from
    /// there, so the log may be compacted that far.
    package mutating func raiseSnapshot(for node: NodeID, to index: LogIndex) {
        guard role == .leader, let peer = tracker.position(of: node),
            tracker.progress[peer].state == .snapshot, tracker.progress[peer].next <= index
        else { return }
        tracker.progress[peer].becomeSnapshot(at: index)
    }

    /// Reports whether a snapshot reached a node.
    package mutating func reportSnapshot(_ peer: NodeID, failed: Bool) {
        handleLocal(Message(kind: .snapshotStatus, from: peer, reject: failed))
    }

    private mutating func handleLocal(_ message: Message) {
        let outcome = Result { () throws(ProposalDropped) in try handle(message) }
        if case .failure(let error) = outcome { fatalError("\(message.kind): \(error)") }
    }
}
