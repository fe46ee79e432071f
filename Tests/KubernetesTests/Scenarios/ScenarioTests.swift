import Foundation
import TestKit
import Testing

extension Trait where Self == ConditionTrait {
    static var kubernetesCluster: Self {
        .enabled(
            if: environment("KUBECONFIG") != nil && environment("E2E_IMAGE") != nil,
            "SKIPPED: set KUBECONFIG and E2E_IMAGE, or run .ci/kubernetes"
        )
    }

    /// The scenarios that every change must pass, beside the core one.
    static var gateScenarios: Self { scenarios("gate", "all") }
    static var allScenarios: Self { scenarios("all") }

    /// Runs if `E2E_SCENARIOS` names one of these sets.
    static func scenarios(_ sets: String...) -> Self {
        .enabled(
            if: sets.contains(environment("E2E_SCENARIOS") ?? "core"),
            "SKIPPED: run .ci/kubernetes \(sets[0])"
        )
    }

    static var kubeLab: Self {
        .enabled(
            if: environment("KUBE_LAB_COMMAND") != nil,
            "SKIPPED: needs control of the nodes; run .ci/kubernetes all"
        )
    }
}

/// The real image and chart on the cluster that `KUBECONFIG` names. After each step, every
/// acknowledged write must be readable. The tests must be able to resolve and reach Services.
@Suite(.serialized, .kubernetesCluster)
struct ScenarioTests {
    @Test(.scenarios("core", "gate", "all"))
    func `the quickstart survives deletions and an operator upgrade`() async throws {
        try await ScenarioCluster.run("core", access: .secrets) { cluster in
            // Created first, so that its grace period passes during the other steps.
            try await cluster.namespace.apply(Self.clusterWithoutStorageClass)
            if let threads = environment("E2E_CLIENT_THREADS") {
                try await pollKubernetes("a member logs that it has \(threads) client threads") {
                    let log = try await cluster.namespace.kubectl("logs", "quickstart-0")
                    let match = log.firstMatch(of: #/client-threads\W+(\d+)/#)
                    return match.map { String($0.output.1) } == threads
                }
            }
            try await cluster.step("delete the leader's Pod") { try await deleteLeader(cluster) }
            try await cluster.step("delete a PVC and its Pod") {
                let victims = Array(try await cluster.followers().prefix(1))
                try await replaceVolumes(of: victims, in: cluster)
            }
            try await cluster.step("kubectl plugin") { try await cluster.checkPlugin() }
            if environment("KUBE_LAB_COMMAND") != nil {
                try await cluster.step("connect without the Secret") {
                    let ports = try await ScenarioPorts(of: "quickstart", in: cluster.namespace)
                    try await ports.requireClosed()
                    try await ports.requireOnlyHealthAndMetrics()
                }
            }
            try await cluster.step("delete and apply again") { try await reapply(cluster) }
            try await cluster.step("helm upgrade") {
                // Another name of the same image. Without it, only the operator restarts.
                let image = environment("E2E_UPGRADE_IMAGE") ?? environment("E2E_IMAGE")
                try await upgradeOperator(cluster, to: try #require(image))
            }
            try await cluster.step("report a missing storage class") {
                try await waitForStorageClassReport(in: cluster.namespace)
            }
        }
    }

    @Test(.gateScenarios, .kubeLab)
    func `a rollout finishes after the leading operator is killed`() async throws {
        try await ScenarioCluster.run("rollout", access: .secrets) { cluster in
            let old = try await cluster.pods()
            let leader = try await ScenarioOperator.awaitLeader()
            try await cluster.step("roll out while the operator is killed") {
                try await cluster.patch(#"{"pod":{"labels":{"rollout":"new"}}}"#)
                try await pollKubernetes("the first Pod is updated") {
                    try await cluster.namespace.pods("rollout=new").count > 0
                }
                // Deleting the Pod would send SIGTERM and let the operator release its Lease.
                let kill = ["ctr", "-n", "k8s.io", "tasks", "kill", "-s", "9", leader.containerID]
                try await lab("node", on: leader.node, ["--"] + kill)
                try await cluster.waitUntilReady(without: old)
            }
            let updated = try await cluster.namespace.pods("rollout=new")
            try #require(updated.count == 3)
        }
    }

    @Test(.allScenarios) func `a cluster scales from three to five and back`() async throws {
        try await ScenarioCluster.run("scale") { cluster in
            for replicas in [5, 3] {
                try await cluster.step("scale to \(replicas)") {
                    try await cluster.scale(to: replicas)
                    try await cluster.waitUntilReady(members: replicas)
                }
            }
            try await pollKubernetes("the removed members' Pods are gone") {
                try await cluster.pods().count == 3
            }
        }
    }

    @Test(.allScenarios) func `a cluster keeps its data at zero replicas`() async throws {
        try await ScenarioCluster.run("zero") { cluster in
            try await cluster.step("scale to 0 and back") {
                try await cluster.scale(to: 0)
                try await cluster.waitUntilPodsAreGone()
                try await cluster.scale(to: 3)
                try await cluster.waitUntilReady()
            }
        }
    }

    @Test(.gateScenarios) func `every node can be drained in turn`() async throws {
        try await ScenarioCluster.run("drain", access: .secrets) { cluster in
            let nodes = try await cluster.namespace.get("nodes", "{.items[*].metadata.name}")
            for node in nodes.components(separatedBy: " ") {
                try await cluster.step("drain \(node)") { try await drain(node, cluster) }
            }
        }
    }

    @Test(.allScenarios) func `a cluster recovers after two volumes are destroyed`() async throws {
        try await ScenarioCluster.run("majority") { cluster in
            try await cluster.patch(#"{"healing":{"quorumLoss":{"after":"5s"}}}"#)
            try await cluster.step("destroy two volumes") {
                // Only the leader is certain to have every acknowledged write.
                let victims = try await cluster.followers()
                try await replaceVolumes(of: victims, in: cluster)
            }
        }
    }

    /// Last, because the node stays down.
    @Test(.allScenarios, .kubeLab) func `a member on a dead node is replaced`() async throws {
        try await ScenarioCluster.run("node") { cluster in
            try await cluster.patch(#"{"healing":{"unhealthyAfter":"5s","replaceAfter":"15s"}}"#)
            // The lab routes the writer's connections through node1.
            let candidates = try await cluster.pods().filter { $0.node != "node1" }
            let victim = try #require(candidates.first)
            try await cluster.step("stop a node for good") {
                try await lab("stop-node", on: victim.node, [])
                try await cluster.waitUntilReady(without: [victim])
            }
        }
    }
}

extension ScenarioTests {
    private static let clusterWithoutStorageClass = """
        apiVersion: etcd-operator.dev/v1alpha1
        kind: EtcdCluster
        metadata: {name: unbound}
        spec: {replicas: 1, storage: {storageClassName: no-such-class}}
        """

    private func waitForStorageClassReport(in namespace: ScenarioNamespace) async throws {
        try await pollKubernetes("a condition names the storage class") {
            let text = try await namespace.get("ec/unbound", "{.status.conditions[*].message}")
            return text.contains("no-such-class")
        }
        try await pollKubernetes("an Event of the EtcdCluster names the storage class") {
            let template = #"{.items[?(@.involvedObject.name=="unbound")].message}"#
            let text = try await namespace.get("events", template)
            return text.contains("no-such-class")
        }
    }

    func deleteLeader(_ cluster: ScenarioCluster) async throws {
        let leader = try await cluster.awaitLeader()
        let members = try await cluster.get("{.status.members[*].id}")
        let old = try await cluster.pods().filter { $0.name == leader }
        try await cluster.namespace.kubectl("delete", "pod", leader, "--wait=false")
        try await cluster.waitUntilReady(without: old)
        let membersAfter = try await cluster.get("{.status.members[*].id}")
        try #require(membersAfter == members)
    }

    func replaceVolumes(of pods: [ScenarioPod], in cluster: ScenarioCluster) async throws {
        try #require(!pods.isEmpty)
        try await cluster.destroyVolumes(of: pods)
        try await cluster.waitUntilReady(without: pods)
        let members = try await cluster.get("{.status.members[*].name}")
        let names = members.components(separatedBy: " ")
        for pod in pods where names.contains(pod.name) {
            throw ScenarioFailure("\(pod.name) is still a member after losing its volume")
        }
    }

    private func reapply(_ cluster: ScenarioCluster) async throws {
        let template = "{.status.clusterID} {.status.members[*].id}"
        let before = try await cluster.get(template)
        try await cluster.namespace.kubectl("delete", ScenarioCluster.object)
        try await cluster.waitUntilPodsAreGone()
        try await cluster.namespace.apply(ScenarioCluster.sample())
        try await cluster.waitUntilReady()
        let after = try await cluster.get(template)
        try #require(after == before)
    }

    func upgradeOperator(_ cluster: ScenarioCluster, to image: String) async throws {
        try await replaceOperator(of: cluster) {
            try await ScenarioOperator.install(image: image, marker: "upgraded")
        }
    }

    /// Changes the operator's Helm release, which must restart no member.
    func replaceOperator(of cluster: ScenarioCluster, by change: () async throws -> Void)
        async throws
    {
        let pods = try await cluster.pods()
        let restarts = try await cluster.get("{.status.members[*].restarts}")
        let oldOperators = try await ScenarioOperator.pods().map { $0.uid }

        try await change()
        try await pollKubernetes("a new operator holds the Lease") {
            guard let leader = try await ScenarioOperator.leader() else { return false }
            return !oldOperators.contains(leader.uid)
        }
        let revision = try await cluster.get("{.status.revision}")
        try await pollKubernetes("the new operator updates the status") {
            try await cluster.get("{.status.revision}") != revision
        }
        // Leave time for a rollout that must not start.
        try await Task.sleep(for: .seconds(3))
        try await cluster.waitUntilReady()

        let podsAfter = try await cluster.pods()
        let restartsAfter = try await cluster.get("{.status.members[*].restarts}")
        try #require(podsAfter == pods)
        try #require(restartsAfter == restarts)
    }

    private func drain(_ node: String, _ cluster: ScenarioCluster) async throws {
        let namespace = cluster.namespace
        let evicted = try await cluster.pods().filter { $0.node == node }
        do {
            try await namespace.kubectl("drain", node, "--ignore-daemonsets", "--timeout=2m")
        } catch {
            try await namespace.kubectl("uncordon", node)
            throw error
        }
        // A member with a local volume can only return to the same node.
        try await namespace.kubectl("uncordon", node)
        try await cluster.waitUntilReady(without: evicted)
    }

    /// Runs a verb of .ci/kube-lab, which takes the number of a node such as `node2`.
    func lab(_ verb: String, on node: String, _ arguments: [String]) async throws {
        let command = try #require(environment("KUBE_LAB_COMMAND"))
        let number = String(node.dropFirst("node".count))
        try await ScenarioNamespace.run(command, [verb, number] + arguments)
    }
}
