import Foundation
import TestKit
import Testing

extension ScenarioTests {
    @Test(.allScenarios, .kubeLab)
    func `too low a memory limit stalls the rollout, and reverting it heals`() async throws {
        try await ScenarioCluster.run("edits") { cluster in
            try await cluster.patch(#"{"healing":{"unhealthyAfter":"10s","nodeTimeout":"20s"}}"#)
            let members = try await cluster.get("{.status.members[*].id}")
            try await cluster.step("edit the memory limit") {
                try await cluster.patch(#"{"pod":{"resources":{"limits":{"memory":"8Mi"}}}}"#)
                try await cluster.waitUntilStalled(by: "RolloutHalted")
            }
            try await cluster.step("revert the memory limit") {
                try await cluster.patch(#"{"pod":{"resources":null}}"#)
                try await cluster.waitUntilReady()
            }
            try #require(try await cluster.get("{.status.members[*].id}") == members)
        }
    }

    @Test(.allScenarios, .kubeLab) func `raising the storage size expands the PVCs`() async throws {
        try await ScenarioCluster.run("growth") { cluster in
            let pods = try await cluster.pods()
            try await cluster.step("raise the size") {
                try await cluster.patch(#"{"storage":{"size":"40Gi"}}"#)
                try await pollKubernetes("all PVCs have the new size") {
                    let template = "{.items[*].status.capacity.storage}"
                    return try await cluster.namespace.get("pvc", template) == "40Gi 40Gi 40Gi"
                }
            }
            try #require(try await cluster.pods() == pods)
        }
    }
}

extension ScenarioCluster {
    func waitUntilStalled(by reason: String) async throws {
        try await pollKubernetes("the cluster is stalled by \(reason)") {
            try await get(#"{.status.conditions[?(@.type=="Stalled")].reason}"#) == reason
        }
    }
}
