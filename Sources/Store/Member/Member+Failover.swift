import EtcdProto
import Keyspace
package import Raft

/// The leader's observed health, and the proposals that still wait for a former leader.
struct Failover {
    /// Proposals that were given to Raft before the current term, and are not applied yet.
    struct EarlierTermProposals {
        let ids: [UInt64]
        /// How long they may still wait once an entry of the current term is applied.
        let graceTicks: Int
        var deadline: Tick?
    }

    /// The term in which proposals are given to Raft.
    var term = Term.zero
    var stranded: EarlierTermProposals?
    /// Ticks with a known leader since another member's last append or heartbeat.
    var silentTicks = 0
    /// The transport has reported a problem with the leader since its last append or heartbeat.
    var isLinkBroken = false
    var lastEarlyCampaign: Tick?
    /// Other members' proposals that arrived during a change of leader, and since when.
    var forwarded: [Message] = []
    var forwardedBytes = 0
    var forwardedSince: Tick = 0
}

/// Answers proposals soon after the leader fails, without ever proposing one twice.
///
/// A forwarded proposal carries no term. It can be delayed, or forwarded again by a deposed leader,
/// and be applied in any later term, so its outcome stays unknown. Therefore a follower keeps
/// proposals in its queue while its leader seems to be down: those succeed under the next leader.
/// The ones that have left fail once this member has applied an entry of a newer term, because all
/// that survived in a log was applied before that entry.
extension Member {
    private var isLeaderSilent: Bool {
        failover.silentTicks > configuration.electionTicks / 2
    }

    /// Heartbeats to send while the leader is too busy to take a turn; empty on other members. They
    /// commit and confirm nothing, so Raft treats them like delayed copies of its own.
    package var extraHeartbeats: [Message] {
        guard isLeader else { return [] }
        return raft.status.progress.filter { $0.id != raft.id }.map {
            Message(kind: .heartbeat, to: $0.id, from: raft.id, term: term)
        }
    }

    func countLeaderSilence() {
        if hasLeader { failover.silentTicks += 1 }
    }

    func noteBrokenLink(to id: MemberID) {
        if id == leader { failover.isLinkBroken = true }
    }

    /// Call after Raft has processed a peer's message. A connection alone proves nothing: a leader
    /// that has restarted is a follower, and drops proposals.
    func noteContact(_ message: Message) {
        guard message.kind == .append || message.kind == .heartbeat else { return }
        let status = raftStatus
        guard message.from == status.leader, message.term == status.term else { return }
        noteTerm()
        failover.silentTicks = 0
        failover.isLinkBroken = false
        election = EarlyElection()
    }

    /// Offers the queued proposals to Raft, unless it would forward them to a leader that seems to
    /// be down. After a false alarm they wait for one heartbeat.
    func flushOrHoldProposals() {
        noteTerm()
        guard !proposals.isEmpty else { return }
        if failover.isLinkBroken || isLeaderSilent, hasLeader, !isLeader {
            counters.proposalHolds += 1
        } else {
            flushProposals()
        }
    }

    /// Raft drops proposals in this state.
    private var isBetweenLeaders: Bool { raft.isTransferringLeadership || !hasLeader }

    /// Keeps another member's proposal that Raft would drop, so that a transfer of leadership fails
    /// no request.
    func holdsProposal(_ message: Message) -> Bool {
        guard message.kind == .propose, isBetweenLeaders,
            failover.forwardedBytes < configuration.limits.pendingBytes / 4
        else { return false }
        if failover.forwarded.isEmpty { failover.forwardedSince = now }
        failover.forwarded.append(message.normalizedForRaft)
        failover.forwardedBytes += message.encodedSize
        return true
    }

    /// After an election timeout, Raft gets the proposals even if it drops them.
    func releaseForwardedProposals() {
        guard !failover.forwarded.isEmpty,
            !isBetweenLeaders || now - failover.forwardedSince > configuration.electionTicks
        else { return }
        let messages = failover.forwarded
        (failover.forwarded, failover.forwardedBytes) = ([], 0)
        for message in messages { step(message) }
    }

    /// Must run before a proposal is offered in a new term, and before the silence is reset.
    private func noteTerm() {
        guard term > failover.term else { return }
        let isLeaderGone = isLeaderSilent || election.term == failover.term
        failover.term = term
        let queued = Set(proposals.ids)
        // A leader that was heard recently has probably transferred its leadership. It forwards
        // late proposals to its successor, and those succeed after the new term's first entry.
        let graceTicks = isLeaderGone ? 0 : configuration.electionTicks
        let ids = waiters.ids.filter { !queued.contains($0) }
        failover.stranded = Failover.EarlierTermProposals(ids: ids, graceTicks: graceTicks)
    }

    /// Fails the proposals of earlier terms that the current leader has not committed.
    func failStrandedProposals() {
        guard let stranded = failover.stranded,
            let appliedTerm = logTerm(at: appliedIndex), appliedTerm >= failover.term
        else { return }
        let deadline = stranded.deadline ?? (now + stranded.graceTicks)
        guard now >= deadline else {
            failover.stranded?.deadline = deadline
            return
        }
        failover.stranded = nil
        output.settledTerm = failover.term
        for id in stranded.ids {
            guard let waiter = waiters.remove(id) else { continue }
            counters.strandedProposals += 1
            fail(waiter, with: .timeoutDueToLeaderFail)
        }
    }
}
