import ClusterAPI
import KubernetesAPI
import OperatorSimulator
import SimulationKit

/// The node controller, Pod garbage collection, PVC protection, provisioning and evictions.
extension KubernetesWorld {
    /// A silent node stays Ready for this long.
    static let nodeGracePeriod = 40_000_000
    static let reclaimPolicy = "persistentVolumeReclaimPolicy"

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

    /// Writes or deletes the Node object.
    func publish(_ node: SimulatedNode) {
        node.changedAt = stage.now
        if node.isDeleted { return store.remove(.nodes, node.name) }
        var object: Object = [:]
        object["metadata", "name"] = .string(node.name)
        object["metadata", "labels"] = .strings(node.labels)
        object["spec", "unschedulable"] = .bool(node.isCordoned)
        if !node.taints.isEmpty { object["spec", "taints"] = .list(node.taints) }
        object["status", "allocatable"] = [
            "cpu": .string("\(SimulatedNode.milliCPU)m"), "memory": "16Gi", "pods": "110",
        ]
        object.setReady(node.isReady)
        store.put(.nodes, object)
    }

    func uncordon(_ node: SimulatedNode) {
        guard node.isCordoned else { return }
        note(.fault, "\(node.name) is uncordoned")
        node.isCordoned = false
        node.staysCordoned = false
        publish(node)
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

    func addStorageClass(_ name: String) {
        var object: Object = ["volumeBindingMode": "WaitForFirstConsumer"]
        object["metadata", "name"] = .string(name)
        object["provisioner"] = .string("\(name).csi.example")
        if name == Self.defaultClass {
            let key = "storageclass.kubernetes.io/is-default-class"
            object["metadata", "annotations", key] = "true"
        }
        store.put(.storageClasses, object)
    }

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
        guard let bound = claim["spec", "volumeName"].stringValue else { return }
        if store.get(.volumes, bound)?["spec", Self.reclaimPolicy].stringValue == "Retain" {
            store.edit(.volumes, bound) { $0["status", "phase"] = "Released" }
        } else {
            store.remove(.volumes, bound)
        }
    }

    /// A volume is provisioned for its first Pod, as with `WaitForFirstConsumer`.
    func provision(_ claim: Object, for pod: Object, on node: SimulatedNode) {
        let created = SimulatedVolume(
            member: pod.name,
            claimName: claim.name,
            claimUID: claim.uid,
            node: options.hasLocalVolumes ? node : nil
        )
        volumes.append(created)
        let name = Object.string("pv-\(claim.uid)")
        var object: Object = ["metadata": ["name": name], "status": ["phase": "Bound"]]
        object["spec", "storageClassName"] = .string(claim.className)
        object["spec", Self.reclaimPolicy] = "Delete"
        if options.hasLocalVolumes {
            var host: Object = ["key": .string(SimulatedNode.hostLabel), "operator": "In"]
            host["values"] = .list([.string(node.name)])
            let term: Object = ["matchExpressions": [host]]
            object["spec", "nodeAffinity", "required", "nodeSelectorTerms"] = [term]
        }
        store.put(.volumes, object)
        store.edit(.claims, claim.name) { stored in
            stored["spec", "volumeName"] = name
            stored["status", "phase"] = "Bound"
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
