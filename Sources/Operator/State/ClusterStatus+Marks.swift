package import ClusterAPI
import Planning

/// What is known of a cluster without a look at it.
extension ClusterStatus {
    /// What is true after every process has ended, for `get` while no operator looks.
    mutating func markStopped(at now: Timestamp) {
        phase = Plan.Phase.stopped.rawValue
        let message = "`down` was requested"
        mark(.stopped, .false, reason: phase, message: message, at: now)
        for index in members.indices { members[index].processID = nil }
        plan = PlanStatus(reason: message)
    }

    /// What is left to say when the operator's last look does not come back.
    mutating func markStuck(since began: Timestamp, at now: Timestamp) {
        phase = "Unknown"
        let reason = "OperatorStuck"
        let message =
            "the reconcile that began at \(began) is stuck; check `dmesg` for a hung disk. Until "
            + "it finishes, member health is unknown and no member is healed"
        mark(.unknown, .unknown, reason: reason, message: message, at: now)
        set(.degraded, .true, reason: reason, message: message, at: now)
        plan = PlanStatus(reason: message, blockedBy: reason)
    }

    /// What the process table tells while no operator looks: who has ended serves nobody.
    package mutating func markEnded(at now: Timestamp, unless exists: (Int32) -> Bool) {
        let gone = members.indices.filter { index in
            members[index].processID.map { !exists($0) } ?? false
        }
        if gone.isEmpty { return }
        for index in gone {
            if members[index].name == leader { leader = nil }
            members[index].health = .stopped
            members[index].role = .unknown
            members[index].since = now
            members[index].processID = nil
            members[index].message = "the process exited after the last reconcile"
        }
        readyReplicas = members.count { $0.health == .healthy && $0.role != .learner }
        let message = "at most \(readyReplicas) of \(members.count) members are healthy"
        set(.ready, .false, reason: "MembersNotServing", message: message, at: now)
        set(.degraded, .true, reason: "MembersNotServing", message: message, at: now)
        // Only voters have endpoints, and none is published during bootstrap.
        let voters = endpoints.isEmpty ? members.count : endpoints.count
        guard readyReplicas * 2 <= voters else { return }
        set(.quorumHealthy, .false, reason: "NoQuorum", message: message, at: now)
        set(.available, .false, reason: "NotServing", message: message, at: now)
        // Any other phase says why it would not run under an operator either.
        let atWork: [Plan.Phase] = [.bootstrapping, .running, .recovering, .scaling, .rollingOut]
        guard atWork.map(\.rawValue).contains(phase), members.allSatisfy({ $0.health == .stopped })
        else { return }
        phase = Plan.Phase.stopped.rawValue
        set(.progressing, .false, reason: phase, message: "", at: now)
        plan = PlanStatus(
            reason: "all members have exited",
            waitingFor: "an operator to start them"
        )
    }

    private mutating func mark(
        _ health: MemberStatus.Health,
        _ verdict: Condition.Status,
        reason: String,
        message: String,
        at now: Timestamp
    ) {
        updated = now
        readyReplicas = 0
        leader = nil
        for index in members.indices {
            if members[index].health != health { members[index].since = now }
            members[index].health = health
            members[index].role = .unknown
        }
        for kind in [Condition.Kind.ready, .available, .quorumHealthy] {
            set(kind, verdict, reason: reason, message: message, at: now)
        }
    }
}
