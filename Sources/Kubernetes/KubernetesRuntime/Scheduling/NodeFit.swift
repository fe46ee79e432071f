package import ClusterModel
package import KubernetesAPI
import KubernetesModel

/// Which nodes could take a Pod, as far as the Nodes, its volumes and the cluster's own Pods tell.
///
/// Other workloads are unknown, so a node that fits may still be full.
package struct NodeFit: Sendable {
    package var pod: Object
    package var nodes: [Object]
    /// The required node affinity of each bound volume.
    package var volumes: [Object] = []
    /// The cluster's other Pods that have a node.
    package var neighbors: [(pod: PodView, node: Object)] = []

    package init(pod: Object, nodes: [Object]) {
        self.pod = pod
        self.nodes = nodes
    }

    package var fittingNodes: [Object] {
        free(nodes.filter { hasVolumes($0) && suits($0) && isOpen($0) })
    }

    var suitsAnyNode: Bool { nodes.contains(where: suits) }

    /// Whether the Pod's selector and node affinity allow a node that has its volumes.
    var selectsNodeWithVolumes: Bool { nodes.contains { hasVolumes($0) && isSelected($0) } }

    /// The required rules that depend on other workloads' Pods.
    package var foreignRules: Set<Object> {
        let attracting = pod["spec", "affinity", "podAffinity", ClusterObjects.required].items
        // Other EtcdClusters share most labels with this one, and other namespaces its name.
        let others = (antiAffinity + spreadRules).filter { rule in
            let isOwn = [MetadataKey.cluster, MetadataKey.uid].contains { key in
                let value = rule["labelSelector", "matchLabels", key].stringValue
                return value != nil && value == pod.labels[key]
            }
            return !isOwn || !rule["namespaces"].isNull || !rule["namespaceSelector"].isNull
        }
        return Set(attracting + others)
    }

    private func hasVolumes(_ node: Object) -> Bool {
        volumes.allSatisfy { $0.selects(node: node) }
    }

    private func isSelected(_ node: Object) -> Bool {
        pod["spec", "nodeSelector"].stringFields.allSatisfy { node.label($0.key) == $0.value }
            && pod["spec", "affinity", "nodeAffinity", ClusterObjects.required].selects(node: node)
    }

    /// The node would fit if it were empty and in service.
    private func suits(_ node: Object) -> Bool {
        guard isSelected(node), taints(of: node).allSatisfy(\.isPassingTaint) else { return false }
        return Object.computeResources.allSatisfy { resource in
            let requests = pod["spec", "containers"].items.compactMap { $0.request(of: resource) }
            let room: Double = node["status", "allocatable", resource].amount ?? .infinity
            return requests.reduce(0, +) <= room
        }
    }

    private func isOpen(_ node: Object) -> Bool {
        NodeView(node).isReady && taints(of: node).isEmpty
    }

    private func taints(of node: Object) -> [Object] {
        node.taints(despite: pod["spec", "tolerations"].items)
    }

    // MARK: - Other Pods

    private var antiAffinity: [Object] {
        pod["spec", "affinity", "podAntiAffinity", ClusterObjects.required].items
    }

    private var spreadRules: [Object] {
        pod["spec", "topologySpreadConstraints"].items.filter {
            $0["whenUnsatisfiable"] == "DoNotSchedule"
        }
    }

    /// The candidates that the neighbors do not rule out. Anti-affinity works in both directions.
    private func free(_ candidates: [Object]) -> [Object] {
        var free = candidates
        for (other, host) in neighbors {
            let own = antiAffinity.filter { $0["labelSelector"].selects(labels: other.labels) }
            let theirs = other.antiAffinity.filter {
                $0["labelSelector"].selects(labels: pod.labels)
            }
            for rule in own + theirs {
                guard let taken = domain(of: host, under: rule) else { continue }
                free.removeAll { domain(of: $0, under: rule) == taken }
            }
        }
        for rule in spreadRules {
            let allowed = domains(allowedBy: rule)
            free = free.filter { domain(of: $0, under: rule).map(allowed.contains) == true }
        }
        return free
    }

    private func domain(of node: Object, under rule: Object) -> String? {
        rule["topologyKey"].stringValue.flatMap(node.label)
    }

    private func domains(allowedBy rule: Object) -> Set<String> {
        func countedDomain(_ node: Object) -> String? {
            if rule["nodeAffinityPolicy"] != "Ignore", !isSelected(node) { return nil }
            if rule["nodeTaintsPolicy"] == "Honor", !taints(of: node).isEmpty { return nil }
            return domain(of: node, under: rule)
        }
        let selector = rule["labelSelector"]
        var counts: [String: Int64] = [:]
        for domain in nodes.compactMap(countedDomain) { counts[domain] = 0 }
        for (other, host) in neighbors where selector.selects(labels: other.labels) {
            if let domain = countedDomain(host) { counts[domain, default: 0] += 1 }
        }
        let hasEnough = Int64(counts.count) >= rule["minDomains"].intValue ?? 1
        let least: Int64 = hasEnough ? counts.values.min() ?? 0 : 0
        let skew: Int64 = rule["maxSkew"].intValue ?? 1
        let own: Int64 = selector.selects(labels: pod.labels) ? 1 : 0
        return Set(counts.filter { $0.value + own - least <= skew }.keys)
    }
}

