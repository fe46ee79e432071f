import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Restarts members with a changed configuration, one at a time and the leader last. Each must
    /// be healthy, and hold the same data as the others, before the next is touched.
    func rollOut(_ findings: Findings) -> [Proposal] {
        guard permits(.reconfiguration) else { return [] }
        if let begin = beginRollout() { return [begin] }
        guard let rollout = record.rollout, rollout.halted == nil else { return [] }
        if let member = members.first(where: { $0.record.next != nil }), member.isRunning {
            // It is slow to exit, or the operator was restarted before it could stop it.
            let why = "the update of \(member.name) is in progress"
            return [.act(.update(member: member.name), because: why, .rollingOut)] + updateNext()
        }
        return endProbation(findings).map { [$0] } ?? updateNext()
    }

    /// Fixes what only a new configuration can: a member that cannot run with its binary or in its
    /// Pod, a new one that rejects its flags, or a full database whose quota was raised. None can
    /// wait for a healthy cluster.
    func repairConfiguration(_ findings: Findings) -> [Proposal] {
        let failing = members.filter { $0.failsOnItsConfiguration || failureInPod($0) != nil }
        if failing.isEmpty {
            let isFull = seen.alarms.contains { $0.kind == .noSpace }
            return isFull && raisesQuota ? rollOut(findings) : []
        }
        if let begin = beginRollout(backupFirst: voters.hasQuorum) { return [begin] }
        // After a failed check, it is unknown whether a member's volume can follow the spec.
        guard record.rollout?.halted == nil, record.rollout?.hasUnusablePod != true,
            seen.successorRefusal?.isTransient != true
        else { return [] }
        return failing.compactMap { member in
            // Only the engine that wrote the data can read it.
            let hasData = member.record.hasLog || !member.directory.isBlank
            guard
                let corrected = record.reconfiguredLaunch(
                    of: member.record,
                    keepsEngine: hasData,
                    keepsNodes: seen.strandedMembers.contains(member.name)
                ),
                member.needsRepair(by: corrected), !member.wouldBeDowngraded(by: corrected),
                let cause = failureInPod(member) ?? member.observed.exits.last?.cause.description
            else { return nil }
            let why = "\(member.name) \(cause); the spec has changed since"
            return .act(.reconfigure(member: member.name, keepsEngine: hasData), because: why)
        }
    }

    /// Why a member cannot run in a Pod that the spec no longer asks for. A bad template can pass
    /// its probation, as a tight memory limit does, and then has no rollback.
    private func failureInPod(_ member: MemberView) -> String? {
        // A removal needs a quorum, which may need the vote or the data of the member that leaves.
        let isNeeded = !member.isLeaving || !voters.hasQuorum && member.absence != nil
        let hasNoRollback =
            [.current, .rollingBack].contains(member.update) || member.hasOnlyCorrectedSettings
        guard isNeeded, hasNoRollback,
            !member.isRunning, member.record.launched,
            let launch = member.record.next ?? member.record.launch,
            hasNotServed(member, for: spec.healing.unhealthyAfter)
        else { return nil }
        let hasNewImage =
            record.isOnKubernetes && spec.renewsProgram(of: record.spec(behind: launch))
        guard hasNewImage || launch.pod ?? ClusterSpec.Pod() != spec.pod else { return nil }
        switch member.directory {
        case .unreachable(let absence):
            let blamesPod =
                absence.cause == .podCannotRun || absence.cause == .outOfMemory
                || absence.awaits != nil
            return blamesPod ? "is down: \(absence.message)" : nil
        case .unknown(let why): return "cannot read its volume: \(why)"
        case .intact where member.observed.exits.streak > 1:
            return member.observed.exits.last?.cause.description
        default: return nil
        }
    }

    /// Records a changed spec as the rollout's target; nil if there is nothing new to roll out.
    ///
    /// - Parameter backupFirst: False when there is no quorum to take a backup from.
    func beginRollout(backupFirst: Bool = true) -> Proposal? {
        guard rolloutHalt == nil, !backupFirst || editAwaitingBackup == nil else { return nil }
        let target = record.target(for: spec)
        let current = record.rollout?.target.spec ?? record.applied.spec
        let differences = SpecDifference.all(from: current, of: record, to: target.spec)
        guard lackOfCertificates(for: target.spec) == nil else { return nil }
        var causes = differences.map(\.description)
        if let change = tlsChange { causes.append(change) }
        // An edit resumes a halted rollout even if it first needs the same stage of TLS.
        if causes.isEmpty, record.rollout?.halted != nil, target.spec.tls.isEnabled {
            causes.append("the spec changed after the rollout halted")
        }
        let corrected = members.filter { $0.record.correctedGeneration != nil }
        if causes.isEmpty, record.rollout == nil, !corrected.isEmpty {
            causes.append("the settings of \(corrected.names) were corrected")
        }
        guard !causes.isEmpty else { return nil }
        var why = causes.joined(separator: ", ")
        if differences.contains(where: \.isUpgrade), !spec.backup.store.isThere,
            spec.upgrade.backupFirst == .required
        {
            why += "; skipping the pre-upgrade backup because spec.backup.store is not set"
        }
        return .act(.beginRollout(target), because: why, .rollingOut)
    }

    private func updateNext() -> [Proposal] {
        let due = updatableInPlace
        guard let member = due.last(where: { !isLeader($0) }) ?? due.first else {
            // `scale` replaces the other outdated members.
            guard outdated.isEmpty, members.allSatisfy({ $0.update == .current }) else { return [] }
            // A Pod may still be returning from a rollback.
            if members.contains(where: { $0.votes && $0.absence?.isTransient == true }) {
                return []
            }
            let why = "\(counted(members.count, "member")) updated"
            return [.act(.finishRollout, because: why, .rollingOut)]
        }
        let step = Step.update(member: member.name)
        guard let successor = successor(ofLeader: member) else {
            return [.act(step, because: rolloutProgress, .rollingOut)]
        }
        let why = "the leader \(member.name) is the last member to update"
        return [.act(.moveLeader(to: successor.name), because: why, .rollingOut).preparing(step)]
    }

    /// How long an updated member has to serve, and receive clients.
    var probation: Duration { min(.seconds(10), spec.healing.unhealthyAfter / 2) }

    /// Waits for the updated member to prove its configuration; nil if no member is doing so.
    private func endProbation(_ findings: Findings) -> Proposal? {
        guard let member = members.first(where: { $0.record.lastGood != nil }), member.isRunning,
            findings.losses[member.name] == nil
        else { return nil }
        let name = member.name
        guard member.health == .healthy, let since = member.observed.servingSince else {
            return .wait(
                for: "\(name) to become healthy with the new configuration",
                because: rolloutProgress,
                .rollingOut,
                recheckAfter: .milliseconds(200)
            )
        }
        if let fault = faultOnProbation(member), record.hasOutdatedConfig(member.record),
            !record.cannotUpdateInPlace(member.record)
        {
            let why = "\(name) \(fault), and the spec has changed since"
            return .act(.update(member: name), because: why, .rollingOut)
        }
        if let left = member.probationLeft(in: self), left > .zero {
            let what =
                member.observed.receivesClients
                ? "\(name) to stay healthy for \(probation.text)" : "\(name) to receive clients"
            let delay: Duration = member.observed.receivesClients ? left : .milliseconds(500)
            return .wait(
                for: what,
                because: rolloutProgress,
                .rollingOut,
                recheckAfter: min(delay, .seconds(2))
            )
        }
        guard voters.hasQuorum else { return nil }
        let why =
            "\(name) has been healthy for \(seconds(since: since)), and its data matches the other "
            + "members'"
        return compareData(since: since, except: findings.lost)
            ?? .act(.markUpdated(member: name), because: why, .rollingOut)
    }

    /// Why a member that serves at the moment may never pass its probation.
    private func faultOnProbation(_ member: MemberView) -> String? {
        let observed = member.observed
        guard observed.receivesClients else { return "gets no clients" }
        guard let since = observed.servingSince, let start = observed.startedAt,
            elapsed(since: since) < probation
        else { return nil }
        let hasExited = observed.exits.last.map { $0.cause != .stopped } ?? false
        return hasExited || since - start >= probation ? "does not serve steadily" : nil
    }
}

