import ClusterAPI
import ClusterModel

/// The one safety gate: `Planner` runs no proposal that it has not allowed.
///
/// A step may take a member out of service only if the other voters keep a quorum, and only when no
/// other voter is still returning from a disruption (safety rule 13, one disruption). These are all
/// the exceptions:
///
/// - Every member stops for `down`, `replicas: 0`, a deletion, a restore or a recovery.
/// - A member stops if it runs on another member's directory.
/// - A stop that has begun is completed.
/// - A cluster of one or two members restarts in place for a rollout.
/// - A failing member restarts with other settings, or for a rollback, unless a voter is in the
///   way (`voterInTheWay`).
/// - A rollback does not wait for another voter to return.
/// - When no voter serves, a member that is reachable but silent, or lacks new CAs, is restarted.
/// - A fully healthy cluster is defragmented even if it is too small to serve meanwhile.
struct DisruptionBudget {
    enum Verdict {
        case allowed
        /// The note is for the user; there is none if the obstacle is brief or already reported.
        case refused(Note?)
        /// The voters' data hashes must be compared first.
        case compareFirst(reason: String)
        case awaitingData(Note)
    }

    let cluster: ClusterView
    let findings: Findings

    init(_ cluster: ClusterView, _ findings: Findings) {
        self.cluster = cluster
        self.findings = findings
    }

    private var voters: VoterSet { cluster.voters }

    func verdict(on proposal: Proposal) -> Verdict {
        let plan = proposal.plan
        guard plan.steps.count(where: \.isDisruptive) <= 1 else { return .refused(nil) }
        if let goal = proposal.goal, let refusal = refusal(of: goal, because: plan.reason) {
            return refusal
        }
        for step in plan.steps {
            guard step.operation.map(cluster.record.activity.permits) ?? true else {
                return .refused(nil)
            }
            let objection =
                refusal(of: step, because: plan.reason)
                ?? DataCheck(before: step, cluster)?.objection(lost: findings.lost)
            if let objection { return objection }
        }
        return .allowed
    }

    /// Nil if the step is allowed.
    private func refusal(of step: Step, because reason: String) -> Verdict? {
        switch step {
        case .stop(let names): require(names.allSatisfy { cluster.member($0).map(mayStop) == true })
        case .renewPod(let name): judge(name) { require(!$0.observed.mayBeRunning || mayStop($0)) }
        case .discard: require(mayDiscard)
        case .trash(let name): judge(name) { require(mayTrash($0)) }
        case .restart(let name): judge(name) { refusal(toRestart: $0, because: reason) }
        case .update(let name): judge(name, refusal(toUpdate:))
        case .correctSettings(let name): judge(name) { refusal(toCorrect: $0, because: reason) }
        case .rollBack(let name, _): judge(name) { require(mayRollBack($0)) }
        case .defragment(let name): judge(name, refusal(toDefragment:))
        case .external(.defragment), .external(.disarmNoSpace):
            require(
                ExternalVoters(cluster.seen.endpoints, cluster.record)?.areHealthy == true
                    && !cluster.seen.alarms.contains { $0.kind == .corrupt }
            )
        case .moveLeader:
            require(voters.hasQuorum && !isVoterReturning(besides: cluster.leader))
        case .remove(let id): refusal(toRemove: id, because: reason)
        case .markForRemoval(let name, let departure):
            judge(name) { refusal(toMark: $0, departure) }
        case .allocateMember: refusalToAddMember
        case .enableDowngrade, .setAdoptionStage(.switching), .setAdoptionStage(.retiring):
            rolloutBlocker.map(holdRollout)
        case .retirePod(let name): refusal(toRetire: name)
        // A disruptive step that is not listed above is never allowed.
        default: require(!step.isDisruptive)
        }
    }

    func require(_ condition: Bool) -> Verdict? { condition ? nil : .refused(nil) }

    private func judge(_ name: String, _ refusal: (MemberView) -> Verdict?) -> Verdict? {
        guard let member = cluster.member(name) else { return .refused(nil) }
        return refusal(member)
    }