/// Why the scheduler finds no node for a Pod.
package struct SchedulingObstacle: Hashable, Sendable {
    package var remedy = Remedy.addCapacity
    /// Only other Pods are in the way.
    package var lacksRoom = false
    /// The cluster's Pods on the nodes where that is so; nil if those are unknown.
    package var occupants: Set<String>?
    /// A node fits, apart from its cordon.
    package var awaitsUncordon = false
    /// A node fits, apart from the Pod's volumes.
    package var isTiedToVolume = false
    /// Every node that has its volumes is deleted or not ready.
    package var hasLostNode = false

    var isNodeAway: Bool { awaitsUncordon || hasLostNode }
}

extension NodeFit {
    /// - Parameter predecessor: The member that the Pod's member is to replace.
    package func obstacle(replacing predecessor: String? = nil) -> SchedulingObstacle {
        var obstacle = SchedulingObstacle()
        let suitable = nodes.filter(suits)
        let usable = suitable.filter(hasVolumes)
        obstacle.isTiedToVolume = !free(suitable.filter { isOpen($0) && !hasVolumes($0) }).isEmpty
        let open = Set(usable.filter(isOpen).map(\.name))
        obstacle.lacksRoom = !open.isEmpty
        obstacle.occupants = Set(neighbors.filter { open.contains($0.node.name) }.map(\.pod.name))
        obstacle.hasLostNode =
            volumes.contains { !$0.isNull }
            && !nodes.contains { hasVolumes($0) && NodeView($0).isReady }
        let cordoned = free(usable).filter { node in
            node["spec", "unschedulable"] == true && NodeView(node).isReady && !isOpen(node)
        }
        if let node = cordoned.map(\.name).min() {
            (obstacle.awaitsUncordon, obstacle.remedy) = (true, .uncordon(node))
        } else if let predecessor, foreignRules.isEmpty, fitsInPlace(of: predecessor) {
            obstacle.remedy = .makeRoom(predecessor)
        } else if obstacle.lacksRoom, fittingNodes.isEmpty {
            obstacle.remedy = relaxation ?? .addCapacity
        }
        return obstacle
    }

    /// The edit of the spec with which the Pod would find a node; nil if there is none.
    private var relaxation: Remedy? {
        func fits(sharingNode: Bool, sharingZone: Bool) -> Bool {
            var relaxed = self
            if sharingNode {
                guard PodView(pod).needsOwnNode else { return false }
                relaxed.pod["spec", "affinity", "podAntiAffinity"] = .null
                // The other members' rules select the Pod by this label.
                relaxed.pod["metadata", "labels", MetadataKey.incarnation] = .null
            }
            if sharingZone {
                guard PodView(pod).isSpreadOverZones else { return false }
                relaxed.pod["spec", "topologySpreadConstraints"] = .list(
                    spreadRules.filter { $0["topologyKey"].stringValue != NodeView.zoneLabel }
                )
            }
            return !relaxed.fittingNodes.isEmpty
        }
        if fits(sharingNode: false, sharingZone: true) { return .addNodeOrLeaveZone }
        if fits(sharingNode: true, sharingZone: false) { return .addNodeOrShare }
        return fits(sharingNode: true, sharingZone: true) ? .addNodeOrShareZone : nil
    }

    private func fitsInPlace(of member: String) -> Bool {
        let host = neighbors.first { $0.pod.name == member }?.node.name
        var after = self
        after.neighbors.removeAll { $0.pod.name == member }
        return after.fittingNodes.contains { $0.name == host }
    }
}
