package import ClusterAPI

package typealias ConditionValue = (status: Condition.Status, reason: Reason, message: String)

extension ClusterStatus {
    package mutating func set(
        _ type: Condition.Kind,
        _ status: Condition.Status,
        reason: Reason,
        message: String,
        at now: Timestamp
    ) {
        set(type, status, reason: reason.rawValue, message: message, at: now)
    }

    /// Nil removes the condition.
    mutating func set(_ type: Condition.Kind, _ value: ConditionValue?, at now: Timestamp) {
        guard let value else { return conditions.removeAll { $0.type == type } }
        set(type, value.status, reason: value.reason, message: value.message, at: now)
    }

    /// Sets the conditions that every cluster has. The members and endpoints must be set already.
    mutating func setConditions(
        _ seen: Observation,
        _ plan: Plan,
        _ failure: String?,
        _ waited: [Wait.Cause: Duration]
    ) {
        let now = seen.now.wall
        let isExternal = seen.spec.isExternal
        let voters = isExternal ? members.count : seen.memberList?.voters ?? seen.recordedVoters
        let managed = members.count { $0.health == .healthy && $0.role != .learner }
        let healthy = managed + seen.servingUnmanagedIDs.count
        let hasQuorum =
            isExternal ? healthy > 0 : voters > 0 && VoterSet.isMajority(healthy, of: voters)
        // A member that rejects the operator's credentials may be serving clients.
        let denied = seen.members.count { $0.isRunning && $0.probe.verdict == .denied }
        let mayServe =
            !hasQuorum && denied > 0
            && (isExternal || VoterSet.isMajority(healthy + denied, of: voters))
        var health = "\(healthy) of \(voters) members are healthy"
        if isExternal {
            let others = (seen.confirmedList?.voters ?? 0) - voters
            if others > 0 { health += "; the operator has no working URL for \(others) more" }
        } else if mayServe, let lockout = seen.lockout {
            health =
                "the members may be serving clients, but the operator only restarts those that "
                + "exit, because \(lockout.message)"
        } else if mayServe {
            health += "; the operator only restarts exited members, because \(seen.refusal ?? "")"
        }
        let isStopped = [.stopped, .hibernated, .deleting].contains(plan.phase)
        let isStandby = plan.phase == .standby
        if isStandby, healthy == 0 { health = "a standby runs no members until it is promoted" }
        let phase = plan.phase.rawValue
        let unserved: Condition.Status = mayServe ? .unknown : .false

        let lack: Reason = mayServe ? .refused : .noQuorum
        set(
            .quorumHealthy,
            hasQuorum ? (.true, .quorum, health) : (unserved, lack, health),
            at: now
        )

        let isAvailable = hasQuorum && managed > 0 && !endpoints.isEmpty
        if isAvailable {
            set(.available, seen.obstacleForClients ?? (.true, .serving, health), at: now)
        } else if isStopped || isStandby {
            set(.available, unserved, reason: phase, message: health, at: now)
        } else {
            set(.available, (unserved, mayServe ? .refused : .notServing, health), at: now)
        }

        let faults = plan.notes.filter { $0.weight == .degraded }
        // A member with one of these still serves, so any other problem names the condition.
        let lesser: [Reason] = [.slowDisk, .tooManyConnections]
        var problems = faults.filter { !lesser.contains($0.reason) }
        problems += faults.filter { lesser.contains($0.reason) }
        if problems.isEmpty, let alarm = seen.quotaAlarm { problems = [alarm] }
        let degraded: ConditionValue =
            if let failure {
                (.true, .stepFailed, failure)
            } else if let first = problems.first {
                (.true, first.reason, problems.summary(seen))
            } else if endpoints.isEmpty || isStopped || healthy == voters {
                (.false, .asExpected, "")
            } else {
                (.true, .membersNotServing, health)
            }
        set(.degraded, degraded, at: now)

        let next = plan.waitingFor.map { "waiting for \($0)" } ?? plan.steps.first?.description
        // Following its source is a standby's steady state.
        let isSteady = isStandby && !plan.notes.contains { $0.weight == .underway }
        set(
            .progressing,
            plan.isChanging && !isSteady ? .true : .false,
            reason: phase,
            message: isSteady ? "" : next ?? "",
            at: now
        )
        set(.specMissing, seen.specMissing, at: now)

        // Notes that need a user come first, and those that need only time last.
        let blocker =
            plan.notes.first { $0.weight == .unmet } ?? problems.first
            ?? plan.notes.first { $0.remedy == .admitPod }
            ?? plan.notes.first { $0.weight == .underway }
        if let blocker {
            set(.ready, (.false, blocker.reason, seen.earlyMessage(of: blocker)), at: now)
        } else if isAvailable, healthy == voters || isExternal, failure == nil, !seen.isBeingRebuilt
        {
            set(.ready, (.true, .asSpecified, health), at: now)
        } else if isStandby, standby?.synced != nil, failure == nil, seen.promotionAsked == nil {
            set(.ready, .true, reason: phase, message: "ready to be promoted", at: now)
        } else {
            set(.ready, .false, reason: phase, message: failure ?? plan.reason, at: now)
        }
        let isAtRest = isStopped && !plan.isChanging || plan.phase == .paused
        let isSettled = isAtRest || condition(.ready)?.status == .true
        // A cluster that is ready or at rest is stalled only by problems that need a user.
        let urgent = Set(plan.notes.filter(\.isForUser).map(\.reason))
        let waits = plan.waits(seen, failure: failure).filter { wait in
            let reason = wait.cause.reason
            let isRefusal = reason == plan.blockedBy && condition(.ready)?.status != .true
            return !isSettled || urgent.contains(reason) || isRefusal
        }
        var overdue = waits.first { waited[$0.cause] ?? .zero >= $0.deadline }
        // The wait for a whole rollout is older than the one that explains it.
        if overdue?.isUnderway == true, overdue?.remedy == .investigate {
            overdue = waits.first { $0.remedy != .investigate } ?? overdue
        }
        setReconcilingAndStalled(overdue, seen, isAtRest: isAtRest)
        // A wait cannot be expected to end by itself once its time has run out, or if the members
        // need a user.
        let needsUser = !isAvailable && overdue?.needsUser == true
        if let overdue, overdue.deadline > .zero || needsUser, plan.steps.isEmpty,
            plan.blockedBy == nil
        {
            self.plan?.waitingFor = nil
            self.plan?.blockedBy = overdue.cause.reason.rawValue
            self.plan?.reason = seen.advised(overdue.message, overdue.remedy)
        }
    }

