// MARK: - Roles
extension RaftNode {
    /// The context of a vote request that overrides the leader lease, because the leader itself
    /// asked for the election.
    static let transferContext = Array("CampaignTransfer".utf8)

    mutating func becomeFollower(term: Term, leader: NodeID) {
        restart(term: term)
        self.leader = leader
        role = .follower
    }

    private mutating func becomeCandidate() {
        invariant(role != .leader, "invalid transition from leader to candidate")
        restart(term: term + 1)
        vote = id
        role = .candidate
    }

    /// Neither the term nor the vote changes.
    private mutating func becomePreCandidate() {
        invariant(role != .leader, "invalid transition from leader to candidate")
        tracker.forgetVotes()
        leader = .none
        role = .preCandidate
    }

    private mutating func becomeLeader() {
        invariant(role == .candidate, "invalid transition from \(role) to leader")
        restart(term: term)
        leader = id
        role = .leader
        guard let own = tracker.position(of: id) else {
            fatalError("leader \(id) is not in the configuration")
        }
        tracker.progress[own].becomeReplicate()
        tracker.progress[own].recentActive = true
        // The unapplied entries may include a conf change, so block new ones until they are
        // applied. Searching for it could mean reading much of the log.
        pendingConfIndex = log.lastIndex
        // Entries of former terms are committed only together with one of this term.
        let isAppended = append([Entry(term: .zero, index: .zero)])
        invariant(isAppended, "the new leader's empty entry was dropped")
    }

    /// Resets the state that does not survive a change of role or term.
    private mutating func restart(term: Term) {
        invariant(term >= self.term, "term cannot decrease from \(self.term) to \(term)")
        if term != self.term {
            self.term = term
            vote = .none
        }
        leader = .none
        electionElapsed = 0
        heartbeatElapsed = 0
        randomizedElectionTimeout = timer.timeout(base: configuration.electionTicks)
        leadTransferee = .none
        tracker.forgetVotes()
        tracker.restart(lastIndex: log.lastIndex, own: id)
        pendingConfIndex = .zero
        uncommittedSize = 0
        readOnly.removeAll()
        pendingReads = []
    }
}

// MARK: - Campaigns
extension RaftNode {
    private enum Campaign {
        case preElection
        case election
        /// A leadership transfer. It skips the pre-vote, since the node is not partitioned.
        case transfer
    }

    /// Whether this node is a voter with no snapshot waiting to be installed.
    var isPromotable: Bool {
        guard let own = tracker.position(of: id) else { return false }
        return !tracker.progress[own].isLearner && log.unstable.snapshot == nil
    }

    /// Starts an election, as if the election timeout had passed.
    package mutating func campaign() {
        startCampaign(configuration.preVote ? .preElection : .election)
    }

    /// Gives up a pre-vote campaign. The election timer keeps running.
    package mutating func withdrawPreVote() {
        guard role == .preCandidate else { return }
        tracker.forgetVotes()
        role = .follower
    }

    /// Starts an election at the leader's request.
    mutating func campaignForTransfer() {
        startCampaign(.transfer)
    }

    private mutating func startCampaign(_ campaign: Campaign) {
        // A committed but unapplied conf change may have changed the set of voters.
        if role == .leader || !isPromotable || log.hasUnappliedConfChange { return }
        run(campaign)
    }

    private mutating func run(_ campaign: Campaign) {
        let request: Message.Kind
        let response: Message.Kind
        let campaignTerm: Term
        if campaign == .preElection {
            becomePreCandidate()
            (request, response) = (.preVote, .preVoteResponse)
            campaignTerm = term + 1
        } else {
            becomeCandidate()
            (request, response) = (.vote, .voteResponse)
            campaignTerm = term
        }
        for voter in tracker.configuration.voters.ids {
            if voter == id {
                // Like any other vote, the node's own counts only once it is on disk.
                send(Message(kind: response, to: id, term: campaignTerm))
                continue
            }
            send(
                Message(
                    kind: request,
                    to: voter,
                    term: campaignTerm,
                    logTerm: log.lastTerm,
                    index: log.lastIndex,
                    context: campaign == .transfer ? Self.transferContext : []
                )
            )
        }
    }

    mutating func handleAsCandidate(_ message: Message) throws(ProposalDropped) {
        switch message.kind {
        case .propose:
            throw .noLeader
        case .append:
            becomeFollower(term: message.term, leader: message.from)
            handleAppend(message)
        case .heartbeat:
            becomeFollower(term: message.term, leader: message.from)
            handleHeartbeat(message)
        case .snapshot:
            becomeFollower(term: message.term, leader: message.from)
            handleSnapshot(message)
        case .preVoteResponse where role == .preCandidate,
            .voteResponse where role == .candidate:
            count(message)
        default:
            // Ignore everything else, including votes from the other kind of campaign.
            break
        }
    }

    private mutating func count(_ response: Message) {
        switch tracker.record(vote: !response.reject, of: response.from) {
        case .won where role == .preCandidate:
            run(.election)
        case .won:
            becomeLeader()
            broadcastAppend()
        case .lost:
            // A pre-vote response may carry the future term, so keep the current one.
            becomeFollower(term: term, leader: .none)
        case .pending:
            break
        }
    }
}

// MARK: - Votes
extension RaftNode {
    /// Responds to a vote or pre-vote request. Learners vote too: the candidate may know of a
    /// promotion that has not reached this node.
    mutating func answerVote(_ message: Message) {
        let isFree =
            vote == message.from
            || (vote == .none && leader == .none)
            || (message.kind == .preVote && message.term > term)
        let isGranted =
            isFree && log.isUpToDate(term: message.logTerm, index: message.index)
        send(
            Message(
                kind: message.kind == .vote ? .voteResponse : .preVoteResponse,
                to: message.from,
                // A granted pre-vote carries the requested term, or the candidate would drop it.
                term: isGranted ? message.term : term,
                reject: !isGranted
            )
        )
        if isGranted, message.kind == .vote {
            electionElapsed = 0
            vote = message.from
        }
    }
}
