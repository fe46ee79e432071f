import ClusterAPI
package import KubernetesAPI
import KubernetesModel

/// The fields of a Pod that the runtime reads.
///
/// Admission webhooks add and reorder containers and volumes, so ours are found by name.
package struct PodView: Hashable, Sendable {
    struct Container: Hashable, Sendable {
        let name: String
        let isRunning: Bool
        let restarts: Int64
        /// Set while it is terminated.
        let exit: Exit?
        /// The exit before the current state.
        let previousExit: Exit?
        let waitingReason: String?
        let waitingMessage: String?

        var lastExit: Exit? { exit ?? previousExit }
        var hasStarted: Bool { isRunning || lastExit != nil }
    }

    struct Exit: Hashable, Sendable {
        let code: Int64
        let reason: String?
        /// The end of its output, on one line.
        let output: String?
        let time: String?

        var isOutOfMemory: Bool { reason == "OOMKilled" }
        /// The container runtime lost track of the container, so its output says nothing about the
        /// cause.
        var isOfNodeRestart: Bool { reason == "Unknown" || reason == "ContainerStatusUnknown" }
    }

    static let containerName = "member"
    static let volumeName = "data"

    package let name: String
    let uid: String
    let labels: [String: String]
    let annotations: [String: String]
    /// Its required rules.
    let antiAffinity: [Object]
    let tolerations: [Object]
    /// The fields that `NodeFit` reads; nil once the Pod has a node.
    let pending: Object?
    /// `PodTemplate.fingerprint` at its creation.
    let fingerprint: String?
    let hasOwner: Bool
    let creationTime: Timestamp?
    let isTerminating: Bool
    /// The end of its grace period.
    let deletionTime: Timestamp?
    let nodeName: String?
    let address: String?
    let image: String?
    let claimName: String?
    let hasEnded: Bool
    let isReady: Bool
    /// Why the Pod terminated or was evicted.
    let message: Quotation?
    let schedulingFailure: String?
    let scheduledTime: Timestamp?
    let container: Container
    let initContainers: [Container]
    let sidecars: [Container]

    package init(_ pod: Object) {
        let phase = pod["status", "phase"].stringValue
        name = pod.name
        uid = pod.uid
        labels = pod.labels
        annotations = pod.annotations
        antiAffinity = pod["spec", "affinity", "podAntiAffinity", ClusterObjects.required].items
        tolerations = pod["spec", "tolerations"].items
        pending = pod["spec", "nodeName"].isNull ? pod.keeping("metadata", "spec") : nil
        fingerprint = annotations[MetadataKey.template]
        hasOwner = !pod["metadata", "ownerReferences"].items.isEmpty
        creationTime = pod.creationTime
        isTerminating = pod.isTerminating
        deletionTime = pod["metadata", "deletionTimestamp"].stringValue.flatMap { Timestamp($0) }
        nodeName = pod["spec", "nodeName"].stringValue
        address = pod["status", "podIP"].stringValue
        image = pod["spec", "containers"].item(named: Self.containerName)["image"].stringValue
        let volume = pod["spec", "volumes"].item(named: Self.volumeName)
        claimName = volume["persistentVolumeClaim", "claimName"].stringValue
        hasEnded = phase == "Failed" || phase == "Succeeded"
        isReady = !hasEnded && pod.condition("Ready")["status"].stringValue == "True"
        message = pod["status", "message"].stringValue.map { Quotation($0) }
        let scheduling = pod.condition("PodScheduled")
        schedulingFailure = scheduling["message"].stringValue
        scheduledTime = scheduling["lastTransitionTime"].stringValue.flatMap { Timestamp($0) }
        container = Container(pod["status", "containerStatuses"].item(named: Self.containerName))
        initContainers = pod["status", "initContainerStatuses"].items.map { Container($0) }
        sidecars = pod["status", "containerStatuses"].items.map { Container($0) }
            .filter { $0.name != Self.containerName }
    }

    /// The fields that `init` reads, which are all that is cached.
    package static func reduce(_ pod: Object) -> Object {
        let (spec, status) = (pod["spec"], pod["status"])
        var kept: Object = ["metadata": pod["metadata"]]
        kept["spec"] = spec.keeping("nodeName", "tolerations")
        let container = spec["containers"].item(named: containerName)
        kept["spec", "containers"] = [container.keeping("name", "image")]
        kept["spec", "volumes"] = [spec["volumes"].item(named: volumeName)]
        let rules = spec["affinity", "podAntiAffinity"]
        kept["spec", "affinity", "podAntiAffinity"] = rules.keeping(ClusterObjects.required)
        if spec["nodeName"].isNull { kept["spec"] = spec }
        kept["status"] = status.keeping("phase", "podIP", "message")
        kept["status", "conditions"] = [
            pod.condition("Ready").keeping("type", "status"),
            pod.condition("PodScheduled").keeping("type", "message", "lastTransitionTime"),
        ]
        for key in ["containerStatuses", "initContainerStatuses"] {
            let states: [Object] = status[key].items.map {
                $0.keeping("name", "state", "lastState", "restartCount")
            }
            kept["status", key] = .list(states)
        }
        return kept
    }

    /// The operator's own anti-affinity rule keeps the Pod off the other members' nodes.
    var needsOwnNode: Bool {
        antiAffinity.contains {
            !$0["labelSelector", "matchLabels", MetadataKey.incarnation].isNull
        }
    }

    var isSpreadOverZones: Bool { annotations[MetadataKey.zoneSpread] != nil }

    /// The Pod is named after a member, unlike the work Pod or a user's Pod with copied labels.
    var isMemberPod: Bool { labels[MetadataKey.member] == name }

    /// As far as Kubernetes knows: only a serving voter passes its readiness probe.
    var isServingVoter: Bool { isReady && labels[MetadataKey.voter] == "true" }
}

extension PodView.Container {
    fileprivate init(_ status: Object) {
        name = status["name"].stringValue ?? ""
        isRunning = !status["state", "running"].isNull
        restarts = status["restartCount"].intValue ?? 0
        exit = PodView.Exit(status["state", "terminated"])
        previousExit = PodView.Exit(status["lastState", "terminated"])
        waitingReason = status["state", "waiting", "reason"].stringValue
        waitingMessage = status["state", "waiting", "message"].stringValue
    }
}

extension PodView.Exit {
    fileprivate init?(_ state: Object) {
        if state.isNull { return nil }
        code = state["exitCode"].intValue ?? 0
        reason = state["reason"].stringValue
        let words = state["message"].stringValue?.split(whereSeparator: { $0.isWhitespace })
        output = words?.joined(separator: " ")
        time = state["finishedAt"].stringValue
    }
}

extension Object {
    fileprivate func item(named name: String) -> Object {
        items.first { $0["name"].stringValue == name } ?? .null
    }
}
