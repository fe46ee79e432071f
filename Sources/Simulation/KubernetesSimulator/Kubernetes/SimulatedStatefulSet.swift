import ClusterAPI
import KubernetesAPI
import OperatorSimulator
import SeededRandom
import SimulationKit
import StorageDoubles

/// A Helm release of etcd, named like the EtcdCluster, and its StatefulSet controller. As in
/// Bitnami's chart, a Pod whose member was removed wipes its data and adds itself again.
final class SimulatedStatefulSet {
    static let name = KubernetesWorld.cluster.name
    static let labels = ["app": "legacy"]
    static let endpoint = "http://\(host(of: "\(name)-0")):2379"
    static let serviceSpec: Object = [
        "selector": .strings(labels), "ports": [["port": 2379, "targetPort": "etcd"]],
    ]

    private unowned let world: KubernetesWorld
    let size: Int
    let podNames: [String]
    /// The Pods that have bootstrapped.
    private var founders: Set<String> = []

    init(_ world: KubernetesWorld, size: Int) {
        self.world = world
        self.size = size
        podNames = (0..<size).map { "\(SimulatedStatefulSet.name)-\($0)" }
        var statefulSet = Self.object(Self.name)
        statefulSet["spec", "replicas"] = .integer(Int64(size))
        statefulSet["spec", "serviceName"] = "\(Self.name)-headless"
        statefulSet["spec", "selector", "matchLabels"] = .strings(Self.labels)
        statefulSet["spec", "template", "metadata", "labels"] = .strings(Self.labels)
        statefulSet["spec", "template", "spec", "containers"] = [
            ["ports": [["name": "etcd", "containerPort": 2379]]]
        ]
        world.store.put(.statefulSets, statefulSet)
        var service = Self.object(Self.name)
        service["spec"] = Self.serviceSpec
        world.store.put(.services, service)
        service["metadata", "name"] = "\(Self.name)-headless"
        service["spec", "clusterIP"] = "None"
        world.store.put(.services, service)
    }

    var replicas: Int {
        Int(world.store.get(.statefulSets, Self.name)?["spec", "replicas"].intValue ?? 0)
    }

    private static func host(of pod: String) -> String { "\(pod).\(name)-headless.default.svc" }

    static func peerURL(of pod: String) -> String { "http://\(host(of: pod)):2380" }

    private static func object(_ name: String) -> Object {
        ["metadata": ["name": .string(name), "labels": .strings(labels)]]
    }

    // MARK: - The controller

    func reconcile() {
        for (ordinal, name) in podNames.enumerated() {
            if ordinal >= replicas {
                world.store.delete(.pods, name)
            } else if world.store.get(.pods, name) == nil {
                let claim = "data-\(name)"
                if world.store.get(.claims, claim) == nil {
                    var object = Self.object(claim)
                    object["spec", "storageClassName"] = .string(KubernetesWorld.defaultClass)
                    world.store.put(.claims, object)
                }
                var pod = Self.object(name)
                pod["spec", "volumes"] = [["persistentVolumeClaim": ["claimName": .string(claim)]]]
                var apart: Object = ["topologyKey": .string(SimulatedNode.hostLabel)]
                apart["labelSelector", "matchLabels"] = .strings(Self.labels)
                pod["spec", "affinity", "podAntiAffinity", Object.requiredTerms] = [apart]
                world.store.put(.pods, pod)
            }
        }
    }

    // MARK: - The Pods' scripts

    /// The entry script. The kubelet repeats it for as long as no member runs.
    func start(in container: Container) {
        guard container.memberProcess == nil, !container.isTerminating else { return }
        let (name, volume) = (container.volume.member, container.volume)
        let url = Self.peerURL(of: name)
        var peers = podNames.map { "\($0)=\(Self.peerURL(of: $0))" }
        if volume.readLog() != nil { founders.insert(name) }
        let state = founders.contains(name) ? "existing" : "new"
        if founders.contains(name), let leader = leader(for: container) {
            if !leader.roster.members.contains(where: { $0.url == url }) {
                guard isCalm(leader) else { return }
                world.note(.fault, "\(name) wipes its data and adds itself again")
                world.stage.count(.originalRejoined)
                volume.disk = SimulatedVolume.blankDisk()
                let id = world.stage.generator.next() | 1
                _ = world.propose(.add(id, url: url, isLearner: false), to: leader)
            }
            peers = leader.roster.members.map { "\($0.url == url ? name : "other")=\($0.url)" }
        }
        container.run([
            "--name=\(name)", "--advertise-client-urls=\(url.dropLast(4))2379",
            "--initial-advertise-peer-urls=\(url)", "--initial-cluster-state=\(state)",
            "--initial-cluster=\(peers.joined(separator: ","))", "--initial-cluster-token=legacy",
        ])
    }

    /// The preStop hook of older releases removes the member.
    func stop(in container: Container) {
        guard let process = container.memberProcess else { return }
        if world.options.removesMemberOnStop, let own = process.replica,
            let leader = leader(for: container), leader !== own, isCalm(leader),
            leader.roster.voters.count > 3
        {
            world.note(.fault, "\(process.name) removes its member")
            _ = world.propose(.remove(own.id), to: leader)
        }
        world.terminate(process)
    }

    private func leader(for container: Container) -> Replica? {
        world.processes.lazy.filter { self.world.areConnected($0.data, container.volume.data) }
            .compactMap { $0.replica.flatMap(self.world.leader(ofServingVoter:)) }.first
    }

    /// Whether all voters are healthy and nothing is uncommitted, as membership changes require.
    private func isCalm(_ leader: Replica) -> Bool {
        guard leader.commit == leader.lastIndex else { return false }
        return leader.roster.voters.allSatisfy { voter in
            world.processes.contains { process in
                guard let replica = process.replica, replica.id == voter.id else { return false }
                return world.leader(ofServingVoter: replica) === leader
            }
        }
    }
}
