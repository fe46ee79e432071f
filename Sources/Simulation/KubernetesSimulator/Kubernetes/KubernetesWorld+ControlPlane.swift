import ClusterAPI
import KubernetesAPI
import OperatorSimulator
import SeededRandom
import SimulationKit

/// The node controller, Pod garbage collection, PVC protection, the scheduler and evictions.
extension KubernetesWorld {
    /// A silent node stays Ready for this long.
    static let nodeGracePeriod = 40_000_000
    /// The scheduler's message during `Fault.lateNode`.
    static let noRoom = "Insufficient cpu"

    func runControlPlane() {
        for node in nodes { monitor(node) }
        for pod in store.all(.pods) {
            guard let host = node(of: pod) else {
                schedule(pod)
                continue
            }
            if host.isOutOfService || host.isDeleted {
                store.remove(.pods, pod.name)
            } else if !host.isReady, pod.isReady {
                store.edit(.pods, pod.name) { $0.setReady(false) }
            }
        }
        for claim in store.all(.claims) where claim.isTerminating { release(claim) }
    }

    // MARK: - Nodes

    func addNode(pool: String = "a") {
        let added = SimulatedNode(name: "node\(nodes.count + 1)", pool: pool)
        added.heardAt = stage.now
        nodes.append(added)
        publish(added)
    }

    /// Writes the Node object.
    func publish(_ node: SimulatedNode) {
        if node.isDeleted { return }
        var object: Object = [:]
        object["metadata", "name"] = .string(node.name)
        object["spec", "unschedulable"] = .bool(node.isCordoned)
        if node.isOutOfService {
            let taint: Object = ["key": "node.kubernetes.io/out-of-service"]
            object["spec", "taints"] = .list([taint])
        }
        object.setReady(node.isReady)
        store.put(.nodes, object)
    }

    private func monitor(_ node: SimulatedNode) {
        if node.state == .up { node.heardAt = stage.now }
        let isReady = stage.now - node.heardAt < Self.nodeGracePeriod
        guard isReady != node.isReady else { return }
        node.isReady = isReady
        note(.answer, "\(node.name) is \(isReady ? "Ready" : "NotReady")")
        publish(node)
    }

    // MARK: - Volumes

    func volume(boundTo claim: Object) -> SimulatedVolume? {
        let uid = claim.uid
        return volumes.first { $0.claimUID == uid }
    }

    private func release(_ claim: Object) {
        let name = claim.name
        if store.all(.pods).contains(where: { $0.nodeName != nil && $0.claimName == name }) {
            return
        }
        note(.end, "PVC \(name) is gone")
        volume(boundTo: claim)?.isDestroyed = true
        store.remove(.claims, name)
    }

    /// A volume is provisioned for its first Pod, as with `WaitForFirstConsumer`.
    private func provision(_ claim: Object, for pod: Object, on node: SimulatedNode) {
        let created = SimulatedVolume(
            member: pod.name,
            claimName: claim.name,
            claimUID: claim.uid,
            node: options.hasLocalVolumes ? node : nil
        )
        volumes.append(created)
        store.edit(.claims, claim.name) { stored in
            stored["spec", "volumeName"] = .string("pv-\(claim.uid)")
            stored["status", "phase"] = "Bound"
        }
    }

    // MARK: - Scheduling

    private func schedule(_ pod: Object) {
        guard let claim = store.get(.claims, pod.claimName), !claim.isTerminating else { return }
        let bound = volume(boundTo: claim)
        let incarnation = pod.label("incarnation")
        let peers: [Object] = store.all(.pods).filter { $0.label("incarnation") == incarnation }
        let taken: [String] = peers.compactMap { $0.nodeName }
        let pool = pod["spec", "nodeSelector", "pool"].stringValue
        let selected = nodes.filter { (candidate: SimulatedNode) -> Bool in
            candidate.isReady && !candidate.isCordoned && !candidate.isOutOfService
                && !candidate.isDeleted && candidate.pool == pool ?? candidate.pool
        }
        let reachable = selected.filter { $0 === bound?.node ?? $0 }
        let candidates = reachable.filter { (candidate: SimulatedNode) -> Bool in
            guard !taken.contains(candidate.name) else { return false }
            return bound?.node != nil || pod.name == Self.workPodName || !hasVolumeInUse(candidate)
        }
        if candidates.isEmpty || isActive(.lateNode) {
            var message = candidates.isEmpty ? "no node is available" : Self.noRoom
            if pool != nil || reachable.isEmpty, candidates.isEmpty, !selected.isEmpty {
                let rule = reachable.isEmpty ? "PersistentVolume's node affinity" : "anti-affinity"
                message = "some nodes didn't match \(rule)"
            }
            let condition: Object = ["type": "PodScheduled", "message": .string(message)]
            store.edit(.pods, pod.name) { $0["status", "conditions"] = .list([condition]) }
            return
        }
        let chosen = stage.generator.pick(candidates)
        if bound == nil { provision(claim, for: pod, on: chosen) }
        note(.write, "Pod \(pod.name) is scheduled on \(chosen.name)")
        store.edit(.pods, pod.name) { $0["spec", "nodeName"] = .string(chosen.name) }
    }

    /// Whether the node holds a live member's local volume. A new Pod there would lock that member
    /// out.
    private func hasVolumeInUse(_ node: SimulatedNode) -> Bool {
        volumes.contains { (local: SimulatedVolume) -> Bool in
            guard local.node === node, !local.isDestroyed, !local.isWorkVolume else { return false }
            return store.get(.claims, local.claimName)?.label("trash") == nil
        }
    }

    // MARK: - Evictions

    /// The eviction API, with a PDB whose status is never stale. Returns false if it refuses.
    @discardableResult
    func evict(_ name: String) -> Bool {
        if isActive(.apiOutage) { return false }
        guard let pod = store.get(.pods, name), !pod.isTerminating else { return true }
        let budget: Object = store.get(.disruptionBudgets, Self.cluster.name) ?? .null
        let selector = budget["spec", "selector", "matchLabels"].stringFields
        let isCovered = !budget.isNull && pod.has(selector) && pod.phase != "Pending"
        if isCovered {
            let healthy = store.all(.pods).filter {
                $0.has(selector) && $0.isReady && !$0.isTerminating
            }
            let remaining = Int64(healthy.count - (pod.isReady ? 1 : 0))
            guard remaining >= (budget["spec", "minAvailable"].intValue ?? 0) else {
                note(.write, "the PDB refuses the eviction of \(name)")
                stage.count(.evictionRefused)
                return false
            }
        }
        note(.fault, "Pod \(name) is evicted")
        stage.count(.podEvicted)
        checker.podEvicted(pod, isCovered: isCovered)
        store.delete(.pods, name)
        return true
    }
}
