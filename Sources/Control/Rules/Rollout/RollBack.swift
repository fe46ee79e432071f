import ClusterAPI
import ClusterModel

extension ClusterView {
    /// A member that fails with a new configuration gets its previous one back, and the rollout
    /// halts (safety rule 15, classified exits). This precedes restarts, which would retry forever.
    func rollBack(_ findings: Findings) -> [Proposal] {
        let candidates = members.filter { member in
            findings.blocked[member.name] == nil || member.unreadableInNewPod != nil
        }
        let rollbacks = candidates.compactMap(rollBack)
        return rollbacks + (record.activity.hasBootstrapped ? haltForFailedLearner() : [])
    }

    private func rollBack(_ member: MemberView) -> Proposal? {
        let name = member.name
        switch member.update {
        case .current: return nil
        case .rollingBack:
            guard member.isStoppable else { return nil }
            let step = Step.rollBack(member: name, why: record.rollout?.halted ?? "")
            return .act(step, because: "the rollback of \(name) is in progress")
        // It still runs its old configuration.
        case .pending where member.isRunning: return nil
        case .pending, .probation:
            let mayHaveJoined = member.isRunning && (member.observed.hasServed || member.responds)
            if mayHaveJoined, cannotDowngrade(member) { return nil }
            if awaitsNode(member) { return nil }
            guard let failure = member.isRunning ? hang(of: member) : failedStart(of: member) else {
                return nil
            }
            let why = "\(name) \(failure)"
            return .act(.rollBack(member: name, why: why), because: why)
        }
    }

    /// An autoscaler may yet add a node for the member's new Pod. That is worth waiting for while
    /// the others serve, and the spec still asks for that Pod.
    func awaitsNode(_ member: MemberView) -> Bool {
        member.absence?.awaits == .node && [.pending, .probation].contains(member.update)
            && voters.hasQuorum && !hasOutdatedUpdate(member)
            && !hasNotServed(member, for: spec.healing.nodeTimeout)
    }

    /// Halts a surge whose new member fails with the rollout's configuration.
    ///
    /// - Parameter timedOut: The learner's time is up, so one failure is enough.
    func haltForFailedLearner(timedOut: Bool = false) -> [Proposal] {
        guard let rollout = record.rollout, rollout.halted == nil, isSurging else { return [] }
        for member in members where member.isJoining && !record.hasOutdatedConfig(member.record) {
            // It joined for an earlier rollout, and may fail because of its peer URL.
            if record.hasOldPeerScheme(member.record) { continue }
            // A member that only waits for a node or a volume may still get one.
            if member.absence?.blamesConfiguration == true, let failure = failedStart(of: member) {
                let why = "\(member.name) \(failure)"
                return [.act(.haltRollout(why: "new member \(why)"), because: why)]
            }
            let isRejected = member.hasRejectedConfiguration
            // On an old disk or address, only rejected flags implicate the rollout.
            guard !isOutdated(member) || isRejected, !member.isRunning || timedOut && isRejected,
                let failure = crashLoop(of: member, isJoining: true, timedOut: timedOut)
            else { continue }
            let why = "\(member.name) \(failure)"
            return [.act(.haltRollout(why: "new member \(why)"), because: why)]
        }
        return []
    }

    /// No other voter runs the member's previous etcd, so the cluster version may have been raised
    /// and that binary would be rejected (safety rule 21, version order).
    private func cannotDowngrade(_ member: MemberView) -> Bool {
        guard let old = member.record.lastGood else { return false }
        if let version = old.embeddedVersion {
            return members.filter(\.votes).allSatisfy { voter in
                voter.record.launch?.embeddedVersion.map(version.isOfOlderLine) ?? false
            }
        }
        guard old.sha256 != member.record.launch?.sha256 else { return false }
        return !members.contains { other in
            other.votes && other.name != member.name && other.record.launch?.sha256 == old.sha256
        }
    }

    /// Why a running member's new configuration has failed; nil if that is not known.
    private func hang(of member: MemberView) -> String? {
        if let failure = lackOfClients(of: member) { return failure }
        // It did not serve with its previous configuration either.
        guard member.record.correctedGeneration == nil else { return nil }
        if member.health == .denied {
            // Unless another voter lets it in, the fault may be the operator's.
            let others = members.filter { $0.votes && $0.name != member.name }
            guard isFailingByItself(member),
                others.isEmpty
                    || others.contains(where: { $0.responds && $0.health != .denied })
            else { return nil }
            return "denies the operator access with the new configuration (\(member.probe.message))"
        }
        // Members hang for many reasons, so a restart comes first where the others allow one.
        let hasFailed =
            voters.hasQuorum(without: member.id)
            ? member.health == .unresponsive && member.observed.hasFailedRestart
            : isFailingByItself(member)
        guard hasFailed else { return nil }
        let duration = seconds(since: member.observed.failingSince)
        return "has been unhealthy for \(duration) with the new configuration"
    }