    /// Whether another voter is stopping, was stopped recently, or is starting.
    func isVoterReturning(besides member: MemberView? = nil) -> Bool {
        cluster.members.contains { voter in
            guard voter.votes, voter.name != member?.name else { return false }
            if voter.observed.isStopping { return !voter.isStuck }
            if voter.isRunning {
                // Its Pod may be terminating.
                return voter.health == .starting || voter.absence?.isTransient == true
            }
            if voter.health == .unreachable {
                return !cluster.isUnreachable(voter, for: cluster.spec.healing.unhealthyAfter)
            }
            guard let stoppedAt = voter.observed.stoppedAt else { return false }
            return cluster.elapsed(since: stoppedAt) < cluster.spec.healing.unhealthyAfter
        }
    }

    // MARK: - Stops and files

    private func mayStop(_ member: MemberView) -> Bool {
        if !cluster.isMeantToRun || cluster.record.activity.recovery != nil { return true }
        return member.directoryOwner != nil || isUnlisted(member)
    }

    private func isUnlisted(_ member: MemberView) -> Bool {
        member.isLeaving && voters.hasQuorum && cluster.list?.entry(member.id) == nil
    }

    /// Data that a process holds is never moved (safety rule 12, proven stopped).
    private var mayDiscard: Bool {
        cluster.record.desired == .deleted && cluster.members.allSatisfy(isAtRest)
    }

    /// An unreachable member cannot be stopped, but its removal has fenced it.
    private func mayTrash(_ member: MemberView) -> Bool {
        // No quorum can remove it, and the recovered cluster will not list it.
        if member.hasNoPlace, cluster.hasLostQuorum { return true }
        return isUnlisted(member) && (isAtRest(member) || member.observed.process == .unreachable)
            && findings.blocked[member.name]?.reason != .foreignData
    }

    private func isAtRest(_ member: MemberView) -> Bool {
        member.observed.process == .none || member.owner == .adopted
    }

    // MARK: - Restarts

    private func refusal(toRestart member: MemberView, because reason: String) -> Verdict? {
        if member.observed.isStopping { return nil }
        if cluster.list == nil {
            // A learner never campaigns, so it names its last leader even when that is gone.
            let isDown = cluster.seen.serving.allSatisfy(\.probe.isLearner)
            let isSilent = member.observed.silentSince != nil
            guard isDown, isSilent || cluster.needsRestartForNewTrust(member) else {
                return .refused(nil)
            }
        } else if !member.record.isVoter, !voters.contains(member.id) {
            return nil
        } else if !voters.hasQuorum(without: member.id) {
            let why = "not restarting it, because the other voters are not a healthy quorum"
            return hold(member, .memberUnhealthy, "\(reason); \(why)")
        }
        if isVoterReturning(besides: member) { return .refused(nil) }
        return cluster.seen.fleet.suspicion.map { suspicion in
            hold(member, .observerSuspect, "\(reason); not restarting it: \(suspicion)")
        }
    }

    private func refusal(toUpdate member: MemberView) -> Verdict? {
        if member.isRunning, member.observed.isStopping, member.record.next != nil { return nil }
        // A recorded update is completed, and rolled back if it fails.
        let canReturn =
            !cluster.seen.strandedMembers.contains(member.name) || member.update == .pending
        return refusalToRollOut ?? refusalOfNextPod
            ?? require(canReturn && mayRestartInPlace(member))
    }

    /// Nothing has been touched, so the rollout goes on as soon as the API server accepts the Pod.
    private var refusalOfNextPod: Verdict? {
        guard let refusal = cluster.seen.successorRefusal else { return nil }
        let message =
            "\(cluster.rolloutProgress); waiting for the API server to accept the new Pod: "
            + refusal.message
        var note = Note(.underway, .rolloutHeld, message)
        note.remedy = refusal.isTransient ? .asStated : .admitPod
        return .refused(note)
    }

    private func mayRollBack(_ member: MemberView) -> Bool {
        !member.isRunning || member.observed.isStopping || mayRestartInPlace(member)
            || cluster.isFailingByItself(member) && cluster.voterInTheWay(ofStopping: member) == nil
    }