    /// Sets `Reconciling` and `Stalled`, which distinguish a cluster that is not ready yet from one
    /// that needs a user.
    private mutating func setReconcilingAndStalled(
        _ overdue: Wait?,
        _ seen: Observation,
        isAtRest: Bool
    ) {
        guard let ready = condition(.ready) else { return }
        let now = seen.now.wall
        if let overdue {
            let runbook = overdue.remedy.runbook.map { "; see Troubleshooting.md#\($0)" } ?? ""
            let message = seen.advised(overdue.message, overdue.remedy) + runbook
            return markStalled(reason: overdue.cause.reason.rawValue, message: message, at: now)
        }
        if ready.status == .true || isAtRest {
            set(.reconciling, .false, reason: ready.reason, message: "", at: now)
        } else {
            set(.reconciling, .true, reason: ready.reason, message: ready.message, at: now)
        }
        set(.stalled, (.false, .asExpected, ""), at: now)
    }

    package mutating func markStalled(reason: String, message: String, at now: Timestamp) {
        set(.reconciling, .false, reason: reason, message: "", at: now)
        set(.stalled, .true, reason: reason, message: message, at: now)
    }
}

extension [Note] {
    /// Omits any message that is a prefix of another.
    fileprivate func summary(_ seen: Observation) -> String {
        filter { note in !contains { $0.message.hasPrefix("\(note.message); ") } }
            .map(seen.earlyMessage).joined(separator: "; ")
    }
}

