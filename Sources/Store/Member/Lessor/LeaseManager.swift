import EtcdProto
import Keyspace
import Logging
import Raft

/// Renews, expires and checkpoints leases on the leader. `Lessor` tracks the deadlines; this type
/// decides when the member may act on them, and holds the requests that have to wait.
///
/// A renewal extends its lease on arrival, so that the lease does not expire while it waits. It is
/// acknowledged after a quorum round that began later. Any successor is then elected after the
/// renewal arrived, and restarts the TTL. Expiry needs no round: a revocation goes through the log,
/// where a replaced leader commits nothing.
///
/// Replies may re-enter the member, so this is a class: a mutating method of a struct would hold
/// exclusive access to the member's property while they run.
final class LeaseManager {
    private static let maxPendingRevocations = 1_000
    /// A batch of revocations that is applied before the next tick is followed by another. So a
    /// backlog drains as fast as the disks allow, but a write never waits for a larger batch.
    private static let maxBatchesPerTick = 10

    private unowned let member: Member
    private var lessor: Lessor
    private var promotedTerm: Term?
    /// Renewals of expired leases, which are answered once the revocation is applied.
    private var expiredRenewals: [LeaseID: [(Member.Renewal) -> Void]] = [:]
    private var pendingRevocations = 0
    private var batchesSinceTick = 0
    private var appliedWaiters = AppliedWaiters()

    /// `member` must be the only owner of the manager.
    init(member: Member) {
        self.member = member
        lessor = Lessor(member.configuration.lessorRules)
    }

    /// Whether the member leads and the lessor was promoted in the current term.
    private var isPrimary: Bool {
        lessor.isPrimary && member.isLeader && promotedTerm == member.term
    }

    // MARK: Client requests

    func renew(_ id: LeaseID, reply: @escaping (Member.Renewal) -> Void) {
        guard member.isLeader else { return reply(.notPrimary) }
        if !lessor.isExpired(id) { lessor.renew(id) }
        member.askQuorum { [weak self] error in
            guard let self, error == nil, member.isLeader else { return reply(.notPrimary) }
            if outlivesCommittedEntries(id) { return finishRenewal(id, reply) }
            awaitApplied { [weak self] error in
                if let error { return reply(.failed(error)) }
                self?.finishRenewal(id, reply)
            }
        }
    }

    /// Whether a lease exists and no committed entry will revoke it. Its renewal then need not wait
    /// for those entries, of which a large one takes seconds to apply.
    private func outlivesCommittedEntries(_ id: LeaseID) -> Bool {
        guard isPrimary, member.keyspace.lease(id) != nil else { return false }
        let (first, end) = (member.appliedIndex + 1, member.committedIndex + 1)
        guard first < end else { return true }
        // An entry that is not in the log yet may be a revocation.
        guard let entries = try? member.log.entries(from: first, to: end) else { return false }
        return !entries.contains { EntryCommand.revokedLease(in: $0.data) == id.rawValue }
    }

    private func finishRenewal(_ id: LeaseID, _ reply: @escaping (Member.Renewal) -> Void) {
        guard isPrimary else { return reply(.notPrimary) }
        guard let lease = member.keyspace.lease(id) else { return reply(.notFound) }
        if lessor.isExpired(id) {
            expiredRenewals[id, default: []].append(reply)
            return
        }
        guard lease.remainingTTL > 0 || lessor.pendingCheckpoint(of: id) != nil else {
            // The lease may have been unknown on arrival, and clients count from the response.
            lessor.renew(id)
            member.counters.leasesRenewed += 1
            return reply(.renewed(ttl: lease.grantedTTL))
        }
        // Clear the checkpoint first, or the next leader would grant only the checkpointed TTL.
        let earlier = lessor.pendingCheckpoint(of: id)
        proposeCheckpoints([(lease: id, remaining: 0)]) { [weak self] error in
            if let error {
                return reply(error == .leaderChanged ? .notPrimary : .failed(error))
            }
            if let earlier { self?.lessor.cleared(id, ofCheckpoint: earlier) }
            self?.finishRenewal(id, reply)
        }
    }

    func info(
        _ id: LeaseID,
        keys: Bool,
        reply: @escaping (Result<Member.LeaseInfo?, EtcdError>) -> Void
    ) {
        awaitApplied { [weak self] error in
            guard let self else { return }
            if let error { return reply(.failure(error)) }
            // A new leader may not have applied the grants of earlier terms yet.
            guard isPrimary else { return reply(.failure(.leaderChanged)) }
            guard let lease = member.keyspace.lease(id),
                let remaining = lessor.remainingSeconds(id)
            else { return reply(.success(nil)) }
            let info = Member.LeaseInfo(
                grantedTTL: lease.grantedTTL,
                remainingTTL: remaining,
                keys: keys ? lease.sortedKeys : []
            )
            reply(.success(info))
        }
    }

    var ids: [LeaseID] {
        isPrimary ? lessor.idsByDeadline : member.keyspace.allLeases.map(\.id)
    }

