import KubernetesAPI

final class SimulatedNode {
    enum State {
        case up
        /// Running, but able to reach only other partitioned nodes.
        case partitioned
        case down
        /// Permanently down.
        case destroyed
    }

    static let hostLabel = "kubernetes.io/hostname"
    /// The allocatable CPU of every node.
    static let milliCPU = 4_000

    let name: String
    var state = State.up
    /// When its kubelet last reached the API server.
    var heardAt = 0
    /// The state in the Node object.
    var isReady = true
    var isCordoned = false
    /// Whether the cordon outlasts the faults, so that only the user ends it.
    var staysCordoned = false
    var isOutOfService = false
    /// Whether the Node object was deleted.
    var isDeleted = false
    /// When the Node object was last written or deleted.
    var changedAt = 0
    /// The CPU that other workloads have taken.
    var foreignMilliCPU = 0
    /// The value of its label `pool`.
    let pool: String

    init(name: String, pool: String) { (self.name, self.pool) = (name, pool) }

    var labels: [String: String] { ["pool": pool, Self.hostLabel: name] }

    var taints: [Object] {
        func taint(_ key: String, _ effect: Object) -> Object {
            ["key": .string("node.kubernetes.io/\(key)"), "effect": effect]
        }
        var all: [Object] = []
        if isCordoned { all.append(taint("unschedulable", "NoSchedule")) }
        if !isReady { all.append(taint("unreachable", "NoSchedule")) }
        if isOutOfService { all.append(taint("out-of-service", "NoExecute")) }
        return all
    }
}
