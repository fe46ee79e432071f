import EtcdProto
import Keyspace
import Member
import Raft
import SimulationKit

// Simulates `LeaseForwarder` and `LeaseEndpoints`: grants and revocations go through the log, and
// the member that receives a renewal or TimeToLive request forwards it to the leader.

/// A lease request that only the leader can serve.
struct SimulatedLeaseRequest {
    enum Kind {
        case renewal
        case timeToLive
    }

    enum Answer {
        case found
        case notFound
        case failed
    }

    fileprivate enum Outcome {
        case answer(Answer)
        /// No primary lessor was reached, so the request is retried.
        case unclear
    }

    let kind: Kind
    let id: Int64
    /// When the client sent the request, in microseconds.
    let sent: Int
    /// When the member that received the request times it out.
    let deadline: Int
    let reply: (Answer) -> Void
}

extension World {
    /// Proposes a client's command about a lease or a leased key. There is no reply if the member's
    /// process exits.
    func proposeForLease(
        _ request: InternalRaftRequest,
        on index: Int,
        _ reply: @escaping (Swift.Result<ApplyResponse, EtcdError>) -> Void
    ) {
        var request = request
        request.header.id = nextLeaseRequest()
        stage.planArrival(at: index, in: 100) { [unowned self] in
            guard let member = machines[index].member, !machines[index].isReopening else { return }
            admit(.ordinary, on: index) { [unowned self] refusal in
                if let refusal { return reply(.failure(refusal)) }
                let timeout = options.requestTimeoutTicks
                member.propose(request, timeoutTicks: timeout) { [unowned self] result in
                    // Reply after the turn, once the checkers have seen the applied entries.
                    stage.plan(in: 0) { reply(result) }
                }
                wake(index)
            }
        }
    }

    func sendLeaseRequest(
        _ kind: SimulatedLeaseRequest.Kind,
        _ id: Int64,
        on index: Int,
        _ reply: @escaping (SimulatedLeaseRequest.Answer) -> Void
    ) {
        let request = SimulatedLeaseRequest(
            kind: kind,
            id: id,
            sent: stage.now,
            deadline: stage.now + 7_000_000,
            reply: reply
        )
        stage.planArrival(at: index, in: 100) { [unowned self] in
            admit(kind == .renewal ? .leaseRenewal : .ordinary, on: index) { [unowned self] in
                if $0 == nil { attempt(request, index) } else { reply(.failed) }
            }
        }
    }

    private func attempt(_ request: SimulatedLeaseRequest, _ index: Int) {
        guard let member = machines[index].member, !machines[index].isReopening else { return }
        guard stage.now < request.deadline else { return request.reply(.failed) }
        guard member.hasLeader else { return finish(request, index, .unclear) }
        if options.bugs.contains(.renewsAsFollower), request.kind == .renewal, !member.isLeader,
            let lease = member.keyspace.lease(LeaseID(request.id))
        {
            noteRenewal(request, member, index, lease.grantedTTL)
            return request.reply(.found)
        }
        if member.leader == member.memberID {
            answer(request, member, index) { [unowned self] in finish(request, index, $0) }
        } else {
            askLeader(request, member, index)
        }
    }

    private func askLeader(_ request: SimulatedLeaseRequest, _ member: Member, _ index: Int) {
        guard let to = machines.firstIndex(where: { $0.id == member.leader }),
            let way = networkDelay(index, to)
        else { return finish(request, index, .unclear) }
        stage.planArrival(at: to, in: way) { [unowned self] in
            guard let leader = machines[to].member, !machines[to].isReopening else {
                return finish(request, index, .unclear)
            }
            answer(request, leader, to) { [unowned self] outcome in
                guard let back = networkDelay(to, index) else {
                    return finish(request, index, .unclear)
                }
                stage.planArrival(at: index, in: back) { [unowned self] in
                    finish(request, index, outcome)
                }
            }
        }
    }

    private func finish(
        _ request: SimulatedLeaseRequest,
        _ index: Int,
        _ outcome: SimulatedLeaseRequest.Outcome
    ) {
        switch outcome {
        case .answer(let answer): request.reply(answer)
        case .unclear:
            stage.planArrival(at: index, in: 50_000) { [unowned self] in attempt(request, index) }
        }
    }