extension Observation {
    /// The result of the last hash comparison; nil if there was none.
    var consistency: ConditionValue? {
        guard case .read(let record) = record, let last = comparisons.last else { return nil }
        let revision = "at revision \(last.revision)"
        return switch last.verdict(voters: record.members.filter(\.isVoter).map(\.name)) {
        case .agreed: (.true, .equal, "all voters' data hashes match \(revision)")
        case .minority(let names):
            (
                .false, .dataDiffers,
                "the data of \(names.joined(separator: ", ")) differs from the majority's "
                    + "\(revision)"
            )
        case .split:
            (.false, .dataDiverged, "no majority of voters has the same data hash \(revision)")
        case .stalled(let names):
            (
                .false, .dataDiverged,
                "writes after revision \(last.revision) are missing from "
                    + names.joined(separator: ", ")
            )
        case .undecided:
            (
                .unknown, .dataUncompared,
                "data hashes differ \(revision), and not all voters were compared"
            )
        case .unknown:
            (.unknown, .dataUncompared, "not all voters could be compared \(revision)")
        }
    }

    /// Why a client may be unable to write, although a quorum serves.
    fileprivate var obstacleForClients: ConditionValue? {
        if let serviceAbsence { return (.false, .notServing, serviceAbsence) }
        if let quotaAlarm { return (.false, quotaAlarm.reason, quotaAlarm.message) }
        let voters = serving.filter { !$0.probe.isLearner }
        if let first = voters.first, !voters.contains(where: \.receivesClients) {
            let why = "no member's Pod is ready, so the Service has no endpoint"
            return (.false, .notServing, why + (first.podFault.map { ": \($0)" } ?? ""))
        }
        // The operator's own connections outlast a certificate.
        return certificateExpiry.map { expiry in
            (.unknown, .certificatesExpired, "a certificate expired at \(expiry)")
        }
    }

    /// Set while the NOSPACE alarm makes the cluster reject puts.
    package var quotaAlarm: Note? {
        guard alarms.contains(where: { $0.kind == .noSpace }) else { return nil }
        let quota = spec.isExternal ? "--quota-backend-bytes" : "spec.storage.quota"
        let message =
            "the database reached its quota (NOSPACE), and puts are rejected until space is freed; "
            + "if this recurs, raise \(quota) or delete keys"
        return Note(.degraded, .noSpace, message)
    }

    /// A restore or recovery is due or in progress. Its first steps find all members healthy.
    fileprivate var isBeingRebuilt: Bool {
        guard case .read(let record) = record else { return false }
        return record.activity.recovery != nil || ClusterView(record, self).wantedRestore != nil
    }

    fileprivate var recordedVoters: Int {
        guard case .read(let record) = record else { return 0 }
        return record.members.filter(\.isVoter).count + (record.unmanagedVoters?.count ?? 0)
    }

    fileprivate var specMissing: ConditionValue {
        if let missing { return (.true, .vanished, consequence(of: missing)) }
        guard let outOfReach else { return (.false, .declared, "") }
        let message =
            "cannot check whether a spec file declares this cluster (\(outOfReach)); its members "
            + "keep running"
        return (.unknown, .outOfReach, message)
    }

    private func consequence(of missing: SpecMissing) -> String {
        let fact = "no spec file declares this cluster"
        var known: ClusterRecord?
        if case .read(let stored) = record { known = stored }
        switch missing.verdict(spec, known) {
        case .retain: return "\(fact); its members keep running and its data is kept"
        case .held(let why): return "\(fact); its members keep running, because \(why)"
        case .pending, .due:
            return
                "\(fact), and spec.deletionPolicy is Delete: 10 minutes after this was detected, "
                + "its members are stopped and its data is moved to the trash, unless a spec file "
                + "declares it again"
        }
    }
}
