import ClusterAPI
import ClusterModel

private let returnOfData = "the lost data to reappear"
private let saveSnapshot = "(`etcdctl snapshot save`)"

extension ClusterView {
    /// A majority has lost its data or its address, so no start or membership change can help.
    /// Begins a recovery where the policy allows one, and otherwise says what the user can do.
    func handleQuorumLoss(_ findings: inout Findings) -> [Proposal] {
        guard record.activity.hasBootstrapped else { return [] }
        let presumed = presumedVoters
        let lost = presumed.filter(\.hasLostData)
        let survivors = presumed.filter { !$0.hasLostData }
        if survivors.isEmpty, !lost.isEmpty, !hasLostAllData {
            let others = record.startedUnmanagedVoters.map(\.summary).joined(separator: ", ")
            let why =
                "the data of \(lost.names) is lost, but unmanaged voters may have all of it "
                + "(\(others))"
            let remedy = Remedy.restoreFromVoters(clusterID: record.clusterID)
            return [findings.refuse(.everythingLost, why, advising: remedy, seen)]
        }
        let isLeaderless = !survivors.isEmpty && survivors.allSatisfy(\.isLeaderless)
        guard hasLostQuorum else {
            if let move = followNetwork(&findings) { return [move] }
            if let why = missingUnmanagedVoter(presumed, isLeaderless) {
                let remedy = Remedy.recoverWithoutVoter(clusterID: record.clusterID)
                return [findings.refuse(.quorumLost, why, advising: remedy, seen)]
            }
            return missingAdoptedVoters(lost).map { [findings.refuse(.quorumLost, $0)] } ?? []
        }
        var causes: [String] = []
        if !lost.isEmpty {
            let count = "\(lost.count) of \(presumed.count) voters"
            causes.append("the data of \(count) is \(describeLoss(of: lost))")
        }
        let unstarted = (record.unmanagedVoters ?? []).filter { !$0.hasStarted }.map { "\($0.id)" }
        if !unstarted.isEmpty {
            causes.append("unmanaged voters never started (\(unstarted.joined(separator: ", ")))")
        }
        // The unmanaged voters may be unreachable only from the operator.
        if causes.isEmpty, !isLeaderless { return [] }
        let what =
            causes.isEmpty
            ? "unmanaged voters are considered lost" : causes.joined(separator: ", and ")
        if let unplaced = members.first(where: \.hasNoPlace) {
            let why = "\(what), and \(unplaced.name) has never started, so it has none"
            return [.act(.trash(member: unplaced.name), because: why)]
        }
        if let unknown = memberWithUnknownData {
            let why = "\(what), and the state of \(unknown.name)'s data is unknown"
            // An edit may be what lets its Pod run again.
            return repairConfiguration(findings) + [refuse(forUnknown: unknown, why, &findings)]
        }
        if let refusal = refuseToStopLastCopy(what, &findings) { return [refusal] }
        if survivors.isEmpty { return [handleTotalLoss(what, &findings)] }
        let why = "\(what), and the remaining voters cannot form a quorum"
        return [beginRecovery(because: why, awaiting: returnOfData, &findings)]
    }

    /// Stops until the member's data can be seen, and says what keeps its Pod from running.
    func refuse(forUnknown member: MemberView, _ why: String, _ findings: inout Findings)
        -> Proposal
    {
        guard let absence = member.absence, let remedy = absence.remedyForPod else {
            return findings.refuse(.quorumUnknown, why)
        }
        return findings.refuse(.quorumUnknown, "\(why): \(absence.message)", remedy: remedy)
    }

