import KubernetesAPI
import OperatorSimulator
import SeededRandom
import SimulationKit

/// The scheduler. Like kube-scheduler, it knows only Pods: a node with a member's local volume is
/// free for others while that member has no Pod.
extension KubernetesWorld {
    /// The message during `Fault.lateNode`, by which the checker of patience knows that fault.
    static let noRoom = "Insufficient cpu"
    /// Every other message. It names no cause, because the words differ between releases.
    private static let noNode = "no node is available"
    /// The scheduler waits for a volume for this long before it reports anything.
    private static let bindTimeout = 600_000_000

    func schedule(_ pod: Object) {
        guard let claim = store.get(.claims, pod.claimName), !claim.isTerminating else { return }
        let bound = volume(boundTo: claim)
        let pods = store.all(.pods)
        let candidates = nodesReaching(bound).filter { fits(pod, on: $0, among: pods) }
        if candidates.isEmpty { return refuse(pod, Self.noNode) }
        if isActive(.lateNode) { return refuse(pod, Self.noRoom) }
        if bound == nil, classesWithoutDriver.contains(claim.className) {
            return awaitDriver(of: claim, for: pod, on: candidates[0])
        }
        let avoided: [String] = pods.filter { pod.avoids($0) }.compactMap { $0.nodeName }
        let preferred = candidates.filter { !avoided.contains($0.name) }
        let chosen = stage.generator.pick(preferred.isEmpty ? candidates : preferred)
        if bound == nil { provision(claim, for: pod, on: chosen) }
        note(.write, "Pod \(pod.name) is scheduled on \(chosen.name)")
        store.edit(.pods, pod.name) { stored in
            stored["spec", "nodeName"] = .string(chosen.name)
            stored["status", "conditions"] = [["type": "PodScheduled", "status": "True"]]
        }
        checker.podScheduled(pod.name, on: chosen)
    }

    /// The nodes that can mount a volume, or one that is yet to be provisioned.
    func nodesReaching(_ volume: SimulatedVolume?) -> [SimulatedNode] {
        guard let local = volume?.node else { return nodes }
        return [local]
    }

    /// Every filter but that of volumes. No simulated Pod tolerates a taint.
    func fits(_ pod: Object, on node: SimulatedNode, among pods: [Object]) -> Bool {
        let selector = pod["spec", "nodeSelector"].stringFields
        guard !node.isDeleted, node.taints.isEmpty,
            selector.allSatisfy({ node.labels[$0.key] == $0.value })
        else { return false }
        let neighbors = pods.filter { $0.nodeName == node.name }
        if neighbors.contains(where: { pod.repels($0) || $0.repels(pod) }) { return false }
        let requested: Int = neighbors.reduce(pod.milliCPU + node.foreignMilliCPU) {
            $0 + $1.milliCPU
        }
        return requested <= SimulatedNode.milliCPU
    }

    /// Half of the time, another workload gets the room of a member that is about to lose its Pod.
    func offerRoom(of member: String) {
        guard let pod = store.get(.pods, member), pod.milliCPU > 0,
            stage.generator.pick([true, false]),
            let node = nodes.first(where: { $0.name == pod.nodeName })
        else { return }
        note(.write, "another workload takes the room of \(member) on \(node.name)")
        stage.count(.freedRoomTaken)
        (node.foreignMilliCPU, node.changedAt) = (pod.milliCPU, stage.now)
    }

    private func refuse(_ pod: Object, _ message: String) {
        if pod.condition("PodScheduled")["message"].stringValue == message { return }
        let condition: Object = [
            "type": "PodScheduled", "status": "False", "message": .string(message),
        ]
        store.edit(.pods, pod.name) { $0["status", "conditions"] = .list([condition]) }
    }

    private func awaitDriver(of claim: Object, for pod: Object, on node: SimulatedNode) {
        if let since = bindingSince[pod.uid] {
            if stage.now - since >= Self.bindTimeout { refuse(pod, Self.noNode) }
            return
        }
        bindingSince[pod.uid] = stage.now
        let key = "volume.kubernetes.io/selected-node"
        store.edit(.claims, claim.name) { $0["metadata", "annotations", key] = .string(node.name) }
    }
}

extension Object {
    static let requiredTerms = "requiredDuringSchedulingIgnoredDuringExecution"
    private static let preferredTerms = "preferredDuringSchedulingIgnoredDuringExecution"

    fileprivate func repels(_ other: Object) -> Bool {
        let terms = self["spec", "affinity", "podAntiAffinity", Self.requiredTerms].items
        return terms.contains { other.isSelected(by: $0) }
    }

    fileprivate func avoids(_ other: Object) -> Bool {
        let terms = self["spec", "affinity", "podAntiAffinity", Self.preferredTerms].items
        return terms.contains { other.isSelected(by: $0["podAffinityTerm"]) }
    }

    /// Simulated nodes have no zone, so only a term about host names has an effect.
    private func isSelected(by term: Object) -> Bool {
        let selector = term["labelSelector"]
        guard term["topologyKey"].stringValue == SimulatedNode.hostLabel, !selector.isNull,
            has(selector["matchLabels"].stringFields)
        else { return false }
        return selector["matchExpressions"].items.allSatisfy { (expression: Object) -> Bool in
            let value = self["metadata", "labels", expression["key"].stringValue ?? ""]
            switch expression["operator"].stringValue ?? "" {
            case "In": return expression["values"].items.contains(value)
            case "NotIn": return !expression["values"].items.contains(value)
            case "Exists": return !value.isNull
            case "DoesNotExist": return value.isNull
            default: fatalError("invalid label selector: \(expression.json)")
            }
        }
    }

    /// A Pod's CPU request. Simulated sidecars have none.
    fileprivate var milliCPU: Int {
        let container: Object = self["spec", "containers"].items.first ?? .null
        guard let text = container["resources", "requests", "cpu"].stringValue else { return 0 }
        guard text.hasSuffix("m"), let amount = Int(text.dropLast()) else {
            fatalError("a CPU request of \(text) is not simulated")
        }
        return amount
    }
}
