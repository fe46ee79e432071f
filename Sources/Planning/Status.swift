package import ClusterAPI

/// The status of a cluster: a function of what was seen, what is planned and what the status was,
/// so that conditions keep the time since which they hold.
package func status(
    of seen: Observation,
    plan: Plan,
    failure: String?,
    previous: ClusterStatus?
) -> ClusterStatus {
    var status = ClusterStatus()
    status.conditions = previous?.conditions ?? []
    status.phase = plan.phase.rawValue
    status.observedGeneration = seen.generation
    status.updated = seen.now.wall
    status.plan = PlanStatus(
        next: plan.steps.first?.description,
        reason: failure ?? plan.reason,
        waitingFor: plan.waitingFor,
        blockedBy: plan.blockedBy
    )
    if case .read(let record) = seen.record {
        describe(record, seen, previous, &status)
    } else {
        // The evidence that there was a cluster outlives its record (safety rule 11).
        status.clusterID = previous?.clusterID
    }
    judge(seen, plan, failure, &status)
    status.backup = seen.backupStatus
    status.restore = seen.restoreStatus
    status.restores = seen.restoreHistory
    status.warnings = seen.specWarnings.isEmpty ? nil : seen.specWarnings
    status.judgeAuthentication(seen)
    status.judge(.backupHealthy, seen.backups.map(seen.backupHealth), at: seen.now.wall)
    status.judge(.restoreDrillPassed, seen.drillHealth, at: seen.now.wall)
    // Without another comparison the last one stands.
    if let verdict = seen.consistency { status.judge(.dataConsistent, verdict, at: seen.now.wall) }
    return status
}

extension Observation {
    /// What the last comparison of the voters' data has shown; nil where there was none.
    fileprivate var consistency: (status: Condition.Status, reason: String, message: String)? {
        guard case .read(let record) = record, let last = comparisons.last else { return nil }
        let revision = "at revision \(last.revision)"
        return switch last.verdict(voters: record.members.filter(\.isVoter).map(\.name)) {
        case .agreed: (.true, "Equal", "all voters' data hashes match \(revision)")
        case .minority(let names):
            (
                .false, "DataDiffers",
                "the data of \(names.joined(separator: ", ")) differs from the majority's "
                    + "\(revision)"
            )
        case .split:
            (.false, "DataDiverged", "no majority of voters has the same data hash \(revision)")
        case .stalled(let names):
            (
                .false, "DataDiverged",
                "writes after revision \(last.revision) are missing from "
                    + names.joined(separator: ", ")
            )
        case .undecided:
            (
                .unknown, "DataUncompared",
                "data hashes differ \(revision), and not all voters were compared"
            )
        case .unknown:
            (.unknown, "DataUncompared", "not all voters could be compared \(revision)")
        }
    }
}

extension ClusterStatus {
    /// Nil: there is nothing to be judged.
    fileprivate mutating func judge(
        _ type: Condition.Kind,
        _ verdict: (status: Condition.Status, reason: String, message: String)?,
        at now: Timestamp
    ) {
        guard let verdict else {
            conditions.removeAll { $0.type == type }
            return
        }
        set(type, verdict.status, reason: verdict.reason, message: verdict.message, at: now)
    }
}

private func describe(
    _ record: ClusterRecord,
    _ seen: Observation,
    _ previous: ClusterStatus?,
    _ status: inout ClusterStatus
) {
    let serving = seen.serving
    status.incarnation = record.incarnation
    status.lastDataLoss = record.lastDataLoss
    status.replicas = record.members.count
    status.readyReplicas = serving.count { member in
        !member.probe.isLearner && record.member(member.name)?.isVoter == true
    }
    status.revision = serving.compactMap(\.probe.revision).max()
    status.dbSize = serving.compactMap(\.probe.dbSize).max()
    status.version = serving.compactMap(\.probe.version).min()
    status.clusterID = record.phase == .planned ? nil : record.clusterID
    // Endpoints are public only once the cluster cannot be seeded again (safety rule 11).
    if record.phase == .bootstrapped {
        // A learner answers little.
        status.endpoints = record.members.filter(\.isVoter).map(\.clientURL)
    }
    let leaderID = seen.leaderID
    status.leader = record.members.first { $0.id != nil && $0.id == leaderID }?.name
    status.members = record.members.map { member in
        let observed = seen.members.first { $0.name == member.name }
        let old = previous?.members.first { $0.name == member.name }
        return describe(member, observed, old, record, seen, leaderID)
    }
}

