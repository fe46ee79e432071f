package import AgentProtocol
package import ClusterAPI
package import ClusterModel
package import Controller
import KubernetesModel

/// The observations of Kubernetes and the agent about one member, and the state derived from them.
///
/// A missing response proves nothing: data is lost only if its PVC is gone and the member is
/// fenced, or if a user says so (safety rule 5, proven loss).
package struct MemberEvidence: Sendable {
    /// Nil only if an uncached read found none. The same holds for `claim`.
    package var pod: PodView?
    package var claim: ClaimView?
    /// The Pod's node.
    package var node: NodeView?
    /// The member's node in `ConfigMapRecords.nodes`. Read only if its PVC is absent or lost.
    package var lastNode: NodeView?
    /// The name of the member's last node, if its Node object no longer exists.
    package var deletedNode: String?
    /// Why the objects could not be read, or are not this cluster's.
    package var readError: String?
    /// Why the Pod or the PVC could not be created or deleted.
    package var upkeepFailure: String?
    var rejection: Rejection?
    package var obstacle: SchedulingObstacle?
    /// How long that has been the obstacle.
    package var obstacleFor = Duration.zero

    /// What became of its volume; nil while it has one.
    package var whereabouts: Whereabouts?

    package var report: AgentReport?
    package var agentError: String?
    /// The agent has responded, but is below the floor.
    package var hasOldAgent = false
    /// How long the agent has failed to respond while its container runs.
    package var silentFor = Duration.zero
    /// How long `isFenced` has held.
    package var fencedFor = Duration.zero

    package var name = ""
    package var id: String?
    package var isLaunched = false
    /// The member is being removed, and is off the member list or was never on it.
    package var hasLeft = false
    /// A user has listed the member in the annotation `lost-members`.
    package var isDeclaredLost = false
    /// The member is meant to have no Pod.
    package var isHibernating = false
    /// No member of the cluster has run yet, so its volume is empty.
    package var isUnused = false
    package var isPaused = false

    /// How long a delay is normal, such as the scheduler's wait for a terminating Pod.
    private static let shortDelay = Duration.seconds(15)
    /// How long a delay is normal for provisioning a volume, attaching it and pulling the image.
    private static let startDelay = Duration.seconds(300)
    /// A node that is cut off stays Ready for up to 50 s, by Kubernetes' defaults.
    private static let nodeGracePeriod = Duration.seconds(60)

    package init() {}

    /// - Parameter now: When the report arrived, on the monotonic clock.
    package func process(at now: Duration) -> ProcessObservation {
        if let report {
            var process = report.process(at: now)
            process.isNameResolved = report.isNameResolved
            if let node, node.isDraining { process.drainingNode = node.name }
            process.receivesClients = pod?.isReady == true
            process.podFault = podFault
            return process
        }
        let isStopped = isProvenStopped || (isHibernating && pod == nil && readError == nil)
        var process = ProcessObservation(state: isStopped ? .none : .unreachable)
        process.receivesClients = readError != nil || pod?.isReady == true
        if hasOldAgent { process.release = .unreported }
        return process
    }

    package func volume(at now: Timestamp) -> VolumeObservation {
        guard let report else {
            var volume = VolumeObservation(state: isFenced ? .gone : .unreachable(absence(at: now)))
            volume.whereabouts = isDeclaredLost ? .destroyed : whereabouts
            return volume
        }
        var volume = report.volume
        if isDeclaredLost { volume.whereabouts = .destroyed }
        volume.claim = claim?.facts
        let isRunning = report.processID != nil
        if case .unreachable(let blank) = volume.state {
            // A running member was started on this very mount, so its volume has been wiped.
            let isGone = isRunning || isDeclaredLost
            var absence = possiblyLost(blank.message)
            absence.cause = .blank
            volume.state = isGone ? .gone : .unreachable(absence)
        } else if volume.state == .intact, isRunning, isClaimGoing {
            // The data will be deleted with this Pod, so replace the member while the others have
            // theirs.
            volume.state = .gone
        }
        return volume
    }

    private var podFault: String? {
        guard let pod, !pod.isReady else { return nil }
        for sidecar in pod.sidecars where !sidecar.isRunning {
            guard let failure = sidecar.failure ?? sidecar.lastExit.map({ _ in "keeps exiting" })
            else { continue }
            return "container \(sidecar.name) \(failure)"
        }
        return nil
    }

    /// The agent is silent, the data is lost, and nothing shows that a process may run on it.
    var isFenced: Bool {
        if isDiscarded { return true }
        guard report == nil, readError == nil, isLaunched else { return false }
        if isDeclaredLost { return true }
        guard hasNoVolume, let lastNode else { return false }
        return lastNode.isOutOfService || (pod == nil && lastNode.isReady)
    }

    /// The member was removed and its PVC trashed, which happens only once it has stopped.
    private var isDiscarded: Bool {
        hasLeft && claim?.isTrashed == true && pod == nil && readError == nil
    }

    /// A force-deleted Pod keeps running on a node that has just been partitioned. That is harmless
    /// for a replacement, but a recovery must wait until the node would have turned NotReady.
    private var isProvenStopped: Bool {
        guard isFenced else { return false }
        if isDiscarded || isDeclaredLost || lastNode?.isOutOfService == true { return true }
        return fencedFor >= Self.nodeGracePeriod
    }

    var hasNoVolume: Bool { claim?.isLost ?? true }

    /// Only the Pod keeps the volume in existence.
    private var isClaimGoing: Bool { claim?.isGoing ?? true }

    /// The agent reports that no member process runs.
    var isIdle: Bool { report != nil && report?.processID == nil }

    /// The member has a PVC, and only other Pods keep its Pod from being created or scheduled.
    var lacksRoom: Bool {
        // With ephemeral storage, deleting the other Pods would lose their data.
        guard claim?.isEphemeral == false else { return false }
        return pod == nil ? rejection == .podQuota : obstacle?.lacksRoom == true
    }

    /// The agent runs, but could not start the member.
    var isAgentUnusable: Bool {
        if hasOldAgent { return true }
        if isIdle, case .unknown? = report?.volume.state { return true }
        return report == nil && readError == nil && silentFor >= Self.shortDelay
            && node?.isReady != false
    }

    // MARK: - Why a member is unreachable

    private func absence(at now: Timestamp) -> UnavailableReason {
        if let readError {
            return UnavailableReason(readError, isTransient: false, cause: .unconfirmed)
        }
        if let pod, pod.isTerminating {
            if let down = nodeAbsence { return down }
            let isLate = now.since(pod.deletionTime ?? now) > Self.shortDelay
            return UnavailableReason("its Pod is terminating", isTransient: !isLate)
        }
        if isLaunched, hasNoVolume {
            let unproven = lastNode == nil ? "is unknown" : "is not ready"
            let node = deletedNode.map { "\($0) was deleted" } ?? unproven
            let cause = pod == nil ? "its last node \(node)" : "its Pod still exists"
            var absence = possiblyLost(
                "its PVC is deleted or lost, but it may be running: \(cause)"
            )
            // Nodes turn NotReady for a while after an API server outage.
            if pod == nil { absence.cause = .unconfirmed }
            return absence
        }
        if let claim, claim.awaitsProvisioner, !claim.isTerminating, !isHibernating,
            pod != nil || upkeepFailure == nil
        {
            return absence(ofUnprovisioned: claim, at: now)
        }
        if let upkeepFailure {
            // A Pod that still runs may have a running member.
            let cause: UnavailableReason.Cause? =
                pod?.container.isRunning == true ? nil : .podCannotRun
            if pod == nil, rejection == .serverError {
                return UnavailableReason(upkeepFailure, isTransient: true)
            }
            var absence = UnavailableReason(upkeepFailure, isTransient: false, cause: cause)
            // Unlike Pods, PVCs do not free their quota without a user's action.
            if rejection == .claimQuota { absence.needsUser = true }
            if rejection == .podQuota || rejection == .refusedPod { absence.remedy = .admitPod }
            if rejection == .nameTaken { absence.remedy = .asStated }
            return absence
        }
        if let pod { return absence(of: pod, at: now) }
        if isHibernating {
            return UnavailableReason("it is stopped and has no Pod", isTransient: true)
        }
        if isPaused {
            return UnavailableReason("it has no Pod, and spec.paused is set", isTransient: false)
        }
        if let claim, claim.isTrashed {
            let message = "it has no Pod, because PVC \(claim.name) has the label "
            return UnavailableReason(message + MetadataKey.trash, isTransient: false)
        }
        let message = claim?.isTerminating == true ? "its PVC is terminating" : "it has no Pod yet"
        return UnavailableReason(message, isTransient: true)
    }

    private func absence(of pod: PodView, at now: Timestamp) -> UnavailableReason {
        if pod.hasEnded {
            let cause = pod.message.map { " (\($0))" } ?? ""
            return UnavailableReason("its Pod has ended\(cause)", isTransient: !isPaused)
        }
        guard pod.nodeName != nil else {
            var absence = schedulingAbsence(of: pod, age: now.since(pod.creationTime ?? now))
            absence.awaits = .node
            if obstacle?.isTiedToVolume == true { absence.isTiedToVolume = true }
            if obstacle?.awaitsUncordon == true { absence.awaitsUncordon = true }
            if obstacle?.isNodeAway == true { absence.isNodeAway = true }
            absence.remedy = (obstacle?.hasLostNode == true ? lossRemedy : nil) ?? obstacle?.remedy
            // Once the cluster has started, the operator replaces such a member itself.
            if isUnused, absence.isTiedToVolume == true, let claim {
                absence.remedy = .deleteUnusedClaim(claim.name)
            }
            // After a node has changed, the scheduler gets time to try before a voter is given up.
            if case .makeRoom = absence.remedy, obstacleFor < Self.shortDelay {
                absence.remedy = .addCapacity
            }
            return absence
        }
        if hasOldAgent {
            var absence = Self.cannotRun("its image is of a release before \(MemberRelease.floor)")
            absence.blamesConfiguration = true
            return absence
        }
        if let down = nodeAbsence { return down }
        let container = pod.container
        if container.lastExit?.isOutOfMemory == true, silentFor < Self.shortDelay {
            let message = "its container was killed at its memory limit"
            return UnavailableReason(message, isTransient: false, cause: .outOfMemory)
        }
        if container.isRunning {
            if !isLaunched, silentFor < Self.shortDelay {
                return UnavailableReason("its agent is starting", isTransient: true)
            }
            let message = agentError ?? "its agent is not responding"
            return UnavailableReason(message, isTransient: silentFor < Self.shortDelay)
        }
        for other in pod.initContainers {
            guard let failure = other.failure else { continue }
            var absence = Self.cannotRun("its init container \(other.name) \(failure)")
            absence.blamesConfiguration = true
            return absence
        }
        if container.lastExit?.isOfNodeRestart == true,
            container.waitingReason != "CrashLoopBackOff"
        {
            var absence = possiblyLost(
                "its Pod has not started since its node restarted; the Pod's events say whether "
                    + "its volume is gone"
            )
            absence.cause = .podCannotRun
            return absence
        }
        if let reason = container.exit?.reason, container.restarts == 0 {
            return UnavailableReason("its container has exited (\(reason))", isTransient: true)
        }
        if let failure = container.failure { return Self.cannotRun("its container \(failure)") }
        if container.exit != nil { return Self.cannotRun("its container keeps exiting") }
        let age = now.since(pod.scheduledTime ?? pod.creationTime ?? now)
        var absence =
            age < Self.startDelay
            ? UnavailableReason("its Pod is starting", isTransient: true)
            : Self.cannotRun("its Pod has not started")
        (absence.awaits, absence.remedy) = (.volume, .inspectPod(pod.name))
        return absence
    }

    /// The Pod does not matter: a new one does not restart the wait, and the scheduler's last
    /// message may be older than its choice of a node.
    private func absence(ofUnprovisioned claim: ClaimView, at now: Timestamp) -> UnavailableReason {
        let message = "its PVC \(claim.name) has no volume yet"
        var absence =
            now.since(claim.creationTime ?? now) < Self.startDelay
            ? UnavailableReason(message, isTransient: true) : Self.cannotRun(message)
        (absence.awaits, absence.remedy) = (.node, .provideVolume(storageClass: claim.storageClass))
        return absence
    }

    private func schedulingAbsence(of pod: PodView, age: Duration) -> UnavailableReason {
        var message = "its Pod is not scheduled yet"
        if obstacle?.hasLostNode == true {
            message = "its Pod cannot be scheduled: its volume's node is deleted or not ready"
        } else if let cause = pod.schedulingFailure {
            message = "its Pod cannot be scheduled: \(Self.shortened(cause))"
        }
        return age < (pod.schedulingFailure == nil ? Self.startDelay : Self.shortDelay)
            ? UnavailableReason(message, isTransient: true) : Self.cannotRun(message)
    }

    /// The scheduler's message without its account of what else it tried. This is only for display.
    private static func shortened(_ message: String) -> Substring {
        let ends = [" no new claims to deallocate", " preemption:"].compactMap {
            message.firstRange(of: $0)?.lowerBound
        }
        let text = message[..<(ends.min() ?? message.endIndex)]
        return text.last == "." ? text.dropLast() : text
    }

    private static func cannotRun(_ message: String) -> UnavailableReason {
        UnavailableReason(message, isTransient: false, cause: .podCannotRun)
    }

    private var nodeAbsence: UnavailableReason? {
        guard let node, !node.isReady else { return nil }
        var absence = possiblyLost("its node \(node.name) is not ready")
        absence.isNodeAway = true
        return absence
    }

    private func possiblyLost(_ cause: String) -> UnavailableReason {
        var absence = UnavailableReason(cause, isTransient: false)
        absence.remedy = lossRemedy
        return absence
    }

    private var lossRemedy: Remedy? { isLaunched ? id.map { .declareLost(name, id: $0) } : nil }
}

extension PodView.Container {
    /// Why the container failed or cannot start. A failure is still reported while it restarts.
    fileprivate var failure: String? {
        if let exit = lastExit, exit.code != 0 {
            guard let output = exit.output else { return "failed: exit code \(exit.code)" }
            return "failed: \(Quotation(output.suffix(500)))"
        }
        guard let reason = waitingReason, reason != "PodInitializing", reason != "ContainerCreating"
        else { return nil }
        return "cannot start: \(reason)" + (waitingMessage.map { " (\(Quotation($0)))" } ?? "")
    }
}
