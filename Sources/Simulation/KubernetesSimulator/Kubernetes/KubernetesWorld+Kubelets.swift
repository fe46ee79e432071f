import Agent
import ClusterModel
import Controller
import KubernetesAPI
import OperatorSimulator
import SeededRandom
import SimulationKit
import StorageDoubles

/// The kubelets. One that cannot reach the API server leaves its containers running.
extension KubernetesWorld {
    /// A Pod stays ready for this long after its last successful probe.
    private static let readinessDelay = 3_000_000

    func runKubelets() {
        for container in containers where container.node.state == .up {
            // Its Pod was force-deleted.
            if store.get(.pods, container.volume.member)?.uid != container.podUID {
                stop(container)
            }
        }
        for pod in store.all(.pods) {
            guard let node = node(of: pod), node.state == .up else { continue }
            sync(pod, on: node)
        }
        for container in containers where !container.isHung { container.superviseMember() }
    }

    func node(of pod: Object) -> SimulatedNode? {
        let name = pod.nodeName
        return nodes.first { $0.name == name }
    }

    /// Kills a container with its member. The kubelet restarts it if its Pod still exists.
    func stop(_ container: Container) {
        if let process = container.memberProcess { end(process, .signal(9), "") }
        container.agent = nil
        container.work = nil
        containers.removeAll { $0 === container }
    }

    /// Stops a node's containers. Writes that were not synced may be lost.
    func cutPower(of node: SimulatedNode) {
        for container in containers where container.node === node {
            stop(container)
            container.volume.disk = container.volume.disk.afterPowerLoss(&stage.generator)
        }
    }

    private func sync(_ pod: Object, on node: SimulatedNode) {
        let uid = pod.uid
        let running = containers.first { $0.podUID == uid }
        if pod.isTerminating, running?.isHung != true { return shutDown(pod, running) }
        guard let running else { return startContainer(of: pod, on: node) }
        if let process = running.memberProcess, process.terminatedAt == nil,
            process.harmedProbe == nil, let replica = process.replica,
            leader(ofServingVoter: replica) != nil
        {
            if running.agent?.wantsClients != false, !pod.hasSidecar { running.readyAt = stage.now }
            checker.memberServes(pod.name)
        }
        let isReady = running.readyAt.map { stage.now - $0 < Self.readinessDelay } ?? false
        guard isReady != pod.isReady else { return }
        note(.write, "Pod \(pod.name) is \(isReady ? "ready" : "not ready")")
        store.edit(.pods, pod.name) { $0.setReady(isReady) }
    }

    private func startContainer(of pod: Object, on node: SimulatedNode) {
        var state: Object = ["name": "member"]
        // The work Pod has the operator's own image, which no edit of the spec corrects.
        let lacksImage =
            pod.phase != "Running" && pod.name != Self.workPodName
            && lostImages.contains(pod.image)
        guard let volume = mountableVolume(of: pod), !awaitsVolume(pod), !lacksImage else {
            let reason = lacksImage ? "ImagePullBackOff" : "ContainerCreating"
            state["state", "waiting", "reason"] = .string(reason)
            if pod.phase == "Running" { state["lastState", "terminated", "reason"] = "Error" }
            store.edit(.pods, pod.name) { stored in
                stored["status", "containerStatuses"] = .list([state])
                stored.setReady(false)
            }
            return
        }
        note(.start, "the agent of \(pod.name) starts in Pod \(pod.uid) on \(node.name)")
        let started = Container(self, pod: pod, node: node, volume: volume)
        containers.append(started)
        started.startAgent()
        state["state", "running", "startedAt"] = .string("\(wallNow)")
        var sidecar: Object = ["name": "exporter"]
        sidecar["state", "terminated", "exitCode"] = 64
        store.edit(.pods, pod.name) { stored in
            stored["status", "phase"] = "Running"
            stored["status", "podIP"] = .string(started.podIP)
            stored["status", "containerStatuses"] = .list(
                pod.hasSidecar ? [state, sidecar] : [state]
            )
            stored.setReady(false)
        }
    }

    func awaitsVolume(_ pod: Object) -> Bool {
        if pod.phase == "Running" { return false }
        let volumes = pod["spec", "volumes"].items
        let maps: [String] = volumes.compactMap { $0["configMap", "name"].stringValue }
        return isActive(.lateVolume) || maps.contains { store.get(.configMaps, $0) == nil }
    }

    /// Attachment is exclusive, as the runtime requires of a storage class.
    private func mountableVolume(of pod: Object) -> SimulatedVolume? {
        guard let claim = store.get(.claims, pod.claimName), !claim.isTerminating,
            let found = volume(boundTo: claim), !found.isDestroyed,
            !containers.contains(where: { $0.volume === found })
        else { return nil }
        return found
    }

    private func shutDown(_ pod: Object, _ running: Container?) {
        if let running, !running.isTerminating {
            running.isTerminating = true
            if running.isOriginal { statefulSet?.stop(in: running) }
        }
        if let agent = running?.agent {
            do throws(OperatorError) {
                guard try agent.shutDown() else { return }
            } catch {
                note(.message, "the agent of \(pod.name) fails to stop its member: \(error)")
            }
        }
        if running?.memberProcess != nil { return }
        if let running { stop(running) }
        note(.end, "Pod \(pod.name) is gone")
        store.remove(.pods, pod.name)
    }
}
