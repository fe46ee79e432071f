import ClusterAPI
package import ClusterModel

/// Taking back an edit of `spec.settings` cannot wait for a healthy cluster, because that edit may
/// be what keeps it unhealthy (safety rule 39, corrections get through).
extension ClusterView {
    /// Gives the spec's settings to a failing member that was launched with others. A rollout ends
    /// its probation later, and brings the rest of the spec.
    func correctSettings(_ findings: Findings) -> [Proposal] {
        let failing = failingMembers(findings)
        let isHalted = record.rollout.map {
            $0.halted != nil && $0.goal.spec.settings == spec.settings
        }
        // A recovery comes first.
        guard !failing.isEmpty, isHalted != true,
            !(record.activity.hasBootstrapped && hasLostQuorum)
        else { return [] }
        return failing.compactMap { member in
            guard let launch = member.record.launch,
                let corrected = record.correctedLaunch(of: member.record, for: spec),
                isDue(corrected, for: member)
            else { return nil }
            let changed = corrected.changedSettings(since: launch, in: member.record.slot)
            let fields = changed.joined(separator: ", ")
            let why = "\(member.name) does not serve, and differs from the spec in \(fields)"
            return .act(.correctSettings(member: member.name), because: why)
        }
    }

    private func failingMembers(_ findings: Findings) -> [MemberView] {
        members.filter { member in
            // A removal needs a quorum, which may need the vote of the member that leaves.
            let isNeeded = !member.isLeaving || !voters.hasQuorum && !hasLeft(member)
            return isFailingByItself(member) && isNeeded && findings.blocked[member.name] == nil
        }
    }

    private func isDue(_ corrected: MemberLaunchConfig, for member: MemberView) -> Bool {
        let isFirst = member.record.correctedGeneration != record.accepted.metadata.generation
        // A stopped member is about to try the configuration that is recorded for it.
        guard member.isRunning else { return isFirst && member.record.next == nil }
        guard member.isStoppable, !member.observed.isStopping else { return false }
        // The operator may have been restarted before it could stop the member.
        return isFirst || member.record.next == corrected
    }

    /// The member that got the spec's settings before this one, and has yet to serve with them.
    package func memberOnTrial(before member: MemberView) -> MemberView? {
        let own = member.record.correctedGeneration ?? .min
        return staying.first { other in
            guard other.name != member.name, other.health != .healthy,
                other.record.correctedGeneration ?? .min > own || triesRollout(other)
            else { return false }
            // It will never serve, whatever its settings.
            if !other.isRunning, case .refused? = other.observed.exits.last?.cause { return false }
            // It may need this member for a quorum.
            if member.isRunning { return !other.hasAwaitedLeader }
            return !other.awaitsLeader && !hasNotServed(other, for: spec.healing.unhealthyAfter)
        }
    }

    /// A rollout has given it the spec's settings, and they have not passed probation.
    private func triesRollout(_ member: MemberView) -> Bool {
        member.update == .probation && member.record.correctedGeneration == nil
            && record.correctedLaunch(of: member.record, for: spec) == nil
    }

    /// Advises a revert while members fail with the spec's own settings.
    ///
    /// The note is added last and repeats the reason of an earlier one, which knows the symptom.
    func noteSuspectSettings(_ findings: inout Findings) {
        guard isMeantToRun, record.activity.recovery == nil, !record.isExternal else { return }
        let failing = failingMembers(findings)
        let early = members.filter { member in
            (member.update == .probation || !member.record.hasLog)
                && hasNotServed(member, for: probation)
                && (member.refusesOperator || member.observed.exits.streak > 2)
        }
        let suspects = members.filter { member in
            (failing + early).contains { $0 === member } && !suspectSettings(of: member).isEmpty
        }
        guard let first = suspects.first else { return }
        let fields = suspectSettings(of: first)
        let known = findings.notes.first { note in
            note.weight == .degraded && (note.member == first.name || note.reason == .loginFailed)
        }
        let message =
            "\(suspects.names) \(suspects.count == 1 ? "does" : "do") not serve the operator with "
            + "the current \(fields.joined(separator: ", "))"
        var note = Note(.degraded, known?.reason ?? .membersNotServing, message, member: first.name)
        note.remedy = .revertSettings
        // No restart or replacement follows a denial, or anything without a quorum.
        let isFinal = first.health == .denied || first.refusesOperator && !voters.hasQuorum
        note.needsUser = isFinal && failing.contains { $0 === first }
        findings.add(note)
    }

    /// What the member's update changed. After its probation, any extra flag may do harm late, as
    /// a token's key does once authentication is on.
    private func suspectSettings(of member: MemberView) -> [String] {
        guard let launch = member.record.launch, member.record.next == nil,
            member.isRunning || member.observed.exits.streak > 1,
            record.correctedLaunch(of: member.record, for: spec) == nil
        else { return [] }
        guard let old = member.record.lastGood, member.record.correctedGeneration == nil else {
            return spec.settings.changedFlags()
        }
        return launch.changedSettings(since: old, in: member.record.slot)
    }
}
