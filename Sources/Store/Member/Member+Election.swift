package import EtcdProto
import Logging
import Raft

/// The evidence that the leader is gone, and the election that it has started.
struct EarlyElection {
    /// The leader's streams have closed since its last append or heartbeat.
    var hasLeaderHungUp = false
    /// The term of the leader that this member has given up on.
    var term: Term?
    /// Until this tick, rival candidates are ranked.
    var rankedUntil: Tick = 0
    /// When this member campaigns again, if it and a lesser rival have split the vote.
    var retryDue: Tick?
}

/// Replaces a failed leader without the random part of Raft's election timeout.
///
/// A follower starts a pre-vote as soon as its leader's process is gone, or after one election
/// timeout of silence. That changes no term, and followers that still hear the leader ignore it, so
/// it takes a majority with the same evidence to depose a leader.
///
/// Followers get that evidence at the same moment, and would split the vote. So rivals are ranked,
/// by log and then by ID, and only the best continues. All of this only starts campaigns and drops
/// messages, which Raft allows at any time. If it fails, Raft's own timer still runs.
extension Member {
    /// Call when a peer's address refuses a connection.
    ///
    /// - Parameter hasOpenStreams: The peer still reads a stream from this member. It is then
    ///   alive, behind a proxy that is down.
    package func peerRefused(_ id: MemberID, hasOpenStreams: Bool) {
        guard id == leader, election.hasLeaderHungUp, connections[id] == nil, !hasOpenStreams
        else { return }
        campaignEarly(because: "it has closed its connections and refuses new ones")
    }

    func noteDisconnection(of id: MemberID) {
        if id == leader { election.hasLeaderHungUp = true }
    }

    /// A new or restored cluster has had no leader that could still be heard from, so its voter
    /// with the lowest ID campaigns once all the others are connected.
    func campaignIfNeverLed() {
        let own = configuration.memberID
        let others = membership.voters.map(\.id).filter { $0 != own }
        guard configuration.hastensFirstElection, configuration.preVote, term.rawValue == 1,
            !hasLeader, others.allSatisfy({ own < $0 && connections[$0] != nil })
        else { return }
        raft.campaign()
    }

    /// Call at each tick, before Raft's.
    func campaignIfDue() {
        if now == election.retryDue, raftStatus.role == .candidate { raft.campaign() }
        guard hasLeader, failover.silentTicks == configuration.electionTicks else { return }
        campaignEarly(because: "it was silent for an election timeout")
    }

    private func campaignEarly(because reason: String) {
        guard configuration.preVote, raftStatus.role == .follower else { return }
        let former = leader
        raft.campaign()
        guard raftStatus.role == .preCandidate else { return }
        election = EarlyElection(term: term, rankedUntil: now + configuration.electionTicks)
        failover.lastEarlyCampaign = now
        counters.earlyCampaigns += 1
        logger.info("replacing leader", metadata: ["leader": "\(former)", "why": "\(reason)"])
    }

    /// Ranks a rival's request for a vote or pre-vote against this member's own. Returns whether to
    /// drop it.
    func outranksRival(_ request: Message) -> Bool {
        guard now < election.rankedUntil, let former = election.term, request.term == former + 1
        else { return false }
        let last = raft.lastLogIndex
        let isBetter =
            (logTerm(at: last) ?? .zero, last, raft.id)
            > (request.logTerm, request.index, request.from)
        switch (request.kind, raftStatus.role) {
        case (.preVote, .preCandidate) where isBetter:
            // The rival may have ignored the first request, while it still trusted the leader.
            raft.campaign()
            return true
        case (.preVote, .preCandidate):
            raft.withdrawPreVote()
        case (.vote, .candidate) where isBetter:
            // With five members, two can pass the pre-vote before they hear of each other.
            election.retryDue = now + 2
        default: break
        }
        return false
    }

    /// The time that a new leader adds to every lease. An etcd or an older release that was only
    /// cut off renews leases for up to two election timeouts, and an early election has waited for
    /// none of them. That also holds if its winner transfers the leadership at once.
    var leaseExtensionTicks: Int {
        let timeout = configuration.electionTicks
        let isRecent = failover.lastEarlyCampaign.map { now - $0 < 2 * timeout } ?? false
        return election.term != nil || isRecent ? 2 * timeout : timeout
    }
}
