/// The reason that a proposal did not enter the log. It is safe to retry, on any node.
package enum ProposalDropped: Error, Hashable, Sendable {
    case noLeader
    case forwardingDisabled
    /// The leader has been removed from the group.
    case notMember
    case transferringLeadership
    /// The unapplied entries would exceed `maxUncommittedSize`.
    case uncommittedSizeExceeded
}

package enum StepError: Error, Hashable, Sendable {
    /// A local message kind arrived from another node.
    case localMessage
    /// A response came from a node that is not in the group.
    case peerNotFound
    /// No correct node sends this message. Carries the reason.
    case malformed(String)
    case proposalDropped(ProposalDropped)
}

/// One Raft node, with the behavior of etcd-io/raft 3.6. It takes messages and ticks and returns
/// work in a `Ready`; it does no I/O and reads no clock.
///
/// The owner's loop passes in all input (`tick`, `step`, `propose`, `readIndex`), then takes
/// `ready()` and performs its work in order. In synchronous mode it then calls `advance`.
///
/// Start reading at `RaftNode+Step` and `Ready`.
package struct RaftNode {
    package let id: NodeID
    var configuration: Configuration

    var term = Term.zero
    var vote = NodeID.none
    var leader = NodeID.none
    var role = Role.follower
    var log: RaftLog
    var tracker: ProgressTracker

    /// Messages that may be sent at once.
    var messages: [Message] = []
    /// Votes and acknowledgements, including those to this node itself. They may be sent only once
    /// the currently unstable state is on disk.
    var messagesAfterAppend: [Message] = []
    var readStates: [ReadState] = []

    // Used only by a leader.
    var readOnly = ReadOnly()
    /// Reads that arrived before this leader committed an entry of its term.
    var pendingReads: [Message] = []
    var leadTransferee = NodeID.none
    /// The peers that wait for evicted entries; see `takeEntryRequests`.
    var peersAwaitingEntries: [NodeID] = []
    /// A conf change may be pending up to this index, so none is accepted until it is applied.
    var pendingConfIndex = LogIndex.zero
    /// The payload bytes of unapplied entries. May be an underestimate after an election.
    var uncommittedSize = 0

    /// Ticks since the leader was heard from, or as a leader since the last quorum check.
    var electionElapsed = 0
    var heartbeatElapsed = 0
    var randomizedElectionTimeout = 0
    var timer: ElectionTimer

    /// The state reported by the last `Ready`.
    var accepted: LastReady

    /// Starts or restarts a node from `configuration.log`.
    package init(_ configuration: Configuration) throws(ConfigurationError) {
        try configuration.check()
        id = configuration.id
        self.configuration = configuration
        log = RaftLog(
            storage: configuration.log,
            maxApplyingSize: configuration.maxCommittedSizePerReady
        )
        tracker = ProgressTracker(
            maxInflightMessages: configuration.maxInflightMessages,
            maxInflightBytes: configuration.maxInflightBytes
        )
        timer = ElectionTimer(seed: configuration.seed)
        accepted = LastReady()
        do {
            (tracker.configuration, tracker.progress) = try ConfChanger.restoring(
                configuration.log.snapshot.confState,
                into: tracker,
                lastIndex: log.lastIndex
            )
        } catch {
            throw .confState(error)
        }
        let hardState = configuration.log.hardState
        if hardState != HardState() {
            log.restoreCommit(hardState.commit)
            term = hardState.term
            vote = hardState.vote
        }
        if configuration.applied > .zero { log.applied(to: configuration.applied, size: 0) }
        becomeFollower(term: term, leader: .none)
        accepted.softState = softState
        accepted.hardState = self.hardState
    }

    var softState: SoftState { SoftState(leader: leader, role: role) }

    var hardState: HardState { HardState(term: term, vote: vote, commit: log.committed) }
}

// MARK: - Time
extension RaftNode {
    package mutating func tick() {
        role == .leader ? tickAsLeader() : tickTowardsElection()
    }

    private mutating func tickTowardsElection() {
        electionElapsed += 1
        if isPromotable, electionElapsed >= randomizedElectionTimeout {
            electionElapsed = 0
            campaign()
        }
    }

    /// Advances the election timer to one tick before the base timeout, leaving only its random
    /// part. Does nothing if a leader is known.
    package mutating func hastenElection() {
        guard role == .follower, leader == .none else { return }
        electionElapsed = max(electionElapsed, configuration.electionTicks - 1)
    }

    private mutating func tickAsLeader() {
        heartbeatElapsed += 1
        electionElapsed += 1
        if electionElapsed >= configuration.electionTicks {
            electionElapsed = 0
            if configuration.checkQuorum { checkQuorum() }
            // Abort a leadership transfer that has timed out.
            if role == .leader { leadTransferee = .none }
        }
        if role == .leader, heartbeatElapsed >= configuration.heartbeatTicks {
            heartbeatElapsed = 0
            broadcastHeartbeat()
        }
    }

    /// Overrides the election timeout, for tests. It is redrawn at each change of role or term.
    package mutating func setRandomizedElectionTimeout(_ ticks: Int) {
        randomizedElectionTimeout = ticks
    }
}

// MARK: - Sending
extension RaftNode {
    /// Queues a message for the next `Ready`. Fills in the term, except that votes carry their own.
    mutating func send(_ message: consuming Message) {
        if message.from == .none { message.from = id }
        switch message.kind {
        case .vote, .voteResponse, .preVote, .preVoteResponse:
            invariant(message.term != .zero, "term must be set on a vote message")
        case .propose, .readIndex:
            // These are forwarded to the leader and treated as local, so they carry no term.
            invariant(message.term == .zero, "term must not be set on a forwarded request")
        default:
            invariant(message.term == .zero, "term must not be set when sending \(message.kind)")
            message.term = term
        }
        switch message.kind {
        case .appendResponse, .voteResponse, .preVoteResponse:
            // The acknowledged state must be on disk first. Rejections need not wait, but are rare.
            messagesAfterAppend.append(message)
        default:
            invariant(message.to != id, "\(message.kind) must not be self-addressed")
            messages.append(message)
        }
    }
}