    /// Fails every waiting request, before the member is reopened.
    func abandon() {
        failExpiredRenewals()
        for reply in appliedWaiters.takeAll() { reply(.timeoutWaitAppliedIndex) }
    }

    private func failExpiredRenewals() {
        let renewals = expiredRenewals
        expiredRenewals = [:]
        // Sorted, so that the order of replies is deterministic.
        for id in renewals.keys.sorted() {
            for reply in renewals[id] ?? [] { reply(.notPrimary) }
        }
    }

    // MARK: Expiry and checkpoints

    /// Advances the lease clock by one tick plus the `missed` ones, and proposes what is due.
    func tick(missed: Int) {
        lessor.advance(by: 1 + missed)
        for reply in appliedWaiters.takeExpired(at: member.now) { reply(.timeoutWaitAppliedIndex) }
        demoteIfDeposed()
        guard isPrimary else { return }
        batchesSinceTick = 0
        revokeBatch()
        let points = lessor.takeCheckpoints()
        if !points.isEmpty { proposeCheckpoints(points) { _ in } }
    }

    func noticeLateness(ticks: Int) {
        lessor.noticeLateness(ticks: ticks)
    }

    private func revokeBatch() {
        guard isPrimary, batchesSinceTick < Self.maxBatchesPerTick else { return }
        batchesSinceTick += 1
        let limit = Self.maxPendingRevocations - pendingRevocations
        for id in lessor.takeExpired(atMost: limit) { proposeRevocation(of: id) }
    }

    /// A failed revocation is retried, because the lessor reports the lease as expired again.
    private func proposeRevocation(of id: LeaseID) {
        var request = InternalRaftRequest()
        request.leaseRevoke.id = id.rawValue
        if member.keyspace.auth.isEnabled {
            let revision = member.keyspace.auth.revision
            request.identity = AuthIdentity(name: AuthStore.root, revision: revision)
        }
        pendingRevocations += 1
        member.propose(request, asLeader: true, author: .expiry) { [weak self] result in
            guard let self else { return }
            pendingRevocations -= 1
            if case .success = result {
                member.counters.leasesExpired += 1
                if pendingRevocations == 0 { revokeBatch() }
            }
            guard case .failure(let error) = result, error != .leaseNotFound else { return }
            member.logger.warning(
                "failed to revoke expired lease",
                metadata: ["lease": "\(id)", "why": "\(error)"]
            )
        }
    }

    private func proposeCheckpoints(
        _ points: [(lease: LeaseID, remaining: Int64)],
        _ reply: @escaping (EtcdError?) -> Void
    ) {
        var request = InternalRaftRequest()
        request.leaseCheckpoint.checkpoints = points.map { point in
            var checkpoint = LeaseCheckpoint()
            checkpoint.id = point.lease.rawValue
            checkpoint.remainingTtl = point.remaining
            return checkpoint
        }
        member.propose(request, asLeader: true) { result in
            if case .failure(let error) = result { reply(error) } else { reply(nil) }
        }
    }

    // MARK: Applied entries

    /// Updates the lessor after the keyspace has applied `request` successfully.
    func applied(_ request: InternalRaftRequest) {
        if request.hasLeaseGrant {
            let id = LeaseID(request.leaseGrant.id)
            let user = request.header.username
            if let lease = member.keyspace.lease(id) { lessor.granted(lease, to: user) }
        }
        if request.hasLeaseRevoke {
            let id = LeaseID(request.leaseRevoke.id)
            lessor.revoked(id)
            for reply in expiredRenewals.removeValue(forKey: id) ?? [] { reply(.notFound) }
        }
        if request.hasLeaseCheckpoint {
            for point in request.leaseCheckpoint.checkpoints {
                guard let lease = member.keyspace.lease(LeaseID(point.id)) else { continue }
                lessor.checkpointed(lease)
            }
        }
    }

    /// Calls back once the current commit index is applied, or with an error after one second.
    private func awaitApplied(_ reply: @escaping (EtcdError?) -> Void) {
        guard member.appliedIndex < member.committedIndex else { return reply(nil) }
        let deadline = member.now + member.configuration.ticks(milliseconds: 1_000)
        appliedWaiters.add(member.committedIndex, until: deadline, reply)
    }

    func answerAppliedWaiters() {
        for reply in appliedWaiters.takeReady(applied: member.appliedIndex) { reply(nil) }
    }

    // MARK: Leadership

    /// Call when the first entry of the current term, and thus every earlier entry, is applied.
    /// A later empty entry changes nothing: it would revive leases whose revocation is in the log.
    func promoteIfLeader() {
        guard member.isLeader, !isPrimary else { return }
        lessor.promote(member.keyspace.allLeases, electionTicks: member.leaseExtensionTicks)
        promotedTerm = member.term
    }

    /// Call before proposing or applying entries: a deposed leader must not revoke leases.
    func demoteIfDeposed() {
        guard lessor.isPrimary, !isPrimary else { return }
        lessor.demote()
        promotedTerm = nil
        member.withdrawLeaderProposals()
        failExpiredRenewals()
    }
}
