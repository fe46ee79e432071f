import TestKit
import Testing

extension EndToEndTests {
    @Suite(.timeLimit(.minutes(3))) struct MemberCommandTests {
        @Test func `a user moves the leadership, and replaces one member at a time`() async throws {
            let cluster = try await RunningCluster.start()
            do {
                try await check(cluster)
            } catch {
                Issue.record(error)
            }
            await cluster.stop()
        }

        private func check(_ cluster: RunningCluster) async throws {
            _ = try await cluster.operatorCommand("rollout", "status", "quickstart")
            #expect(try await cluster.operatorCommand("move-leader", "quickstart-9").status == 3)
            #expect(try await cluster.operatorCommand("replace", "quickstart").status == 2)
            #expect(try await cluster.operatorCommand("move-leader", "quickstart-1").status == 0)
            let again = try await cluster.operatorCommand("move-leader", "quickstart/quickstart-1")
            #expect(again.output == "quickstart-1 is already the leader\n")

            let endpoint = try cluster.endpoints()[1]
            let first = try await cluster.operatorCommand("replace", "quickstart-1")
            #expect(first.status == 0, "\(first.errors)")
            let second = try await cluster.operatorCommand("replace", "quickstart-2")
            #expect(second.status == 4, "\(second.output)")
            try await eventually("a new member has taken its place", within: .seconds(90)) {
                let members = try cluster.status()["members"] as? [[String: Any]] ?? []
                let healthy = members.filter { $0["health"] as? String == "Healthy" }
                return healthy.compactMap { $0["name"] as? String } == [
                    "quickstart-0", "quickstart-2", "quickstart-3",
                ]
            }
            let members = try cluster.status()["members"] as? [[String: Any]] ?? []
            #expect(members.last?["clientURL"] as? String == endpoint)
        }
    }
}
