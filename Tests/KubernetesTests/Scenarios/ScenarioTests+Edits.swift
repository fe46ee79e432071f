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

    @Test(.allScenarios) func `three members and one recover from a reverted cipher list`()
        async throws
    {
        let manifest = ScenarioCluster.manifest(
            "{tls: {mode: Auto}, healing: {unhealthyAfter: 10s}}"
        )
        try await ScenarioCluster.run(
            "ciphers",
            manifest: manifest,
            access: .secrets
        ) { cluster in
            try await cluster.applyAndRevertRSACiphers(members: 3)
            try await cluster.step("scale to 1") {
                try await cluster.scale(to: 1)
                try await cluster.waitUntilReady(members: 1)
            }
            try await cluster.applyAndRevertRSACiphers(members: 1)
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

    /// The operator's certificates have ECDSA keys, so an updated member completes no handshake.
    static let rsaCiphers =
        #""settings":{"extraArgs":{"tls-max-version":"TLS1.2","#
        + #""cipher-suites":"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"}}"#

    fileprivate func applyAndRevertRSACiphers(members count: Int) async throws {
        let identity = "{.status.clusterID} {.status.members[*].id}"
        let before = try await get(identity)
        // One step, because a step ends with a write, which a single member may refuse meanwhile.
        try await step("edit and revert the cipher list of a cluster of \(count)") {
            try await patch("{\(Self.rsaCiphers)}")
            try await waitForAdviceToRevert("cipher-suites")
            try await patch(#"{"settings":null}"#)
            try await waitUntilReady(members: count)
        }
        let after = try await get(identity)
        try #require(after == before)
    }

    private func waitForAdviceToRevert(_ flag: String) async throws {
        let names = try await get("{.status.members[*].name}").components(separatedBy: " ")
        try await pollKubernetes("a condition names a member and \(flag), and advises a revert") {
            let text = try await get(#"{range .status.conditions[*]}{.message}{"\n"}{end}"#)
            let messages: [String] = text.lowercased().components(separatedBy: "\n")
            for message in messages where message.contains("restore") {
                throw ScenarioFailure("a condition suggests a restore: \(message)")
            }
            return messages.contains { message in
                let namesMember = names.contains { name in message.contains(name) }
                return namesMember && message.contains(flag) && message.contains("revert")
            }
        }
    }
}
