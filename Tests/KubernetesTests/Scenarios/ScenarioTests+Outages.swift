import Foundation
import TestKit
import Testing

extension ScenarioTests {
    @Test(.allScenarios, .kubeLab)
    func `a majority on dead nodes is recovered once it is declared lost`() async throws {
        try await ScenarioCluster.run("lost") { cluster in
            try await cluster.patch(#"{"healing":{"quorumLoss":{"after":"5s"}}}"#)
            let victims = try await chooseMajority(of: cluster)
            var stopped: [String] = []
            var failure: (any Error)?
            do {
                // With one node down, the survivor takes part in every acknowledged write.
                try await cluster.step("stop one node") {
                    stopped.append(victims[0].node)
                    try await lab("stop-node", on: victims[0].node, [])
                    let before = cluster.writes
                    // The first write may have been committed before the node stopped.
                    try await pollKubernetes("writes continue") { cluster.writes > before + 1 }
                }
                try await cluster.step("stop another node, and declare both members lost") {
                    stopped.append(victims[1].node)
                    try await lab("stop-node", on: victims[1].node, [])
                    try await declareLost(victims, in: cluster)
                }
            } catch {
                failure = error
            }
            // Later scenarios need the nodes.
            for node in stopped { try await lab("start-node", on: node, []) }
            if let failure { throw failure }
        }
    }

    @Test(.allScenarios, .kubeLab)
    func `members serve through an API server outage, and the operator resumes`() async throws {
        let command = try #require(environment("KUBE_LAB_COMMAND"))
        try await ScenarioCluster.run("outage") { cluster in
            let before: [String] = try await cluster.pods().map { $0.containerID }
            let restarts = try await cluster.get("{.status.members[*].restarts}")
            try await ScenarioNamespace.run(command, ["stop-apiserver"])
            do {
                try await cluster.step("write without an API server") {
                    // Long enough for the leading operator to lose its Lease and exit.
                    try await Task.sleep(for: .seconds(11))
                }
            } catch {
                try await ScenarioNamespace.run(command, ["start-apiserver"])
                throw error
            }
            try await cluster.step("start the API server") {
                try await ScenarioNamespace.run(command, ["start-apiserver"])
                let revision = try await cluster.get("{.status.revision}")
                try await pollKubernetes("an operator updates the status") {
                    try await cluster.get("{.status.revision}") != revision
                }
                try await cluster.waitUntilReady()
            }
            let after: [String] = try await cluster.pods().map { $0.containerID }
            let restartsAfter = try await cluster.get("{.status.members[*].restarts}")
            try #require(after == before)
            try #require(restartsAfter == restarts)
        }
    }

    @Test(.allScenarios, .kubeLab) func `a recovery outlasts an API server outage`() async throws {
        let command = try #require(environment("KUBE_LAB_COMMAND"))
        try await ScenarioCluster.run("resume") { cluster in
            try await cluster.patch(#"{"healing":{"quorumLoss":{"after":"5s"}}}"#)
            let victims = try await cluster.followers()
            try await cluster.step("lose a majority, and then the API server") {
                try await cluster.destroyVolumes(of: victims)
                try await pollKubernetes("the recovery has begun") {
                    try await cluster.eventReasons().contains("RecoveryBegun")
                }
                try await ScenarioNamespace.run(command, ["stop-apiserver"])
                try await ScenarioNamespace.run(command, ["start-apiserver"])
                try await pollKubernetes("the cluster is rebuilt", within: .seconds(240)) {
                    try await cluster.get("{.status.incarnation}") == "2"
                }
                try await cluster.waitUntilReady(without: victims)
            }
            try #require(try await !cluster.eventReasons().contains("RecoveryCancelled"))
        }
    }

    @Test(.allScenarios, .kubeLab) func `a cluster heals while DNS is slow`() async throws {
        let command = try #require(environment("KUBE_LAB_COMMAND"))
        try await ScenarioCluster.run("dns") { cluster in
            try await ScenarioNamespace.run(command, ["slow-dns", "on"])
            var failure: (any Error)?
            do {
                try await cluster.step("delete the leader's Pod") {
                    try await deleteLeader(cluster)
                }
                try await cluster.step("delete a PVC and its Pod") {
                    let victims = Array(try await cluster.followers().prefix(1))
                    try await replaceVolumes(of: victims, in: cluster)
                }
            } catch {
                failure = error
            }
            try await ScenarioNamespace.run(command, ["slow-dns", "off"])
            if let failure { throw failure }
        }
    }

    /// Two members whose nodes neither the writer nor the leading operator needs.
    private func chooseMajority(of cluster: ScenarioCluster) async throws -> [ScenarioPod] {
        // The lab routes the writer's connections through node1.
        let candidates: [ScenarioPod] = try await cluster.pods().filter { $0.node != "node1" }
        let leader = try await ScenarioOperator.leader()
        let apart: [ScenarioPod] = candidates.filter { $0.node != leader?.node }
        if leader != nil, apart.count >= 2 { return Array(apart.prefix(2)) }
        try await ScenarioOperator.set(#"nodeSelector.kubernetes\.io/hostname=node1"#)
        return Array(candidates.prefix(2))
    }

    private func declareLost(_ victims: [ScenarioPod], in cluster: ScenarioCluster) async throws {
        let annotation = "etcd-operator.dev/lost-members"
        var ids: [String] = []
        for victim in victims {
            let template = #"{.status.members[?(@.name=="\#(victim.name)")].id}"#
            ids.append(try await cluster.get(template))
            // Until then, the scheduler could place a new member there.
            try await pollKubernetes("\(victim.node) is not ready") {
                let ready = #"{.status.conditions[?(@.type=="Ready")].status}"#
                return try await cluster.namespace.get("node/\(victim.node)", ready) != "True"
            }
        }
        try await pollKubernetes("the status names the annotation") {
            try await cluster.get("{.status}").contains(annotation)
        }
        let incarnation = try await cluster.get("{.status.incarnation}")
        try #require(incarnation == "1")
        let declaration = "\(annotation)=\(ids.joined(separator: ","))"
        try await cluster.namespace.kubectl("annotate", ScenarioCluster.object, declaration)
        try await cluster.waitUntilReady(without: victims)
    }
}
