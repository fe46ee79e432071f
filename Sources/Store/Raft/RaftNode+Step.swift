extension RaftNode {
    /// Processes a message from another node or from this node's storage threads.
    ///
    /// A message that violates the protocol is rejected without changing any state. One that shows
    /// that this node has lost acknowledged entries stops the process.
    package mutating func step(_ message: Message) throws(StepError) {
        let isFromStorage =
            message.from == .localAppendThread || message.from == .localApplyThread
        if message.kind.isLocal, !isFromStorage { throw .localMessage }
        if message.kind.isResponse, !isFromStorage, tracker.position(of: message.from) == nil {
            throw .peerNotFound
        }
        if let fault = message.fault { throw .malformed(fault) }
        if let fault = fault(in: message) { throw .malformed(fault) }
        do {
            try handle(message)
        } catch {
            throw .proposalDropped(error)
        }
    }

    /// Describes how the message contradicts this node's state, if it does.
    private func fault(in message: Message) -> String? {
        let isFromSelfOrNone = message.from == id || message.from == .none
        if message.kind.isRequest, isFromSelfOrNone {
            return "request has no sender or is from this node"
        }
        switch message.kind {
        case .appendResponse
        where role == .leader && message.term == term && !message.reject
            && message.index > log.lastIndex:
            return "response acknowledges an entry that was never sent"
        case .snapshot:
            guard let state = message.snapshot?.confState else { return nil }
            let empty = ProgressTracker(maxInflightMessages: 1)
            let restored = Result { () throws(ConfChangeError) in
                try ConfChanger.restoring(state, into: empty, lastIndex: .zero)
            }
            if case .failure(let error) = restored { return error.description }
            return nil
        default:
            return nil
        }
    }

    /// Compares the message's term with the node's, then dispatches by kind and role.
    mutating func handle(_ message: Message) throws(ProposalDropped) {
        if message.term > term {
            guard followNewTerm(of: message) else { return }
        } else if message.term < term, message.term != .zero {
            answerOldTerm(of: message)
            return
        }
        switch message.kind {
        case .storageAppendResponse:
            if message.index > .zero {
                log.stabilize(term: message.logTerm, index: message.index)
            }
            if let snapshot = message.snapshot { installed(snapshot) }
        case .storageApplyResponse:
            guard let last = message.entries.last else { return }
            applied(to: last.index, size: message.entries.encodedSize)
            uncommittedSize = max(0, uncommittedSize - message.entries.payloadSize)
        case .vote, .preVote:
            answerVote(message)
        default:
            switch role {
            case .leader: try handleAsLeader(message)
            case .candidate, .preCandidate: try handleAsCandidate(message)
            case .follower: try handleAsFollower(message)
            }
        }
    }

    /// Handles a message with a higher term, usually by stepping down. Returns false to ignore it.
    private mutating func followNewTerm(of message: Message) -> Bool {
        switch message.kind {
        case .vote, .preVote:
            let isForced = message.context == Self.transferContext
            let hasLease =
                configuration.checkQuorum && leader != .none
                && electionElapsed < configuration.electionTicks
            // The leader was heard from recently, so keep both the term and the vote.
            if hasLease, !isForced { return false }
            // A pre-vote never changes the term.
            if message.kind == .vote { becomeFollower(term: message.term, leader: .none) }
        case .preVoteResponse where !message.reject:
            // A granted pre-vote carries the term that this node would campaign in.
            break
        case .append, .heartbeat, .snapshot:
            becomeFollower(term: message.term, leader: message.from)
        default:
            becomeFollower(term: message.term, leader: .none)
        }
        return true
    }

    private mutating func answerOldTerm(of message: Message) {
        switch message.kind {
        case .heartbeat, .append:
            // With either option, a node whose term ran ahead during a partition cannot depose the
            // leader by requesting votes. Reply with the higher term instead: the leader steps
            // down, and the next election includes this node.
            if configuration.checkQuorum || configuration.preVote {
                send(Message(kind: .appendResponse, to: message.from))
            }
        case .preVote:
            // Not replying could deadlock a group in which only some nodes use pre-votes.
            send(Message(kind: .preVoteResponse, to: message.from, term: term, reject: true))
        case .storageAppendResponse:
            // The entries may have been overwritten since, even by equal ones; see
            // `storageAppendResponse`. A snapshot is committed and cannot change.
            if let snapshot = message.snapshot { installed(snapshot) }
        default:
            break
        }
    }

    private mutating func installed(_ snapshot: Snapshot) {
        log.stabilizeSnapshot(snapshot.index)
        applied(to: snapshot.index, size: 0)
    }

    /// Records that the state machine has applied up to `index`.
    mutating func applied(to index: LogIndex, size: Int) {
        let index = max(index, log.applied)
        log.applied(to: index, size: size)
        guard tracker.configuration.autoLeave, role == .leader, index >= pendingConfIndex else {
            return
        }
        // An empty change leaves the joint configuration. If a leadership transfer drops it, the
        // next leader proposes it, or this one does after applying the next entry.
        let entry = Entry(term: .zero, index: .zero, kind: .confChangeV2)
        _ = try? append(proposals: [entry])
    }
}

