import Foundation
import TestKit
import Testing

extension ScenarioTests {
    @Test(.allScenarios) func `a removed member's PVC is purged after a day`() async throws {
        try await ScenarioCluster.run("trash") { cluster in
            let namespace = cluster.namespace
            for replicas in [4, 3] {
                try await cluster.step("scale to \(replicas)") {
                    try await cluster.scale(to: replicas)
                    try await cluster.waitUntilReady(members: replicas)
                }
            }
            _ = try await cluster.backUpToClaim()
            let trash = "--selector=etcd-operator.dev/trash"
            try await pollKubernetes("the removed member's PVC is in the trash") {
                try await !namespace.kubectl("get", "pvc", trash, "-o=name").isEmpty
            }
            try await cluster.step("age the trash") {
                let time = ISO8601DateFormatter().string(from: Date() - 25 * 3600)
                let annotation = "etcd-operator.dev/trashed-at=\(time)"
                try await namespace.kubectl("annotate", "pvc", trash, "--overwrite", annotation)
                try await pollKubernetes("the PVC is deleted") {
                    try await namespace.kubectl("get", "pvc", trash, "-o=name").isEmpty
                }
                try await cluster.waitUntilReady()
            }
        }
    }

    @Test(.allScenarios)
    func `deletionPolicy Delete removes everything that a cluster left behind`() async throws {
        try await ScenarioCluster.run("delete") { cluster in
            let namespace = cluster.namespace
            try await cluster.patch(#"{"deletionPolicy":"Delete"}"#)
            // Within 30 s of the last scenario's, this deletion would count as an accident.
            try await Task.sleep(for: .seconds(45))
            try await namespace.kubectl("delete", ScenarioCluster.object)
            try await pollKubernetes("the deletion is announced") {
                try await cluster.eventReasons().contains("DeletionPending")
            }
            func leftovers() async throws -> String {
                let kinds = "pvc,configmap,secret,service,pdb"
                return try await namespace.kubectl(
                    "get",
                    kinds,
                    "-l",
                    ScenarioCluster.selector,
                    "-o=name"
                )
            }
            try await Task.sleep(for: .seconds(540))
            try #require(try await leftovers().contains("persistentvolumeclaim/quickstart-0"))
            try await pollKubernetes("nothing is left") { try await leftovers().isEmpty }
        }
    }
}
