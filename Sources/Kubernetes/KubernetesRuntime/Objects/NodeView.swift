package import KubernetesAPI

/// The fields of a Node that the runtime reads.
package struct NodeView: Hashable, Sendable {
    /// The taints that Cluster Autoscaler and Karpenter set before a drain.
    static let drainTaints: Set<String> = [
        "ToBeDeletedByClusterAutoscaler", "karpenter.sh/disrupted", "karpenter.sh/disruption",
    ]

    static let zoneLabel = "topology.kubernetes.io/zone"

    let name: String
    let zone: String?
    let isReady: Bool
    /// The node is cordoned, or an autoscaler is about to drain it.
    let isDraining: Bool
    /// An administrator has declared that the node is shut down.
    let isOutOfService: Bool

    package init(_ node: Object) {
        let taints = Set(node["spec", "taints"].items.compactMap { $0["key"].stringValue })
        let isCordoned = node["spec", "unschedulable"].boolValue == true
        name = node.name
        zone = node.label(Self.zoneLabel)
        isReady = node.condition("Ready")["status"].stringValue == "True"
        isDraining = isCordoned || !taints.isDisjoint(with: Self.drainTaints)
        isOutOfService = taints.contains("node.kubernetes.io/out-of-service")
    }

    /// Only the fields that `init` and `NodeFit` read are cached. A heartbeat changes none.
    package static func reduce(_ node: Object) -> Object {
        var kept: Object = ["metadata": node["metadata"].keeping("name", "labels")]
        kept["spec"] = node["spec"].keeping("taints", "unschedulable")
        kept["status", "conditions"] = [node.condition("Ready").keeping("type", "status")]
        kept["status", "allocatable"] = node["status", "allocatable"].keeping(
            "cpu",
            "memory",
            "ephemeral-storage"
        )
        return kept
    }
}