    private func refusal(toCorrect member: MemberView, because reason: String) -> Verdict? {
        guard cluster.isFailingByItself(member) else { return .refused(nil) }
        if let other = cluster.memberOnTrial(before: member) {
            let message = "\(reason); waiting for \(other.name) to serve with the spec's settings"
            return .refused(Note(.underway, .rolloutHeld, message, member: member.name))
        }
        guard member.isRunning else { return nil }
        if isVoterReturning(besides: member) { return .refused(nil) }
        guard let voter = cluster.voterInTheWay(ofStopping: member) else { return nil }
        let why = "not restarting it while \(voter) does not serve either"
        var note = Note(.degraded, .memberUnhealthy, "\(reason); \(why)", member: member.name)
        // Ephemeral data would go with the Pod.
        if !cluster.spec.storage.isEphemeral, let id = member.observed.processID {
            note.remedy = .stopMember(member.name, processID: id)
        }
        // Advice for one member at a time.
        let isFirst = !findings.notes.contains {
            if case .stopMember = $0.remedy { true } else { false }
        }
        return .refused(isFirst ? note : nil)
    }

    /// The others keep a quorum, or the spec asks for too few members for that. A brief outage
    /// harms clients less than a replacement, which changes their endpoints.
    ///
    /// No member joins while the only one is on probation, which cannot end without clients.
    private func mayRestartInPlace(_ member: MemberView) -> Bool {
        let isSmall = !VoterSet.toleratesFailure(max(cluster.spec.replicas, voters.count))
        let cannotGrow =
            voters.count == 1 && member.update == .probation && !member.observed.receivesClients
        return voters.hasQuorum(without: member.id)
            || (isSmall || cannotGrow) && voters.isFullyHealthy
    }

    /// A member does not respond while it is defragmented.
    private func refusal(toDefragment member: MemberView) -> Verdict? {
        guard voters.isFullyHealthy || voters.hasQuorum(without: member.id) else {
            let message =
                "the database is over its quota, but cannot be defragmented while only "
                + voters.summary
            return .refused(Note(.degraded, .noSpace, message))
        }
        return require(!isVoterReturning())
    }

    /// A rollout is optional, so it needs a cluster with nothing else wrong or in progress.
    var refusalToRollOut: Verdict? {
        if let blocker = rolloutBlocker { return holdRollout(blocker) }
        return cluster.awaitsDowngrade ? holdRollout("for etcd to lower the storage version") : nil
    }

    func holdRollout(_ blocker: String) -> Verdict {
        .refused(Note(.underway, .rolloutHeld, "\(cluster.rolloutProgress); waiting \(blocker)"))
    }

    var rolloutBlocker: String? {
        if let edit = cluster.editAwaitingBackup { return "for a backup because \(edit) changed" }
        let target = cluster.record.rollout?.target ?? cluster.record.applied
        if cluster.lackOfCertificates(for: target.spec) != nil { return "for usable certificates" }
        guard let list = cluster.list else { return "for a quorum to confirm the member list" }
        if let name = findings.blocked.keys.min() {
            return "for the problem with \(name) to be resolved"
        }
        if let member = cluster.members.first(where: { $0.absence != nil }) {
            return "for \(member.name) to be reachable"
        }
        guard voters.isFullyHealthy else {
            return "for all voters to be healthy (\(voters.healthy.count) of \(voters.count) are)"
        }
        guard !list.entries.contains(where: \.isLearner),
            cluster.members.allSatisfy({ $0.lifecycle == .voter })
        else { return "for a membership change to finish" }
        if cluster.leaderID == nil { return "for a leader" }
        if isVoterReturning() { return "for the previous member to become healthy" }
        let alarm = cluster.seen.alarms.first { $0.kind != .noSpace || !cluster.raisesQuota }
        if let alarm { return "for the \(alarm.kind.rawValue) alarm to be disarmed" }
        return cluster.seen.fleet.suspicion.map { "because \($0)" }
    }

    func hold(_ member: MemberView, _ reason: Reason, _ message: String) -> Verdict {
        .refused(Note(.degraded, reason, message, member: member.name))
    }
}