// MARK: - Message validation
extension Message.Kind {
    /// Whether this kind is never sent between nodes.
    fileprivate var isLocal: Bool {
        switch self {
        case .hup, .beat, .unreachable, .snapshotStatus, .checkQuorum, .storageAppend,
            .storageAppendResponse, .storageApply, .storageApplyResponse:
            true
        default: false
        }
    }

    /// Whether this kind is a request from a leader or candidate to another node.
    fileprivate var isRequest: Bool {
        switch self {
        case .append, .heartbeat, .snapshot, .vote, .preVote, .timeoutNow: true
        default: false
        }
    }

    fileprivate var isResponse: Bool {
        switch self {
        case .appendResponse, .voteResponse, .heartbeatResponse, .unreachable,
            .readIndexResponse, .preVoteResponse, .storageAppendResponse, .storageApplyResponse:
            true
        default: false
        }
    }
}

extension Message {
    /// Describes why the message is malformed, whatever the receiver's state.
    fileprivate var fault: String? {
        // Leave headroom, so that later additions cannot overflow.
        let limit = UInt64(1) << 62
        let numbers = term.rawValue | logTerm.rawValue | index.rawValue | commit.rawValue
        guard (numbers | rejectHint.rawValue) < limit else { return "term or index out of range" }
        switch kind {
        case .append: return appendFault
        case .propose: return proposalFault
        case .readIndex, .readIndexResponse:
            return entries.count == 1 ? nil : "ReadIndex message must have exactly one context"
        case .vote, .preVote, .voteResponse, .preVoteResponse, .heartbeat, .snapshot,
            .appendResponse, .heartbeatResponse, .timeoutNow:
            if term == .zero { return "no term" }
            guard let snapshot else { return nil }
            return (snapshot.index.rawValue | snapshot.term.rawValue) < limit
                ? nil : "term or index out of range"
        default: return nil
        }
    }

    private var appendFault: String? {
        if term == .zero { return "no term" }
        var previousTerm = logTerm
        var next = index + 1
        for entry in entries {
            guard entry.index == next else { return "entries are not consecutive" }
            guard entry.term >= previousTerm, entry.term <= term else {
                return "the entries' terms are out of order"
            }
            previousTerm = entry.term
            next = next + 1
        }
        return nil
    }

    private var proposalFault: String? {
        if entries.isEmpty { return "an empty proposal" }
        for entry in entries where entry.kind != .normal && entry.confChange == nil {
            return "malformed configuration change"
        }
        return nil
    }
}

extension Entry {
    /// The configuration change in the entry; nil when it is another kind or cannot be read.
    package var confChange: ConfChangeV2? {
        switch kind {
        case .normal: nil
        case .confChange: (try? ConfChange(decoding: data))?.v2
        case .confChangeV2: try? ConfChangeV2(decoding: data)
        }
    }
}