    /// Serves the request if the member leads.
    private func answer(
        _ request: SimulatedLeaseRequest,
        _ member: Member,
        _ index: Int,
        _ reply: @escaping (SimulatedLeaseRequest.Outcome) -> Void
    ) {
        noticeLateness(index)
        switch request.kind {
        case .renewal:
            member.renewLease(LeaseID(request.id)) { [unowned self, unowned member] renewal in
                switch renewal {
                case .renewed(let ttl):
                    noteRenewal(request, member, index, ttl)
                    reply(.answer(.found))
                case .notFound:
                    noteMissing(request, member, index)
                    reply(.answer(.notFound))
                case .notPrimary: reply(.unclear)
                case .failed: reply(.answer(.failed))
                }
            }
        case .timeToLive:
            member.leaseInfo(LeaseID(request.id), keys: true) { [unowned self, unowned member] in
                switch $0 {
                case .success(let info?):
                    noteTimeToLive(request, member, index, info)
                    reply(.answer(.found))
                case .success(nil):
                    noteMissing(request, member, index)
                    reply(.answer(.notFound))
                case .failure(.leaderChanged): reply(.unclear)
                case .failure: reply(.answer(.failed))
                }
            }
        }
        wake(index)
    }

    // MARK: Reports to the checker, deferred until it has seen the applied entries

    private func noteRenewal(
        _ request: SimulatedLeaseRequest,
        _ member: Member,
        _ index: Int,
        _ ttl: Int64
    ) {
        let server = LeaseChecker.Server(machine: index, term: member.term)
        stage.note(.lease, index, UInt64(bitPattern: request.id)) { "renews lease \(request.id)" }
        stage.count(.leaseRenewed)
        stage.plan(in: 0) { [unowned self] in
            report(
                leases.renewed(
                    request.id,
                    ttl: ttl,
                    sent: request.sent,
                    by: server,
                    fastestClock: fastestClock
                )
            )
        }
    }

    private func noteMissing(_ request: SimulatedLeaseRequest, _ member: Member, _ index: Int) {
        let server = LeaseChecker.Server(machine: index, term: member.term)
        stage.note(.lease, index, UInt64(bitPattern: request.id), 1) {
            "does not find lease \(request.id)"
        }
        stage.plan(in: 0) { [unowned self] in
            report(leases.notFound(request.id, sent: request.sent, by: server))
        }
    }

    private func noteTimeToLive(
        _ request: SimulatedLeaseRequest,
        _ member: Member,
        _ index: Int,
        _ info: Member.LeaseInfo
    ) {
        let server = LeaseChecker.Server(machine: index, term: member.term)
        stage.note(.lease, index, UInt64(bitPattern: request.id), 2) {
            "reports that lease \(request.id) has \(info.remainingTTL)s left"
        }
        stage.plan(in: 0) { [unowned self] in
            report(
                leases.told(
                    request.id,
                    left: info.remainingTTL,
                    of: info.grantedTTL,
                    sent: request.sent,
                    by: server
                )
            )
        }
    }

    func noteCommitted(_ entry: Entry) {
        let step = reference.note(entry)
        let isClients = step.map { World.isLeaseRequest($0.request.header.id) } ?? false
        if let step, step.outcome.error == nil {
            if step.request.hasLeaseGrant { stage.count(.leaseGranted) }
            if step.request.hasLeaseCheckpoint { stage.count(.leaseCheckpoint) }
            if step.request.hasLeaseRevoke {
                let id = step.request.leaseRevoke.id
                stage.count(isClients ? .leaseRevoked : .leaseExpired)
                stage.note(.lease, -1, UInt64(bitPattern: id), isClients ? 3 : 4) {
                    "lease \(id) \(isClients ? "is revoked" : "has expired")"
                }
            }
        }
        report(
            leases.note(
                entry,
                step,
                isClients: isClients,
                at: stage.now,
                fastestClock: fastestClock
            )
        )
    }

    /// Records that a leader has applied the first entry of its term and is now the primary lessor.
    func noteLessor(_ member: Member, _ index: Int) {
        leases.promoted(LeaseChecker.Server(machine: index, term: member.term), at: stage.now)
        lastPromotion = stage.now
        if options.bugs.contains(.countsTimeBeforeElection) { machines[index].countsPast = true }
    }

    private var slowestClock: Int {
        machines.indices.map { stage.clock(of: $0) }.max() ?? 1_000
    }

    /// The time in milliseconds within which an unrenewed lease must expire after the faults stop,
    /// by the slowest clock. A new leader restarts the TTL and adds up to two election timeouts
    /// and rounding to ticks. A lost revocation is retried after three seconds and must then be
    /// committed.
    func leaseBound(ttl: Int64) -> Int {
        let ticks = 20 + 5
        let milliseconds = Int(ttl) * 1_000 + ticks * options.tick + 2 * 3_000
        return milliseconds * slowestClock / 1_000 + 5_000
    }
}
