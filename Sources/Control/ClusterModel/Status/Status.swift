package import ClusterAPI

/// Computes a cluster's status from the observation and the plan. The previous status is needed so
/// that conditions keep their transition times.
///
/// - Parameter waited: From `WaitClock`. A wait that it lacks has just begun.
package func status(
    of seen: Observation,
    plan: Plan,
    failure: String?,
    previous: ClusterStatus?,
    waited: [Wait.Cause: Duration] = [:]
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
        blockedBy: plan.blockedBy?.rawValue
    )
    status.plan?.restoreCaveat = plan.restoreCaveat
    status.plan?.jobs = plan.jobs.isEmpty ? nil : plan.jobs.map(\.description)
    if case .read(let record) = seen.record {
        describe(record, seen, previous, &status)
    } else {
        // Keep the ID as evidence that a cluster existed if its record is lost (safety rule 11).
        status.clusterID = previous?.clusterID
    }
    status.standby = StandbyView(seen)?.status
    status.setConditions(seen, plan, failure, waited)
    status.replacement = plan.replacement
    status.backup = seen.backupStatus
    status.restore = seen.restoreStatus
    if let wait = plan.notes.first(where: { $0.reason == .restoreWaiting }),
        status.restore?.phase == .preparing
    {
        status.restore?.message = wait.message
    }
    status.restores = seen.restoreHistory
    let lasting: [Reason] = [
        .compactionDisabled, .memoryPressure, .defragmentationFailed, .defragmentationHeld,
        .defragmentationInterrupts,
    ]
    let warnings = seen.warnings + plan.notes.filter { lasting.contains($0.reason) }.map(\.message)
    status.warnings = warnings.isEmpty ? nil : warnings
    status.auth = seen.authStatus
    status.tls = seen.tlsStatus
    status.adoption = seen.adoptionStatus(plan)
    status.set(.certificatesValid, seen.certificateHealth, at: seen.now.wall)
    status.set(.backupHealthy, seen.backups.map(seen.backupHealth), at: seen.now.wall)
    status.set(.restoreDrillPassed, seen.drillHealth, at: seen.now.wall)
    // Without a new comparison, the condition keeps its last value.
    if let verdict = seen.consistency { status.set(.dataConsistent, verdict, at: seen.now.wall) }
    return status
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
    status.clusterID =
        record.activity.hasStarted && !record.clusterID.isEmpty ? record.clusterID : nil
    // Endpoints are public only once the cluster cannot be seeded again (safety rule 11).
    if record.activity.hasBootstrapped, !seen.withholdsEndpoints(after: previous) {
        // Learners reject most requests.
        status.endpoints = record.members.filter(\.isVoter).map(\.clientURL)
    }
    let leaderID = seen.leaderID
    status.leader = record.members.first { $0.id != nil && $0.id == leaderID }?.name
    status.members = record.members.map { member in
        let observed = seen.member(member.name)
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
    _ leaderID: EtcdMemberID?
) -> MemberStatus {
    var status = MemberStatus(
        name: member.name,
        id: member.id?.description,
        since: seen.now.wall,
        slot: member.slot.number,
        clientURL: member.clientURL,
        peerURL: member.peerURL
    )
    status.metricsURL = record.metricsURL(of: member)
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
    status.release = observed.release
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
    case .unreachable:
        guard member.isRunning else { return .unknown }
        since = .zero
    }
    if seen.serving.contains(where: { $0.name == member.name }) { return .healthy }
    let failing = seen.now.monotonic - (member.failingWithoutProgressSince ?? since)
    if failing >= seen.spec.healing.unhealthyAfter { return .unhealthy }
    return member.hasServed ? .notServing : .starting
}

private func message(of member: MemberObservation) -> String {
    if !member.probe.message.isEmpty, member.isRunning { return member.probe.message }
    if member.process != .unreachable, !member.isRunning, let exit = member.exits.last {
        return "\(exit.cause)"
    }
    return switch member.directory {
    case .damaged(let why), .foreign(let why), .unknown(let why): why
    case .misplaced(let owner): "the directory at its path belongs to \(owner)"
    case .unreachable(let absence): absence.message
    case .intact, .empty, .gone, .aside: ""
    }
}
