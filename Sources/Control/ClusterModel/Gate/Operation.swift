package import ClusterAPI

/// Kinds of work that are not permitted during some activities.
package enum Operation: Hashable, Sendable, CaseIterable {
    /// Full backups, the delta log, drills and rewinds.
    case backups
    /// Changes of authentication and of declared users.
    case users
    /// Starting a restore.
    case restore
    /// Rollouts and scaling.
    case reconfiguration
    /// Stopping all members for `down`, `replicas: 0` or a deletion.
    case shutdown
}

/// Why an operation has to wait, for the status.
package typealias Obstacle = (reason: Reason, message: String)

extension Activity {
    /// The one table of what each activity permits.
    package func permits(_ operation: Operation) -> Bool {
        let permitted: [Operation] =
            switch self {
            case .planned: [.restore, .shutdown]
            // A rollout repairs a configuration that the first members cannot start with.
            case .bootstrapping: [.restore, .reconfiguration, .shutdown]
            case .serving, .rebuilding(.preparing): Operation.allCases
            case .adopting(isStatefulSet: false): [.backups, .users, .reconfiguration]
            // A StatefulSet's adoption can be canceled, and must then leave etcd's users unchanged.
            case .adopting: [.backups, .reconfiguration]
            case .rebuilding: [.shutdown]
            case .external: [.backups]
            }
        return permitted.contains(operation)
    }

    fileprivate var obstacle: Obstacle {
        switch self {
        case .adopting: (.adopting, "the cluster's adoption is not complete")
        case .external: (.external, "the etcd is external, and the operator only reads from it")
        case .rebuilding(.standby), .rebuilding(.promoting):
            (.notServing, "the cluster is a standby")
        case .rebuilding: (.notServing, "the cluster is being restored or recovered")
        default: (.notServing, "the cluster is not bootstrapped yet")
        }
    }
}

extension ClusterRecord {
    /// What blocks an operation: a pause, the current activity, or `down`. Nil if nothing does.
    package func obstacle(to operation: Operation, under spec: ClusterSpec) -> Obstacle? {
        if spec.paused { return (.paused, "the cluster is paused") }
        guard activity.permits(operation) else { return activity.obstacle }
        if operation == .backups, plannedStop?.stage == .flushing { return nil }
        // A cluster that is down can be restored.
        let isWanted = desired == .up || desired == .down && operation == .restore
        return isWanted || operation == .shutdown ? nil : (.notServing, "the cluster is down")
    }

    package func permits(_ operation: Operation) -> Bool {
        obstacle(to: operation, under: accepted.spec) == nil
    }
}

extension Observation {
    package func obstacle(to operation: Operation) -> Obstacle? {
        guard case .read(let record) = record else { return Activity.planned.obstacle }
        if operation != .backups, operation != .shutdown, let what = floorViolation {
            return (.releaseTooOld, what)
        }
        return record.obstacle(to: operation, under: spec)
    }
}

extension Step {
    /// The operation that the activity must permit for `DisruptionBudget` to allow this step.
    package var operation: Operation? {
        switch self {
        case .enableAuthentication, .updateRootUsers, .disableAuthentication: .users
        case .beginRollout, .allocateMember, .enableDowngrade: .reconfiguration
        case .rebuild(.reserveSeed), .rebuild(.prepareSeed): .restore
        default: nil
        }
    }
}
