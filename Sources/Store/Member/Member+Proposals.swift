package import EtcdProto
package import Keyspace
import Logging
import Raft

extension Member {
    private static let smallProposalBytes = 64 << 10

    /// Replicates a command and calls `reply` once, with the local apply result or an etcd error.
    /// After a timeout the command may still be applied.
    ///
    /// - Parameter request: One operation. A header without an ID is assigned one.
    /// - Parameter timeoutTicks: Nil means etcd's request timeout.
    /// - Parameter asLeader: Whether to withdraw the proposal if this member loses leadership.
    /// - Parameter author: For the write log; evaluated only if that is enabled.
    package func propose(
        _ request: consuming InternalRaftRequest,
        timeoutTicks: Int? = nil,
        asLeader: Bool = false,
        author: @autoclosure () -> WriteAuthor? = nil,
        reply: @escaping (Result<ApplyResponse, EtcdError>) -> Void
    ) {
        var request = request
        if request.header.id == 0 { request.header.id = nextRequestID() }
        // Choose the lease ID before proposing, so that all members agree. It is never negative.
        if request.hasLeaseGrant, request.leaseGrant.id == 0 {
            request.leaseGrant.id = Int64(nextRequestID() & UInt64(Int64.max))
        }
        // It fails only for its size or its depth, since there are no required fields.
        guard let encoded = try? LogRequest(request) else {
            return reply(.failure(.requestTooLarge))
        }
        propose(
            encoded,
            timeoutTicks: timeoutTicks,
            asLeader: asLeader,
            author: author(),
            reply: reply
        )
    }

    package func nextRequestID() -> UInt64 { requestIDs.next() }

    /// The same for a request that is encoded already, with an ID from `nextRequestID`.
    package func propose(
        _ request: LogRequest,
        timeoutTicks: Int? = nil,
        asLeader: Bool = false,
        author: @autoclosure () -> WriteAuthor? = nil,
        reply: @escaping (Result<ApplyResponse, EtcdError>) -> Void
    ) {
        if hasTooManyUnapplied(isRevocation: request.other?.hasLeaseRevoke == true) {
            return reply(.failure(.tooManyRequests))
        }
        guard quota.allows(request, size: spaceTaken) else {
            return raiseSpaceAlarm { reply(.failure(.noSpace)) }
        }
        if let error = lackOfMemory(for: request) { return reply(.failure(error)) }
        let data = request.data
        guard data.count <= configuration.maxRequestBytes else {
            return reply(.failure(.requestTooLarge))
        }
        // Deletions, revocations and compactions are how an overloaded cluster recovers.
        if waiters.byteCount > configuration.limits.waitingBytes,
            Quota.cost(of: request) > 0 || data.count > Self.smallProposalBytes
        {
            return reply(.failure(.tooManyRequests))
        }
        var waiter = Waiters.Waiter(data: data, request: request, since: now) { result in
            reply(result.map(\.response))
        }
        waiter.isLeaders = asLeader
        if writeLog.isEnabled, let author = author() {
            writeLog.proposed(request.id, by: author)
        }
        propose(.command(data), id: request.id, waiter, timeoutTicks)
    }

    func propose(
        _ proposal: ProposalQueue.Proposal,
        id: UInt64,
        _ waiter: Waiters.Waiter,
        _ timeoutTicks: Int?
    ) {
        let timeout = max(1, timeoutTicks ?? configuration.requestTimeoutTicks)
        waiters.add(waiter, id: id, until: now + timeout)
        proposals.add(proposal, id: id)
        hasNewWork = true
    }

    private func hasTooManyUnapplied(isRevocation: Bool) -> Bool {
        let unapplied = raftStatus.commit.rawValue - appliedIndex.rawValue
        let factor: UInt64 = isRevocation && configuration.limits.prioritizesRevocations ? 2 : 1
        return unapplied > factor * configuration.limits.unappliedEntries
    }

    /// Queues another member's proposal if earlier ones wait for room in this leader's log.
    func queuesProposal(_ message: Raft.Message) -> Bool {
        guard message.kind == .propose, proposals.isStuck, isLeader else { return false }
        queue(forwarded: message)
        return true
    }

    /// A proposal that does not fit is dropped, and times out: Raft has no message to refuse it.
    func queue(forwarded message: Raft.Message) {
        let factor = message.encodedSize > Self.smallProposalBytes ? 1 : 2
        guard proposals.byteCount <= factor * configuration.limits.waitingBytes else { return }
        proposals.add(.forwarded(message, until: now + configuration.requestTimeoutTicks), id: 0)
    }

    /// Offers the queued proposals to Raft, unless there is no leader and Raft would drop them.
    func flushProposals() {
        guard !proposals.isEmpty, raftStatus.leader != .none else { return }
        var queue = proposals
        proposals = ProposalQueue()
        queue.drain(
            isWanted: { waiters.contains($0) },
            commands: { datas in isTaken { () throws(ProposalDropped) in try raft.propose(datas) }
            },
            change: { change in isTaken { () throws(ProposalDropped) in try raft.propose(change) }
            },
            forwarded: { message in isTaken(forwarded: message) }
        )
        proposals = queue
    }

    /// False only if Raft may accept the message later.
    private func isTaken(forwarded message: Raft.Message) -> Bool {
        guard case .proposalDropped? = stepOrLog(message) else { return true }
        return false
    }

    /// Whether Raft accepted the proposal. A dropped one (leadership transfer, too many uncommitted
    /// bytes) entered no log, so it can be offered again.
    private func isTaken(_ offer: () throws(ProposalDropped) -> Void) -> Bool {
        do {
            try offer()
            return true
        } catch {
            logger.debug("proposal dropped by Raft; will retry", metadata: ["why": "\(error)"])
            return false
        }
    }

    /// Fails the pending proposals that were made with `asLeader`.
    func withdrawLeaderProposals() {
        for waiter in waiters.takeLeaderOnly() { fail(waiter, with: .leaderChanged) }
    }

    func expireRequests() {
        for waiter in waiters.takeExpired(at: now) {
            fail(waiter, with: timeoutError(since: waiter.since))
        }
        if !proposals.isEmpty { proposals.removeExpired(at: now) { waiters.contains($0) } }
        for reader in reads.takeExpired(at: now) { fail(reader, with: .timeout) }
    }

    /// etcd's error for a proposal that timed out, naming the cause if it is known.
    private func timeoutError(since start: Tick) -> EtcdError {
        let formerLeaderLost = leaderSince - 2 * configuration.electionTicks
        if start > formerLeaderLost && start < leaderSince { return .timeoutDueToLeaderFail }
        switch knownLeader {
        case .none: return .timeout
        case raft.id:
            return isConnectedToQuorum(since: start) ? .timeout : .timeoutDueToConnectionLost
        default:
            let since = connections[knownLeader.member]
            return since.map { $0 <= start } ?? false ? .timeout : .timeoutDueToConnectionLost
        }
    }

    /// Whether a quorum of voters, including this member, has stayed connected since `start`.
    func isConnectedToQuorum(since start: Tick) -> Bool {
        let voters = membership.voters
        return connectedCount(voters, since: start) >= voters.count / 2 + 1
    }

    func connectedCount(_ members: [MemberInfo], since start: Tick) -> Int {
        members.count { member in
            member.id == configuration.memberID
                || connections[member.id].map { $0 <= start } ?? false
        }
    }
}

extension Waiters.Applied {
    fileprivate var response: ApplyResponse {
        switch self {
        case .response(let response): response
        case .members: .none
        }
    }
}
