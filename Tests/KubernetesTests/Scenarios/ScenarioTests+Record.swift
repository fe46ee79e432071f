import Testing

extension ScenarioTests {
    @Test(.allScenarios)
    func `a lost cluster record is rebuilt from the members' copies`() async throws {
        try await ScenarioCluster.run("record") { cluster in
            let template = "{.status.clusterID} {.status.members[*].id}"
            let before = try await cluster.get(template)
            // One copy is read by a new, idle agent, and two by running ones.
            let followers = try await cluster.followers()
            let victim = try #require(followers.first)
            try await cluster.step("delete the record while no operator runs") {
                try await withoutOperator {
                    let record = "configmap/quickstart-record"
                    try await cluster.namespace.kubectl("delete", record, "pod/\(victim.name)")
                }
                try await cluster.waitUntilReady(without: [victim])
            }
            let after = try await cluster.get(template)
            try #require(after == before)
        }
    }

    func withoutOperator(_ body: () async throws -> Void) async throws {
        let namespace = ScenarioOperator.namespace
        let deployment = "deployment/etcd-operator"
        let replicas = try await namespace.get(deployment, "{.spec.replicas}")
        try await namespace.kubectl("scale", deployment, "--replicas=0")
        var failure: (any Error)?
        do {
            try await pollKubernetes("the operator's Pods are gone") {
                try await ScenarioOperator.pods().isEmpty
            }
            try await body()
        } catch {
            failure = error
        }
        try await namespace.kubectl("scale", deployment, "--replicas=\(replicas)")
        if let failure { throw failure }
    }
}
