import KubernetesAPI

/// What the runtime reads from Pods, PVCs and Nodes.
extension Object {
    var statusPhase: String { self["status", "phase"].stringValue ?? "" }

    // MARK: - Pods

    var podNodeName: String? { self["spec", "nodeName"].stringValue }

    var hasPodEnded: Bool { statusPhase == "Failed" || statusPhase == "Succeeded" }

    var memberContainer: Object {
        let statuses = self["status", "containerStatuses"].items
        return statuses.first { $0["name"].stringValue == "member" } ?? .null
    }

    var isContainerRunning: Bool { !memberContainer["state", "running"].isNull }

    var hasContainerStarted: Bool {
        let container = memberContainer
        if isContainerRunning || !container["state", "terminated"].isNull { return true }
        return !container["lastState", "terminated"].isNull
    }

    // MARK: - PVCs

    var isClaimUnbound: Bool { self["spec", "volumeName"].isNull && statusPhase == "Pending" }

    var isClaimLost: Bool { statusPhase == "Lost" }

    // MARK: - Nodes

    var isNodeReady: Bool { condition("Ready")["status"].stringValue == "True" }

    /// It is cordoned, or Cluster Autoscaler or Karpenter is about to drain it.
    var isNodeDraining: Bool {
        if self["spec", "unschedulable"].boolValue == true { return true }
        let keys: Set<String> = [
            "ToBeDeletedByClusterAutoscaler", "karpenter.sh/disrupted", "karpenter.sh/disruption",
        ]
        return self["spec", "taints"].items.contains { keys.contains($0["key"].stringValue ?? "") }
    }

    /// An administrator has declared that the node is shut down.
    var isNodeOutOfService: Bool {
        let taints = self["spec", "taints"].items
        return taints.contains { $0["key"].stringValue == "node.kubernetes.io/out-of-service" }
    }
}