    private func handleTotalLoss(_ what: String, _ findings: inout Findings) -> Proposal {
        if let wanted = wantedRestore {
            findings.note(.degraded, .everythingLost, what)
            return .wait(for: "the backup for restore \(wanted.id)", because: what)
        }
        if let delay = automaticRestoreDelay {
            findings.note(.degraded, .everythingLost, what)
            let action = "the latest backup is restored"
            return wait(delay, for: returnOfData, until: action, because: what)
        }
        if mayRestoreAutomatically, awaitsAbsentData(under: spec.healing.dataLoss.policy) {
            return awaitAbsentData(.everythingLost, what, &findings)
        }
        let learner = members.first { $0.isJoining && $0.record.hasLog && $0.directory == .intact }
        if let learner {
            let why = "\(what). Learner \(learner.name) has a copy that may be incomplete"
            if record.isRecoveryApproved { return .act(.beginRecovery, because: why) }
            let remedy = Remedy.recoverFromLearner(clusterID: record.clusterID)
            return findings.refuse(.quorumLost, why, advising: remedy, seen)
        }
        if let proposal = handleDamagedData(what, &findings) { return proposal }
        // Until the store is known to be empty, it is too early to advise giving up.
        if spec.backup.store.isThere, seen.backups?.isUnread == true {
            if let blocker = seen.backupsBlocker {
                let why = "\(what), and the backups cannot be read: \(blocker)"
                return findings.refuse(.everythingLost, why, remedy: seen.backupsAbsence?.remedy)
            }
            findings.note(.degraded, .everythingLost, what)
            return .wait(for: "the backup store to be read", because: what)
        }
        let why =
            "\(what), so no member is left to recover from. The operator does not start an empty "
            + "cluster, which would look healthy"
        let remedy = Remedy.restoreOrRecreate(backup: seen.backups?.last?.name)
        return findings.refuse(.everythingLost, why, advising: remedy, seen)
    }

    /// Nil unless the voters have their data, but too few can listen at their old addresses.
    private func followNetwork(_ findings: inout Findings) -> Proposal? {
        guard let what = reasonToMove else {
            guard let fault = seen.destinationFault, list == nil else { return nil }
            var note = Note(.degraded, .portInUse, "the members have no usable address (\(fault))")
            note.remedy = .correctSpec("spec.network")
            findings.add(note)
            return nil
        }
        if seen.destinationFault != nil {
            return findings.refuse(.portInUse, what, remedy: .correctSpec("spec.network"))
        }
        if let unknown = memberWithUnknownData {
            let why = "\(what), and the state of \(unknown.name)'s data is unknown"
            return refuse(forUnknown: unknown, why, &findings)
        }
        if let why = dataInUse { return findings.refuse(.foreignProcess, why) }
        if let refusal = refuseToStopLastCopy(what, &findings) { return refusal }
        let effect = record.revokesLeases ? ", and revokes all leases" : ""
        let why = "\(what); a recovery moves the cluster to the new one\(effect)"
        return beginRecovery(because: why, awaiting: "the old address to return", &findings)
    }

    /// A recovery would begin by stopping the only process that holds the data.
    private func refuseToStopLastCopy(_ what: String, _ findings: inout Findings) -> Proposal? {
        guard
            let last = members.first(where: \.runsOnDeletedFiles)
                ?? members.first(where: \.observed.lacksDatabase)
        else { return nil }
        let why =
            "\(what), and \(last.name) holds the remaining data in files that were deleted "
            + "while it was running"
        return findings.refuse(.dataVanished, why, advising: .saveDeletedFiles, seen)
    }

    private func beginRecovery(because why: String, awaiting: String, _ findings: inout Findings)
        -> Proposal
    {
        if let (blocker, remedy) = recoveryBlocker {
            return findings.refuse(.quorumLost, why + blocker, advising: remedy, seen)
        }
        let policy = spec.healing.quorumLoss
        if awaitsAbsentData(under: policy.policy) {
            return awaitAbsentData(.quorumLost, why, &findings)
        }
        findings.note(.degraded, .quorumLost, why)
        let delay = policy.after - elapsed(since: seen.quorumLostSince ?? seen.now.monotonic)
        if policy.policy.isAutomatic, delay > .zero {
            return wait(delay, for: awaiting, until: "recovery begins", because: why)
        }
        return .act(.beginRecovery, because: why)
    }

