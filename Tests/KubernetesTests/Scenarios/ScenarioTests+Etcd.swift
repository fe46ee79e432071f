import TestKit
import Testing

extension ScenarioTests {
    /// `E2E_ETCD_IMAGE` holds etcd 3.5. The change of engine needs a fourth node.
    @Test(.allScenarios) func `a cluster runs etcd, and changes to the embedded engine`()
        async throws
    {
        let image = try #require(environment("E2E_ETCD_IMAGE"))
        let manifest = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: quickstart}
            spec:
              engine: {type: etcd, etcd: {image: "\(image)", version: "3.5"}}
              healing: {unhealthyAfter: 15s}
            """
        try await ScenarioCluster.run("etcd", manifest: manifest) { cluster in
            try await cluster.step("delete the leader's Pod") { try await deleteLeader(cluster) }
            try await cluster.step("delete a PVC and its Pod") {
                let victims = Array(try await cluster.followers().prefix(1))
                try await replaceVolumes(of: victims, in: cluster)
            }
            try await cluster.step("roll back a wrong version") {
                try await cluster.patch(#"{"engine":{"etcd":{"version":"3.5.999"}}}"#)
                try await pollKubernetes("the rollback names the version") {
                    let template = #"{.items[?(@.reason=="RolledBack")].message}"#
                    let text = try await cluster.namespace.get("events", template)
                    return text.contains("not 3.5.999")
                }
                try await pollKubernetes("all Pods are ready") {
                    try await cluster.pods().filter { $0.isReady }.count == 3
                }
            }
            try await cluster.step("change the engine") {
                let old = try await cluster.pods()
                try await cluster.patch(#"{"engine":{"type":"embedded","etcd":null}}"#)
                for count in 1...3 {
                    try await pollKubernetes("\(count) of the etcd Pods are gone") {
                        let uids = try await cluster.pods().map { $0.uid }
                        return old.filter { !uids.contains($0.uid) }.count >= count
                    }
                }
                try await cluster.waitUntilReady(without: old)
            }
        }
    }
}
