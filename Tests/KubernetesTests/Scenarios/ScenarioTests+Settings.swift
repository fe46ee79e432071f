import TestKit
import Testing

extension ScenarioTests {
    @Test(.allScenarios) func `labels, the Service and the NetworkPolicy change without a restart`()
        async throws
    {
        let manifest = ScenarioCluster.manifest("{commonLabels: {team: a}}")
        try await ScenarioCluster.run("settings", manifest: manifest) { cluster in
            let (namespace, pods) = (cluster.namespace, try await cluster.pods())
            func objects(_ selector: String) async throws -> Int {
                let kinds = "pods,pvc,services,pdb,configmaps,secrets,networkpolicies"
                return try await namespace.kubectl("get", kinds, "-l", selector, "-o", "name")
                    .split(separator: "\n").count
            }
            try await cluster.step("edit") {
                try await cluster.patch(
                    #"{"commonLabels":{"team":null,"cost":"b"},"service":{"type":"NodePort"},"#
                        + #""networkPolicy":{"enabled":true}}"#
                )
                try await pollKubernetes("all 13 objects have the new label alone") {
                    try await objects("cost=b,!team") == 13
                }
                try #require(try await objects(ScenarioCluster.selector) == 13)
                try await pollKubernetes("the Service has the type NodePort") {
                    try await namespace.get("service/quickstart", "{.spec.type}") == "NodePort"
                }
            }
            try await cluster.step("revert") {
                try await cluster.patch(#"{"service":null,"networkPolicy":null}"#)
                try await pollKubernetes("the NetworkPolicy is gone") {
                    try await objects("cost=b") == 12
                }
                try await pollKubernetes("the Service has the type ClusterIP") {
                    try await namespace.get("service/quickstart", "{.spec.type}") == "ClusterIP"
                }
            }
            try await cluster.step("a fleet upgrade of other clusters halts at the first") {
                try await namespace.createFleet()
                try await namespace.checkFleetUpgradeHalts()
            }
            try #require(try await cluster.pods() == pods)
        }
    }

    @Test(.allScenarios) func `an ephemeral cluster survives a lost Pod and a rollout`()
        async throws
    {
        let manifest = ScenarioCluster.manifest(
            "{storage: {ephemeral: true}, pod: {antiAffinity: Required}}"
        )
        try await ScenarioCluster.run("ephemeral", manifest: manifest) { cluster in
            for number in 1...2 {
                try await cluster.step("delete Pod \(number) within the hour") {
                    let victim = try #require(try await cluster.followers().first)
                    try await cluster.namespace.kubectl("delete", "pod", victim.name)
                    try await cluster.waitUntilReady(without: [victim])
                }
            }
            try await cluster.step("change the Pods") {
                let old = try await cluster.pods()
                try await cluster.patch(#"{"pod":{"labels":{"rollout":"new"}}}"#)
                try await cluster.plugin("rollout status quickstart", prints: "is rolled out")
                try await cluster.waitUntilReady(without: old)
            }
            try #require(try await cluster.namespace.get("pvc", "{.items[*].metadata.name}") == "")
        }
    }
}