    private func awaitAbsentData(_ reason: Reason, _ why: String, _ findings: inout Findings)
        -> Proposal
    {
        let remedy = Remedy.findData(clusterID: record.clusterID)
        var refusal = findings.refuse(reason, why, advising: remedy, seen)
        // Nothing triggers a reconcile when the data returns, or a deletion ends.
        refusal.plan.recheckAfter = .seconds(2)
        return refusal
    }

    /// The rest of the message, if the recovery needs a user.
    private var recoveryBlocker: (String, Remedy?)? {
        // Adopted members may hold acknowledged writes, and their data cannot be read at rest.
        if record.activity.isAdopting {
            let advice = "save a snapshot of each remaining member \(saveSnapshot)"
            return ("; adoption is incomplete, so \(advice)", nil)
        }
        if let voter = record.startedUnmanagedVoters.first, !record.isRecoveryApproved {
            let remedy: Remedy =
                seen.unmanagedProbes[voter.id] == nil
                ? .recoverWithoutVoter(clusterID: record.clusterID) : .restoreFromVoter
            return (". Unmanaged voter \(voter.summary) may have newer data", remedy)
        }
        return switch spec.healing.quorumLoss.policy {
        case .never: ("; spec.healing.quorumLoss.policy is Never", nil)
        case .manual where !record.isRecoveryApproved:
            ("", .approveRecovery(clusterID: record.clusterID))
        case .manual, .automatic, .acceptLoss: nil
        }
    }

    private func wait(
        _ delay: Duration,
        for event: String,
        until action: String,
        because reason: String
    ) -> Proposal {
        let what = "\(event) (\(delay.components.seconds)s until \(action))"
        return .wait(for: what, because: reason, recheckAfter: min(delay, .seconds(2)))
    }

    /// The managed voters cannot elect a leader without an unmanaged one that is silent.
    private func missingUnmanagedVoter(_ presumed: [MemberView], _ isLeaderless: Bool) -> String? {
        let total = presumed.count + (record.unmanagedVoters?.count ?? 0)
        guard isLeaderless, !VoterSet.isMajority(presumed.count { !$0.hasLostData }, of: total),
            let silent = record.startedUnmanagedVoters.first(where: {
                seen.unmanagedProbes[$0.id] == nil
            })
        else { return nil }
        return "the cluster has no leader, and unmanaged voter \(silent.summary) is not "
            + "responding"
    }

    /// An adoption has no quorum without original members that have long been silent. Only the
    /// user can start them.
    private func missingAdoptedVoters(_ lost: [MemberView]) -> String? {
        guard record.activity.isAdopting, !voters.hasQuorum else { return nil }
        let silent = members.filter { member in
            guard member.owner == .adopted, let since = member.observed.failingSince else {
                return false
            }
            return elapsed(since: since) >= spec.healing.replaceAfter
        }
        let total = members.count(where: \.votes)
        let voting = silent.filter(\.votes)
        if !lost.isEmpty, !voting.isEmpty,
            !VoterSet.isMajority(total - lost.count - voting.count, of: total)
        {
            return "the data of \(lost.names) is lost, and original members of the adopted cluster "
                + "are not responding (\(voting.names)): restart them, or save snapshots of the "
                + "remaining members"
        }
        // The last voter crashed before it had persisted that the other's removal was committed.
        let remaining = members.filter { $0.lifecycle == .voter }
        guard remaining.count == 1, let last = remaining.first, last.isLeaderless,
            let other = silent.first(where: { $0.isLeaving && $0.probe.verdict == .unreachable })
        else { return nil }
        return "\(last.name) needs the vote of \(other.name), an original member of the adopted "
            + "cluster that was being removed: restart \(other.name); if it exits because it was "
            + "removed, save a snapshot of \(last.name) \(saveSnapshot) and restore that"
    }
}
