import Foundation
import TestKit
import Testing

extension ScenarioTests {
    @Test(.allScenarios, .kubeLab)
    func `a bad edit of the Pod stalls the rollout, and reverting it heals`() async throws {
        let edits: [(name: String, field: String, value: String)] = [
            ("placement", "nodeSelector", #"{"disk":"none"}"#),
            ("resources", "resources", #"{"requests":{"memory":"1Ti"},"limits":{"memory":"1Ti"}}"#),
            ("memory limit", "resources", #"{"limits":{"memory":"8Mi"}}"#),
        ]
        try await ScenarioCluster.run("edits") { cluster in
            try await cluster.patch(#"{"healing":{"unhealthyAfter":"10s","nodeTimeout":"20s"}}"#)
            let members = try await cluster.get("{.status.members[*].id}")
            for edit in edits {
                try await cluster.step("edit the \(edit.name)") {
                    try await cluster.patch(#"{"pod":{"\#(edit.field)":\#(edit.value)}}"#)
                    try await cluster.waitUntilStalled(by: "RolloutHalted")
                }
                try await cluster.step("revert the \(edit.name)") {
                    try await cluster.patch(#"{"pod":{"\#(edit.field)":null}}"#)
                    try await cluster.waitUntilReady()
                }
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
