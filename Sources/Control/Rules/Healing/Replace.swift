import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Marks members that cannot recover for removal; `scale` then adds new ones.
    ///
    /// Only lost or wrong data, a failed disk, a port that the spec has given up, a hang that
    /// survives a restart, or a long absence leads here. Any other fault would stop the replacement
    /// too (safety rule 15).
    func replaceFailedMembers(_ findings: Findings) -> [Proposal] {
        guard voters.hasQuorum else { return [] }
        return staying.compactMap { member in
            failure(of: member, findings).map { departure in
                .act(.markForRemoval(member: member.name, departure), because: departure.why)
            }
        }
    }

    func replaceRequestedMember(_ findings: Findings) -> [Proposal] {
        guard let id = requestedID, let member = staying.first(where: { $0.id == id })
        else { return [] }
        let why = "a user asked to replace \(member.name)"
        var departure = MemberRemoval(
            findings.losses[member.name]?.cause ?? .removed,
            why,
            at: seen.now.wall
        )
        departure.isRequested = true
        return [.act(.markForRemoval(member: member.name, departure), because: why)]
    }

    /// The user is waiting, so a request is judged even if an earlier rule made the plan.
    func respondToReplacement(beside plan: Plan, _ findings: inout Findings) -> ReplacementStatus? {
        guard var response = seen.replacement, let id = requestedID, !record.hasRemoved(id)
        else { return seen.replacement }
        let member = members.first { $0.id == id }
        guard let why = refusal(toReplace: member, beside: plan, findings) else { return response }
        let message = "cannot replace \(member?.name ?? "member \(id)"): \(why)"
        findings.note(.advice, .replacementRefused, message)
        response.refusal = message
        return response
    }

    /// The member of a request that has not been refused.
    private var requestedID: EtcdMemberID? {
        guard let replacement = seen.replacement, replacement.refusal == nil else { return nil }
        let id = replacement.request.prefix(while: { $0 != "/" })
        return EtcdMemberID(stringLiteral: String(id))
    }

    /// Nil if the member is being replaced, or the request only has to wait its turn.
    private func refusal(
        toReplace member: MemberView?,
        beside plan: Plan,
        _ findings: Findings
    ) -> String? {
        if record.isExternal { return seen.obstacle(to: .reconfiguration)?.message }
        if plan.blockedBy == .releaseTooOld { return plan.reason }
        guard let member else { return "the cluster has no such member" }
        if let departure = member.departure {
            return departure.isFinal ? nil : "it is already being removed: \(departure.why)"
        }
        for case .markForRemoval(let name, _) in plan.steps where name == member.name { return nil }
        // A plan that is blocked, by a pause for example, would keep the request waiting forever.
        let blocker: String? = plan.blockedBy == nil ? nil : plan.reason
        guard !spec.paused, let proposal = replaceRequestedMember(findings).first
        else { return blocker }
        let gate = DisruptionBudget(self, findings)
        if case .awaitingData(let note) = gate.verdict(on: proposal) { return note.message }
        return gate.requestBlocker(member) ?? blocker
    }

    private func failure(of member: MemberView, _ findings: Findings) -> MemberRemoval? {
        let (name, now) = (member.name, seen.now.wall)
        if let loss = findings.losses[name] { return MemberRemoval(loss.cause, loss.why, at: now) }
        if findings.removed.contains(name) {
            let why = "\(name) was removed from the member list outside the operator"
            return MemberRemoval(.removed, why, at: now, unlistedAt: now)
        }
        if findings.losses.isEmpty, let left = timeForFiles(of: member), left <= .zero {
            let why = "\(name) is running, but its data files were deleted"
            return MemberRemoval(.dataLost, why, at: now)
        }
        if member.absence?.cause == .outOfMemory { return nil }
        // The replacement of a planned or drained member is no easier to place, unless a node is
        // spare that only its volume or its old placement rules out.
        let isDrained = member.absence?.awaitsUncordon == true
        let isMoving = seen.strandedMembers.contains(name) && record.rollout?.hasUnusablePod != true
        let mayReplace =
            member.lifecycle != .planned && !isDrained || isMoving
            || member.absence?.isTiedToVolume == true
        if mayReplace, isAwayTooLong(member) {
            let duration = seconds(since: member.observed.unservedSince)
            let why =
                "\(name) has been unreachable for \(duration): \(member.absence?.message ?? "")"
            return MemberRemoval(.unhealthy, why, at: now)
        }
        if let why = diskFailure(of: member) ?? addressFailure(of: member) {
            return MemberRemoval(.unhealthy, why, at: now)
        }
        guard member.lifecycle == .voter, member.health == .unresponsive,
            findings.blocked[name] == nil, member.observed.hasFailedRestart || member.isStuck,
            let since = member.observed.unservedSince,
            elapsed(since: since) >= spec.healing.replaceAfter
        else { return nil }
        let why = "\(name) has been unhealthy for \(seconds(since: since)) despite a restart"
        return MemberRemoval(.unhealthy, why, at: now)
    }

    /// The clock restarts when an excused wait ends, and when a rollback begins: the member gets a
    /// new Pod then.
    private func isAwayTooLong(_ member: MemberView) -> Bool {
        let (limit, observed) = (absenceLimit(of: member), member.observed)
        return isUnreachable(member, for: limit)
            && [observed.excusedUntil, observed.rolledBackAt].allSatisfy { restart in
                restart.map { elapsed(since: $0) >= limit } ?? true
            }
    }

    /// How long a member may be out of reach before it is replaced.
    private func absenceLimit(of member: MemberView) -> Duration {
        let (usual, timeout) = (spec.healing.replaceAfter, spec.healing.nodeTimeout)
        // A Pod that starts after a rollback gets as long as the one that failed.
        if member.observed.rolledBackAt != nil
            || record.rollout != nil && member.absence?.isTransient == true
        {
            return timeout + usual
        }
        guard let awaited = member.absence?.awaits else { return usual }
        // The rollout's wait and its rollback come first.
        if member.update != .current { return timeout + usual }
        // Outside a rollout, a Pod may fit nowhere because its volume's node is gone for good.
        return awaited == .volume ? max(usual, timeout) : usual
    }

    /// Counts down to the replacement of a member that runs on deleted files, unless another fault
    /// has more to say.
    func awaitFiles(of member: MemberView, _ findings: inout Findings) {
        guard let left = timeForFiles(of: member), left > .zero, members.count > 1,
            findings.blocked.isEmpty, members.allSatisfy({ $0.health == .healthy })
        else { return }
        let wait = Proposal.wait(
            for:
                "\(member.name)'s files to return, for another \(max(1, left.components.seconds))s",
            because: "\(member.name) must be replaced if its files stay missing"
        )
        findings.waitIfIdle(wait)
    }

    /// The time until the member's files have been missing for `unhealthyAfter`. Nil unless every
    /// other voter's are intact, so that they hold all of its data.
    private func timeForFiles(of member: MemberView) -> Duration? {
        guard member.runsOnDeletedFiles, let since = member.observed.withoutFilesSince
        else { return nil }
        let isAlone = members.allSatisfy { other in
            other.name == member.name
                || !other.runsOnDeletedFiles && (!other.votes || other.directory == .intact)
        }
        return isAlone ? spec.healing.unhealthyAfter - elapsed(since: since) : nil
    }
}
