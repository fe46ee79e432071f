package import ClusterAPI

/// How far a cluster is from the spec that the operator accepted last.
package enum RolloutProgress: Hashable, Sendable {
    /// `problems` need attention although the spec is met, as failing backups do.
    case complete(generation: Int64, problems: [String] = [])
    /// The spec will not be met until a user acts.
    case failed(String)
    /// A step is overdue or refused, but the operator keeps trying.
    case stalled(String)
    case waiting(String)

    /// - Parameter isCurrent: The operator is at work, and the processes in the status still run.
    package init(_ record: ClusterRecord, _ status: ClusterStatus, isCurrent: Bool) {
        let generation = record.accepted.metadata.generation
        let ready = status.condition(.ready)
        let reason = ready?.status == .true ? nil : ready.flatMap { Reason(rawValue: $0.reason) }
        let message = ready?.message ?? status.phase
        let unobserved = RolloutProgress.waiting(
            "waiting for the operator to reconcile the cluster"
        )
        let restore = record.unfinishedRestore
        let failure = status.restore.flatMap { $0.phase == .failed ? $0 : nil }
        let ignored: [String] = record.spentRestoreWarning.map { [$0] } ?? []
        // A cluster is Ready until its first member stops.
        let isStopping = record.accepted.spec.replicas == 0 && record.activity.permits(.shutdown)
        if status.observedGeneration < generation {
            self = unobserved
        } else if let failure, failure.id == restore {
            self = .failed("cannot start restore \(failure.id): \(failure.message)")
        } else if restore != nil, reason == .restoreFailed {
            self = .failed(message)
        } else if reason == .rolloutHalted || reason == .restoreIgnored {
            self = .failed(message)
        } else if status.phase == Plan.Phase.paused.rawValue,
            restore != nil || isStopping || ready?.status != .true
        {
            self = .waiting("the cluster is paused; set spec.paused to false to continue")
        } else if let restore, (ready?.status ?? .true) == .true || status.isAtRest {
            // A restore also runs on a cluster that is down or hibernated.
            self = .waiting(record.waitOfStoppedRestore ?? "waiting for restore \(restore)")
        } else if status.phase == Plan.Phase.stopped.rawValue, record.desired != .up {
            let command = "etcd-operator up \(record.cluster.argument)"
            self = .failed("the cluster is down; start it with `\(command)`")
        } else if status.phase == Plan.Phase.stopped.rawValue, !isCurrent {
            self = .failed("the cluster is down; start it with `etcd-operator run`")
        } else if status.phase == Plan.Phase.hibernated.rawValue {
            self = .complete(generation: status.observedGeneration, problems: ignored)
        } else if !isCurrent || status.incarnation != record.incarnation {
            self = unobserved
        } else if isStopping, ready?.status == .true {
            self = .waiting("waiting for the members to stop")
        } else if ready?.status == .true {
            var problems = status.conditions.filter(\.needsAttention).map {
                "\($0.reason): \($0.message)"
            }
            if let failing = status.failingBackups {
                problems.append("\(Reason.backupFailing.rawValue): \(failing)")
            }
            self = .complete(generation: status.observedGeneration, problems: problems + ignored)
        } else if record.rollout != nil || !record.members.allSatisfy(\.isVoter),
            let stall = status.condition(.stalled),
            stall.status == .true, status.plan?.blockedBy == stall.reason
        {
            self = .stalled(stall.message)
        } else if let stall = status.stallForUser(
            isRecovering: restore != nil || record.isRecoveryApproved
        ) {
            self = .stalled(stall)
        } else {
            self = .waiting(message)
        }
    }

    /// For a caller with a timeout, which ends the wait if the stall does not pass.
    package var waitingOutStall: RolloutProgress {
        guard case .stalled(let why) = self else { return self }
        return .waiting("stalled: \(why)")
    }
}

extension ClusterRecord {
    /// The ID in `spec.restore`, until that restore has replaced the cluster's data.
    fileprivate var unfinishedRestore: String? {
        guard let id = accepted.spec.restore?.id, !activity.isStandby else { return nil }
        let isDone = restores?.contains { $0.id == id && $0.isDone } ?? false
        return isDone ? nil : id
    }
}

extension ClusterStatus {
    /// The message of a stall that only a user can end, even if no rollout is in progress.
    fileprivate func stallForUser(isRecovering: Bool) -> String? {
        guard let stall = condition(.stalled), stall.status == .true,
            let reason = Reason(rawValue: stall.reason)
        else { return nil }
        switch reason {
        case .releaseTooOld: return stall.message
        // A replaced cluster that runs may still finish its rollout.
        case .superseded: return plan?.blockedBy == stall.reason ? stall.message : nil
        // A restore or an approved recovery brings the quorum back.
        case .quorumLost, .everythingLost: return isRecovering ? nil : stall.message
        default: return nil
        }
    }

    fileprivate var isAtRest: Bool {
        phase == Plan.Phase.stopped.rawValue || phase == Plan.Phase.hibernated.rawValue
    }
}
