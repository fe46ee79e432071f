extension RaftNode {
    /// Requests the index that must be applied before a linearizable read. The result is a
    /// `ReadState` with the same context. There is none if no leader is known or the leader
    /// changes, so the caller must retry.
    package mutating func readIndex(context: [UInt8]) {
        let entry = Entry(term: .zero, index: .zero, data: context)
        let message = Message(kind: .readIndex, entries: [entry])
        switch role {
        case .leader: handleRead(message)
        case .follower where leader != .none:
            var message = message
            message.to = leader
            send(message)
        case .follower, .candidate, .preCandidate: break
        }
    }

    mutating func handleRead(_ message: Message) {
        if log.matches(term: term, at: log.committed) {
            confirmLeadership(for: message)
        } else {
            // The leader's commit index is unreliable until an entry of its term is committed.
            pendingReads.append(message)
        }
    }

    private mutating func confirmLeadership(for message: Message) {
        // Upstream skips the quorum check whenever there is one voter, even if that voter has
        // committed nothing yet or this leader was removed. Either may miss acknowledged writes.
        if tracker.isSingleton, tracker.configuration.voters.contains(id) {
            answer(message, at: log.committed)
            return
        }
        switch configuration.readOnly {
        case .safe where formsQuorum(with: message.from):
            answer(message, at: log.committed)
        case .safe:
            let mark = readOnly.add(message, at: log.committed)
            _ = readOnly.confirm(mark, by: id)
            broadcastHeartbeat(context: mark)
        case .leaseBased:
            answer(message, at: log.committed)
        }
    }

    /// Whether the requester can confirm the leadership itself. It drops a response from an older
    /// term than its own, so if it uses this one, neither node had voted in a later term when the
    /// read began.
    private func formsQuorum(with requester: NodeID) -> Bool {
        guard configuration.countsReadRequester, requester != .none, requester != id else {
            return false
        }
        return tracker.configuration.voters.verdict { $0 == id || $0 == requester ? true : nil }
            == .won
    }

    /// Resumes the deferred reads once an entry of the current term is committed.
    mutating func releasePendingReads() {
        if pendingReads.isEmpty || !log.matches(term: term, at: log.committed) { return }
        let reads = pendingReads
        pendingReads = []
        for message in reads { confirmLeadership(for: message) }
    }

    /// Handles a heartbeat response that carries a read's mark.
    mutating func confirmReads(_ response: Message) {
        if configuration.readOnly != .safe || response.context.isEmpty { return }
        let confirmations = readOnly.confirm(response.context, by: response.from)
        let verdict = tracker.configuration.voters.verdict { id in
            confirmations.contains(id) ? true : nil
        }
        guard verdict == .won else { return }
        for request in readOnly.release(upTo: response.context) {
            answer(request.message, at: request.index)
        }
    }

    private mutating func answer(_ request: Message, at index: LogIndex) {
        if request.from == .none || request.from == id {
            readStates.append(ReadState(index: index, context: request.entries[0].data))
            return
        }
        send(
            Message(
                kind: .readIndexResponse,
                to: request.from,
                index: index,
                entries: request.entries
            )
        )
    }
}