private func describe(
    _ member: ClusterRecord.Member,
    _ observed: MemberObservation?,
    _ old: MemberStatus?,
    _ record: ClusterRecord,
    _ seen: Observation,
    _ leaderID: String?
) -> MemberStatus {
    var status = MemberStatus(
        name: member.name,
        id: member.id,
        since: seen.now.wall,
        slot: member.slot.number,
        clientURL: member.clientURL,
        peerURL: member.peerURL
    )
    guard let observed else { return status }
    status.health = health(of: observed, seen)
    status.message = message(of: observed)
    if let old, old.health == status.health { status.since = old.since }
    if observed.probe.isServing {
        status.role =
            observed.probe.isLearner || !member.isVoter
            ? .learner : member.id == leaderID ? .leader : .follower
    }
    status.version = observed.probe.version ?? old?.version
    status.dbSize = observed.probe.dbSize ?? old?.dbSize
    status.revision = observed.probe.revision ?? old?.revision
    status.revisionTime = observed.revisionTime(after: old, at: seen.now.wall)
    status.restarts = observed.restarts
    status.processID = observed.processID
    return status
}

private func health(of member: MemberObservation, _ seen: Observation) -> MemberStatus.Health {
    let since: Duration
    switch member.process {
    case .running(_, let start): since = start
    case .adopted: since = .zero
    case .foreign: return .unknown
    case .none: return .stopped
    }
    if seen.serving.contains(where: { $0.name == member.name }) { return .healthy }
    let failing = seen.now.monotonic - (member.failingSince ?? since)
    if failing >= seen.spec.healing.unhealthyAfter { return .unhealthy }
    return member.hasServed ? .notServing : .starting
}

private func message(of member: MemberObservation) -> String {
    if !member.probe.message.isEmpty, member.isRunning { return member.probe.message }
    if !member.isRunning, let exit = member.exits.last { return "\(exit.cause)" }
    return switch member.directory {
    case .damaged(let why), .foreign(let why), .unknown(let why): why
    case .misplaced(let owner): "the directory at its path belongs to \(owner)"
    case .intact, .empty, .gone, .aside: ""
    }
}

