import Testing

extension ScenarioTests {
    @Test(.allScenarios) func `a cordon moves leadership and restarts no member`() async throws {
        try await ScenarioCluster.run("cordon") { cluster in
            let pods = try await cluster.pods()
            let name = try await cluster.awaitLeader()
            let leaders = pods.filter { $0.name == name }
            let node = try #require(leaders.first).node
            try await cluster.namespace.kubectl("cordon", node)
            do {
                try await cluster.step("cordon the leader's node") {
                    try await pollKubernetes("another member leads") {
                        let leader = try await cluster.get("{.status.leader}")
                        return !leader.isEmpty && leader != name
                    }
                }
            } catch {
                try await cluster.namespace.kubectl("uncordon", node)
                throw error
            }
            try await cluster.namespace.kubectl("uncordon", node)
            let podsAfter = try await cluster.pods()
            try #require(podsAfter == pods)
        }
    }
}
