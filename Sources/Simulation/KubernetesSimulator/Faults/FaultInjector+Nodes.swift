import KubernetesAPI
import OperatorSimulator
import SeededRandom
import SimulationKit

/// Faults of nodes, and what administrators do about them.
extension FaultInjector {
    /// The reachable nodes that run a container, in random order.
    func busyNodes(_ generator: inout Generator) -> [SimulatedNode] {
        var busy = world.nodes.filter { (node: SimulatedNode) -> Bool in
            node.state == .up && world.containers.contains { $0.node === node }
        }
        generator.shuffle(&busy)
        return busy
    }

    func disconnect(_ node: SimulatedNode, as state: SimulatedNode.State) {
        world.note(.fault, "\(node.name) is \(state)")
        node.state = state
        // Its Pods count as ready until the node's grace period ends.
        world.checker.excuseDisruptions(for: KubernetesWorld.nodeGracePeriod + 5_000_000)
    }

    func reconnect(_ node: SimulatedNode) {
        guard node.state == .partitioned || node.state == .down else { return }
        world.note(.fault, "\(node.name) is back")
        node.state = .up
    }

    private func reconnect(_ nodes: [SimulatedNode], after delay: Int) {
        world.stage.plan(in: delay) { [unowned self] in
            for node in nodes { reconnect(node) }
        }
    }

    // MARK: - Drains

    func drainNode(_ generator: inout Generator) -> Bool {
        guard let node = busyNodes(&generator).first(where: { !$0.isCordoned }) else {
            return false
        }
        world.note(.fault, "\(node.name) is cordoned and drained")
        node.isCordoned = true
        world.publish(node)
        evictPods(on: node, after: generator.seconds(0...5))
        world.stage.plan(in: generator.seconds(10...90)) { [unowned self] in world.uncordon(node) }
        return true
    }

    /// Retries like `kubectl drain`.
    private func evictPods(on node: SimulatedNode, after delay: Int) {
        world.stage.plan(in: delay) { [unowned self] in
            guard node.isCordoned else { return }
            for pod in world.store.all(.pods) where pod.nodeName == node.name {
                world.evict(pod.name)
            }
            evictPods(on: node, after: 5_000_000)
        }
    }

    // MARK: - Power

    func failNode(_ generator: inout Generator) -> Bool {
        guard let node = busyNodes(&generator).first else { return false }
        fail(node, &generator)
        return true
    }

    func fail(_ node: SimulatedNode, _ generator: inout Generator) {
        let local = world.volumes.filter { $0.node === node }
        let isPermanent = generator.chance(0.4) && mayDestroy(local)
        let delay = generator.seconds(5...150)
        disconnect(node, as: isPermanent ? .destroyed : .down)
        world.cutPower(of: node)
        guard isPermanent else { return reconnect([node], after: delay) }
        for volume in local { volume.isDestroyed = true }
        world.stage.plan(in: delay) { [unowned self] in replace(node) }
    }

    private func replace(_ node: SimulatedNode) {
        world.note(.ask, "the user taints \(node.name) as out of service, and adds a node")
        world.stage.count(.nodeOutOfService)
        node.isOutOfService = true
        world.publish(node)
        for volume in world.volumes where volume.node === node { deleteClaim(of: volume) }
        world.addNode(pool: node.pool)
    }

    // MARK: - Partitions

    /// Cuts off one node, or a majority that continues to acknowledge writes.
    func partitionNodes(_ generator: inout Generator) -> Bool {
        let busy = busyNodes(&generator)
        if busy.isEmpty || world.nodes.contains(where: { $0.state == .partitioned }) {
            return false
        }
        let victims = Array(busy.prefix(generator.chance(0.6) ? busy.count / 2 + 1 : 1))
        for node in victims { disconnect(node, as: .partitioned) }
        reconnect(victims, after: generator.seconds(10...150))
        return true
    }

    /// Force-deletes Pods stuck terminating, as users do. Their members may still be running.
    func forceDeletePods(_ generator: inout Generator) -> Bool {
        let stuck = world.store.all(.pods).filter { (pod: Object) -> Bool in
            guard let node = world.node(of: pod) else { return false }
            return node.state != .up
        }
        if stuck.isEmpty { return false }
        for pod in stuck {
            world.note(.fault, "the user force-deletes Pod \(pod.name)")
            world.store.remove(.pods, pod.name)
        }
        let volumes: [SimulatedVolume] = stuck.compactMap { world.volume(of: $0.name) }
        guard generator.chance(0.5), mayDestroy(volumes) else { return true }
        for volume in volumes { deleteClaim(of: volume) }
        return true
    }
}