    /// The member serves, but its new Pod does not stay ready. Without a known fault, it may be
    /// pulling a sidecar's image.
    private func lackOfClients(of member: MemberView) -> String? {
        let (fault, healing) = (member.observed.podFault, spec.healing)
        guard member.hasNewPod, member.update == .probation, !member.observed.receivesClients,
            let since = member.observed.servingSince,
            elapsed(since: since) >= healing.unhealthyAfter
                + (fault == nil ? healing.nodeTimeout : .zero)
        else { return nil }
        return "gets no clients with the new configuration: \(fault ?? "its Pod is not ready")"
    }

    /// A new image or Pod template can keep the member from being placed at all.
    private func failedStart(of member: MemberView) -> String? {
        if let why = member.unreadableInNewPod {
            guard hasNotServed(member, for: spec.healing.unhealthyAfter) else { return nil }
            return "cannot read its volume with the new configuration: \(why)"
        }
        guard let absence = member.absence else {
            return crashLoop(of: member) ?? lackOfPort(of: member)
        }
        if member.hasOnlyCorrectedSettings { return nil }
        // The newer edit then gets the checks that come before any update.
        if member.update == .pending, hasOutdatedUpdate(member) {
            return "has not started with the new configuration, and the spec has changed since"
        }
        // However short the delays are, the rollback comes before a replacement.
        let healing = spec.healing
        let limit =
            absence.isTransient
            ? healing.nodeTimeout + healing.replaceAfter : healing.unhealthyAfter
        guard isUnreachable(member, for: limit) else { return nil }
        return "cannot start with the new configuration: \(absence.message)"
    }

    /// A taken port implicates the configuration only if that adds one.
    private func lackOfPort(of member: MemberView) -> String? {
        guard let cause = member.observed.exits.last?.cause, case .portInUse = cause,
            member.addsPort, isFailingByItself(member)
        else { return nil }
        return "failed with the new configuration: it \(cause)"
    }

    private func hasOutdatedUpdate(_ member: MemberView) -> Bool {
        guard let goal = record.rollout?.goal.spec else { return false }
        return record.hasOutdatedConfig(member.record) || goal.pod != spec.pod
            || spec.renewsProgram(of: goal)
    }

    private func crashLoop(
        of member: MemberView,
        isJoining: Bool = false,
        timedOut: Bool = false
    ) -> String? {
        let exits = member.observed.exits
        // The streak includes the planned stop before the update.
        guard let cause = exits.last?.cause else { return nil }
        var limit = cause.failureLimit(isJoining: isJoining)
        // A new Pod may run as a user that cannot open the files.
        if case .diskFailure = cause, member.hasNewPod { limit = 2 }
        if cause.saysConversionLacksRoom { limit = 1 }
        guard let limit, exits.streak > (timedOut ? 0 : limit) else { return nil }
        if cause.saysDataIsConverted {
            return "cannot run 0.6.0 on its converted data; the changelog has the way back"
        }
        let failure = "failed with the new configuration: it \(cause)"
        guard cause.saysEntryIsUnreadable, record.rollout?.version?.hasPrefix("3.7.") == true else {
            return failure
        }
        return failure + "; etcd 3.7 cannot replay entries that 3.5 left in the WAL, so roll out "
            + "3.6 with spec.settings.snapshotCount 1 first, then upgrade without that setting"
    }
}

extension MemberView {
    /// Its update changes `spec.pod`.
    fileprivate var hasNewPod: Bool {
        (record.next ?? record.launch)?.pod != (record.lastGood ?? record.launch)?.pod
    }

    /// Its update opens a metrics port, which is the only port that a restart can add.
    fileprivate var addsPort: Bool {
        guard let launch = record.launch else { return false }
        let old: String? = (record.lastGood ?? launch).value(of: ManagedFlags.metrics)
        // The operator probes its own port before the start, while the update is still pending.
        if (record.next ?? launch).usesMetricsPort(of: record.slot) { return old == nil }
        guard update == .probation, let new = launch.value(of: ManagedFlags.metrics) else {
            return false
        }
        return new != old
    }

    /// Its update is a correction of its settings, which cannot keep its Pod from running.
    var hasOnlyCorrectedSettings: Bool {
        record.correctedGeneration != nil && !hasNewPod
            && (record.lastGood ?? record.launch)?.program == record.launch?.program
    }

    /// Why its volume cannot be read after an update of its Pod, as when that has another user.
    fileprivate var unreadableInNewPod: String? {
        guard case .unknown(let why) = directory, observed.process == .none, hasNewPod else {
            return nil
        }
        return why
    }

    /// Its last run failed on its flags or a missing binary, and it has not served since.
    fileprivate var hasRejectedConfiguration: Bool {
        switch observed.exits.last?.cause {
        case .configuration, .binaryMissing: !observed.hasServed
        default: false
        }
    }
}

extension ExitCause {
    /// How many such exits in a row implicate the configuration; nil if they never do.
    ///
    /// - Parameter isJoining: A new member also fails until its peers know of it.
    fileprivate func failureLimit(isJoining: Bool) -> Int? {
        switch self {
        case .failed(code: ..<0, _): nil
        case .configuration, .binaryMissing: 2
        case .refused, .failed, .outOfMemory: isJoining ? 6 : 2
        case .clean, .signal, .unseen: 6
        case .stopped, .portInUse, .dataLocked, .noSpace, .corruption, .diskFailure: nil
        }
    }
}
