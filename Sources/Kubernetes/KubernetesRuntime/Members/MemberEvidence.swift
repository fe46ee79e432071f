package import AgentProtocol
package import ClusterAPI
package import Controller
package import KubernetesAPI
import Planning

/// What Kubernetes and the agent say about one member, and the state that follows from it.
///
/// Silence proves nothing: data is gone only if its PVC is and the member is fenced, or if a user
/// says so (safety rule 5, proven loss).
package struct MemberEvidence: Sendable {
    /// Nil only if an uncached read found none. The same holds for `claim`.
    package var pod: Object?
    package var claim: Object?
    /// The Pod's node.
    package var node: Object?
    /// The node on which the member was last started. Read only if its PVC is absent or lost.
    package var lastNode: Object?
    /// Why the objects could not be read, or are not this cluster's.
    package var readError: String?
    /// Why the Pod or the PVC could not be created.
    package var createError: String?

    package var report: AgentReport?
    package var agentError: String?
    /// How long the agent has failed to respond while its container runs.
    package var silentFor = Duration.zero
    /// How long `isFenced` has held.
    package var fencedFor = Duration.zero

    package var id: String?
    package var isLaunched = false
    /// A user has listed it in the annotation `lost-members`.
    package var isDeclaredLost = false
    /// The cluster is meant to have no Pods.
    package var isHibernating = false
    package var isPaused = false
    /// Its Pod has ended like the one before, and is recreated after a delay.
    package var isBackingOff = false

    /// How long a delay is normal, such as the scheduler's wait for a terminating Pod.
    private static let shortDelay = Duration.seconds(15)
    /// The same for provisioning a volume, attaching it and pulling the image.
    private static let startDelay = Duration.seconds(300)
    /// A node that is cut off stays Ready for up to 50 s, by Kubernetes' defaults.
    private static let nodeGracePeriod = Duration.seconds(60)

    package init() {}

    /// - Parameter now: When the report arrived, on the monotonic clock.
    package func process(at now: Duration) -> ProcessObservation {
        if let report {
            var process = report.process(at: now)
            process.isNameResolved = report.isNameResolved
            if let node, node.isNodeDraining { process.drainingNode = node.name }
            process.receivesClients = pod?.condition("Ready")["status"].stringValue == "True"
            return process
        }
        let isStopped = isProvenStopped || (isHibernating && pod == nil && readError == nil)
        return ProcessObservation(state: isStopped ? .none : .unreachable)
    }

    package func volume(at now: Timestamp) -> VolumeObservation {
        guard let report else {
            return VolumeObservation(state: isFenced ? .gone : .unreachable(absence(at: now)))
        }
        var volume = report.volume
        let isRunning = report.processID != nil
        if case .unreachable(let blank) = volume.state {
            // A running member was started on this very mount, so its volume has been wiped.
            let isGone = isRunning || isDeclaredLost
            volume.state = isGone ? .gone : .unreachable(possiblyLost(blank.message))
        } else if volume.state == .intact, isRunning, isClaimGoing {
            // The data ends with this Pod, so the member is replaced while the others have theirs.
            volume.state = .gone
        }
        return volume
    }

    /// The agent is silent, the data is lost, and nothing shows that a process may run on it.
    var isFenced: Bool {
        guard report == nil, readError == nil, isLaunched else { return false }
        if isDeclaredLost { return true }
        guard hasNoVolume, let lastNode else { return false }
        return lastNode.isNodeOutOfService || (pod == nil && lastNode.isNodeReady)
    }

    /// A force-deleted Pod goes on running on a node that has just been cut off. That is harmless
    /// for a replacement, but a recovery must wait until the node would have turned NotReady.
    private var isProvenStopped: Bool {
        guard isFenced else { return false }
        if isDeclaredLost || lastNode?.isNodeOutOfService == true { return true }
        return fencedFor >= Self.nodeGracePeriod
    }

    var hasNoVolume: Bool { claim?.isClaimLost ?? true }

    /// Only the Pod keeps the volume in existence.
    var isClaimGoing: Bool { hasNoVolume || claim?.isTerminating == true }

    // MARK: - Why a member is unreachable

    private func absence(at now: Timestamp) -> Absence {
        if let readError { return Absence(readError, isTransient: false) }
        if let pod, pod.isTerminating {
            if let down = nodeAbsence { return down }
            // The timestamp is the end of the grace period.
            let isLate = age(of: pod, "deletionTimestamp", at: now) > Self.shortDelay
            return Absence("its Pod is terminating", isTransient: !isLate)
        }
        if isLaunched, hasNoVolume {
            let cause = pod == nil ? "its last node is not ready" : "its Pod still exists"
            return possiblyLost("its PVC is deleted or lost, but it may be running: \(cause)")
        }
        if let createError { return Absence(createError, isTransient: false) }
        if let pod { return absence(of: pod, at: now) }
        if isHibernating { return Absence("it is stopped and has no Pod", isTransient: true) }
        if isPaused { return Absence("it has no Pod, and spec.paused is set", isTransient: false) }
        if let claim, claim.isTrashed {
            let message = "it has no Pod, because PVC \(claim.name) has the label "
            return Absence(message + MetadataKey.trash, isTransient: false)
        }
        let message = claim?.isTerminating == true ? "its PVC is terminating" : "it has no Pod yet"
        return Absence(message, isTransient: true)
    }

    private func absence(of pod: Object, at now: Timestamp) -> Absence {
        if pod.hasPodEnded {
            var message = isBackingOff ? "its Pod keeps failing" : "its Pod has ended"
            if let cause = pod["status", "message"].stringValue { message += " (\(cause))" }
            return Absence(message, isTransient: !isPaused && !isBackingOff)
        }
        let podAge = age(of: pod, "creationTimestamp", at: now)
        guard pod.podNodeName != nil else { return schedulingAbsence(of: pod, age: podAge) }
        if let down = nodeAbsence { return down }
        if pod.isContainerRunning {
            let message = agentError ?? "its agent is not responding"
            return Absence(message, isTransient: silentFor < Self.shortDelay)
        }
        if let failure = pod.initContainerFailure { return failure }
        let container = pod.memberContainer
        if let reason = container["state", "terminated", "reason"].stringValue {
            let restarts = container["restartCount"].intValue ?? 0
            return Absence("its container has exited (\(reason))", isTransient: restarts == 0)
        }
        let reason = container["state", "waiting", "reason"].stringValue ?? "ContainerCreating"
        if reason == "ContainerCreating" || reason == "PodInitializing" {
            if podAge < Self.startDelay { return Absence("its Pod is starting", isTransient: true) }
            return Absence("its Pod has not started; see the Pod's events", isTransient: false)
        }
        var message = "its container cannot start: \(reason)"
        if let detail = container["state", "waiting", "message"].stringValue {
            message += " (\(detail))"
        }
        return Absence(message, isTransient: false)
    }

    private func schedulingAbsence(of pod: Object, age: Duration) -> Absence {
        guard let cause = pod.condition("PodScheduled")["message"].stringValue else {
            return Absence("its Pod is not scheduled yet", isTransient: age < Self.startDelay)
        }
        var message = "its Pod cannot be scheduled"
        // The scheduler does not name the class.
        if let claim, claim.isClaimUnbound, cause.lowercased().contains("persistent") {
            if let name = claim["spec", "storageClassName"].stringValue {
                message += " (check that storage class \"\(name)\" exists and has a volume for it)"
            } else {
                message += " (there is no default storage class: set spec.storage.storageClassName)"
            }
        }
        return Absence("\(message): \(cause)", isTransient: age < Self.shortDelay)
    }

    private var nodeAbsence: Absence? {
        guard let node, !node.isNodeReady else { return nil }
        return possiblyLost("its node \(node.name) is not ready")
    }

    private func possiblyLost(_ cause: String) -> Absence {
        guard isLaunched, let id else { return Absence(cause, isTransient: false) }
        let remedy =
            "if it is stopped and its data is lost for good, add \(id) to the annotation "
            + MetadataKey.lostMembers
        return Absence("\(cause); \(remedy)", isTransient: false)
    }

    private func age(of object: Object, _ field: String, at now: Timestamp) -> Duration {
        guard let text = object["metadata", field].stringValue, let time = Timestamp(text) else {
            return .zero
        }
        return now.since(time)
    }
}