extension MemberView {
    /// Nil while it does not serve.
    func probationLeft(in cluster: ClusterView) -> Duration? {
        guard let since = observed.servingSince else { return nil }
        guard observed.receivesClients else { return cluster.probation }
        return cluster.probation
            - cluster.elapsed(since: max(since, observed.withoutClientsAt ?? since))
    }

    /// Once a member has run, `correctSettings` brings it the settings.
    fileprivate func needsRepair(by launch: MemberLaunchConfig) -> Bool {
        launch
            != (record.hasLog ? record.launch?.withSettings(of: launch.arguments) : record.launch)
    }

    /// The member would reject its data, whose version only a healthy cluster can lower.
    fileprivate func wouldBeDowngraded(by launch: MemberLaunchConfig) -> Bool {
        guard record.hasLog, let old = record.launch?.embeddedVersion else { return false }
        return launch.embeddedVersion?.isOfOlderLine(than: old) ?? false
    }

    /// Its exits suggest that it cannot run as configured, and no rollback applies.
    var failsOnItsConfiguration: Bool {
        guard !isLeaving, update == .current, record.launch != nil, !isRunning,
            observed.exits.streak > 1
        else { return false }
        return switch observed.exits.last?.cause {
        case .configuration, .binaryMissing: true
        // A negative code means that no process was created, so the flags were never tried.
        case .failed(let code, _): code >= 0
        // A member that has never run has nothing to lose.
        default: !record.hasLog
        }
    }
}