/// The conditions, each with the reason that programs may compare.
private func judge(
    _ seen: Observation,
    _ plan: Plan,
    _ failure: String?,
    _ status: inout ClusterStatus
) {
    let now = seen.now.wall
    let voters = seen.memberList?.voters ?? seen.recordedVoters
    let own = status.members.filter { $0.health == .healthy && $0.role != .learner }.count
    let healthy = own + seen.servingStrangers.count
    let quorum = voters > 0 && healthy > voters / 2
    // Who does not let us in may serve for all that we know.
    let closed = seen.members.count { $0.isRunning && $0.probe.verdict == .refusedMe }
    let mayServe = !quorum && closed > 0 && healthy + closed > voters / 2
    let count =
        "\(healthy) of \(voters) members are healthy"
        + (mayServe
            ? "; the operator only restarts exited members, because \(seen.refusal ?? "")" : "")
    let stopped = [.stopped, .hibernated, .deleting].contains(plan.phase)

    status.set(
        .quorumHealthy,
        quorum ? .true : mayServe ? .unknown : .false,
        reason: quorum ? "Quorum" : mayServe ? "Refused" : "NoQuorum",
        message: count,
        at: now
    )
    let available = quorum && own > 0 && !status.endpoints.isEmpty
    if available, let alarm = seen.quotaAlarm {
        status.set(.available, .false, reason: alarm.reason, message: alarm.message, at: now)
    } else {
        status.set(
            .available,
            available ? .true : mayServe ? .unknown : .false,
            reason: available
                ? "Serving" : stopped ? plan.phase.rawValue : mayServe ? "Refused" : "NotServing",
            message: count,
            at: now
        )
    }

    let degraded = plan.notes.first { $0.weight == .degraded } ?? seen.quotaAlarm
    var messages = plan.notes.filter { $0.weight == .degraded }.map(\.message)
    if messages.isEmpty, let degraded { messages = [degraded.message] }
    if let failure {
        status.set(.degraded, .true, reason: "StepFailed", message: failure, at: now)
    } else if let degraded {
        status.set(
            .degraded,
            .true,
            reason: degraded.reason,
            message: messages.joined(separator: "; "),
            at: now
        )
    } else if status.endpoints.isEmpty || stopped || healthy == voters {
        status.set(.degraded, .false, reason: "AsExpected", message: "", at: now)
    } else {
        status.set(.degraded, .true, reason: "MembersNotServing", message: count, at: now)
    }

    status.set(
        .progressing,
        plan.isChanging ? .true : .false,
        reason: plan.phase.rawValue,
        message: plan.waitingFor.map { "waiting for \($0)" }
            ?? plan.steps.first.map(\.description) ?? "",
        at: now
    )
    let spec: (missing: Condition.Status, reason: String, message: String) =
        if let missing = seen.missing {
            (.true, "Vanished", absence(missing, seen.spec))
        } else if let why = seen.outOfReach {
            (
                .unknown, "OutOfReach",
                "cannot check whether a spec file declares this cluster (\(why)); its members keep "
                    + "running"
            )
        } else {
            (.false, "Declared", "")
        }
    status.set(
        .specMissing,
        spec.missing,
        reason: spec.reason,
        message: spec.message,
        at: now
    )

    // What the user has to do something about comes first, what needs but time last.
    let unmet = plan.notes.first { $0.weight == .unmet }
    let underway = plan.notes.first { $0.weight == .underway }
    let hindrance = unmet ?? degraded ?? underway
    let isSettled = hindrance == nil && failure == nil && !seen.isBeingRebuilt
    let ready = available && healthy == voters && isSettled
    let why = (
        reason: hindrance?.reason ?? plan.phase.rawValue,
        message: hindrance?.message ?? failure ?? plan.reason
    )
    status.set(
        .ready,
        ready ? .true : .false,
        reason: ready ? "AsSpecified" : why.reason,
        message: ready ? count : why.message,
        at: now
    )
}

extension Observation {
    /// Set while the NOSPACE alarm makes the cluster reject puts.
    package var quotaAlarm: Note? {
        guard alarms.contains(where: { $0.kind == .noSpace }) else { return nil }
        let message =
            "the database reached its quota (NOSPACE), and puts are rejected until space is freed; "
            + "if this recurs, raise spec.storage.quota or delete keys"
        return Note(.degraded, "NoSpace", message)
    }

    /// A restore or recovery is due or in progress. Its first steps find all members healthy.
    fileprivate var isBeingRebuilt: Bool {
        guard case .read(let record) = record else { return false }
        return record.recovery != nil || wantedRestore(self) != nil
    }

    fileprivate var recordedVoters: Int {
        guard case .read(let record) = record else { return 0 }
        return record.members.filter(\.isVoter).count + (record.strangers?.count ?? 0)
    }
}

/// What a vanished spec means for this cluster.
private func absence(_ missing: SpecMissing, _ spec: ClusterSpec) -> String {
    let fact = "no spec file declares this cluster"
    guard spec.deletionPolicy == .delete else {
        return "\(fact); its members keep running and its data is kept"
    }
    guard missing.sourceReadable, missing.vanishedTogether <= 1 else {
        return "\(fact); its members keep running, because the removal may be an accident"
    }
    return "\(fact), and spec.deletionPolicy is Delete: 10 minutes after this was detected, its "
        + "members are stopped and its data is moved to the trash, unless a spec file declares it "
        + "again"
}
