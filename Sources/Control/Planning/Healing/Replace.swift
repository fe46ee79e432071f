import ClusterAPI

extension ClusterView {
    /// Marks members that cannot recover for removal; `scale` then adds new ones.
    ///
    /// Only lost or wrong data, a hang that survives a restart, or a long absence leads here. Any
    /// other fault would stop the replacement too (safety rule 15, classified exits).
    func replaceFailedMembers(_ findings: Findings) -> [Proposal] {
        guard voters.hasQuorum else { return [] }
        return staying.compactMap { member in
            failure(of: member, findings).map { departure in
                .act(.markForRemoval(member: member.name, departure), because: departure.why)
            }
        }
    }

    private func failure(of member: MemberView, _ findings: Findings) -> Departure? {
        let (name, now) = (member.name, seen.now.wall)
        if let loss = findings.losses[name] { return Departure(loss.cause, loss.why, at: now) }
        if findings.removed.contains(name) {
            let why = "\(name) was removed from the member list outside the operator"
            return Departure(.removed, why, at: now, unlistedAt: now)
        }
        if findings.losses.isEmpty, hasLostItsFilesAlone(member) {
            let why = "\(name) is running, but its data files were deleted"
            return Departure(.dataLost, why, at: now)
        }
        if member.absence?.cause == .outOfMemory { return nil }
        // A planned member is left alone: its replacement would be no easier to place.
        if member.lifecycle != .planned, isUnreachable(member, for: spec.healing.replaceAfter) {
            let duration = seconds(since: member.observed.unservedSince)
            let why =
                "\(name) has been unreachable for \(duration): \(member.absence?.message ?? "")"
            return Departure(.unhealthy, why, at: now)
        }
        guard member.lifecycle == .voter, member.health == .unresponsive,
            findings.blocked[name] == nil, member.observed.hasFailedRestart,
            let since = member.observed.unservedSince,
            elapsed(since: since) >= spec.healing.replaceAfter
        else { return nil }
        let why = "\(name) has been unhealthy for \(seconds(since: since)) despite a restart"
        return Departure(.unhealthy, why, at: now)
    }

    /// Its files have stayed away, and every other voter has its own, and so all of its data.
    private func hasLostItsFilesAlone(_ member: MemberView) -> Bool {
        guard member.runsOnDeletedFiles, let since = member.observed.withoutFilesSince,
            elapsed(since: since) >= spec.healing.unhealthyAfter
        else { return false }
        return members.allSatisfy { other in
            other.name == member.name
                || !other.runsOnDeletedFiles && (!other.votes || other.directory == .intact)
        }
    }
}
