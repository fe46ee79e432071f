import Foundation
import Testing

extension ScenarioNamespace {
    /// Creates the one-member clusters `fleet-a` and `fleet-b`, with the label `wave=1`.
    func createFleet() async throws {
        for cluster in ["fleet-a", "fleet-b"] {
            try await apply(
                """
                apiVersion: etcd-operator.dev/v1alpha1
                kind: EtcdCluster
                metadata: {name: \(cluster), labels: {wave: "1"}}
                spec: {replicas: 1}
                """
            )
        }
        try await awaitFleet()
    }

    func awaitFleet() async throws {
        for cluster in ["fleet-a", "fleet-b"] {
            try await plugin("rollout status \(cluster) --timeout=2m")
        }
    }

    /// With one image in the lab, members are outdated only by a wrong `--operator-image`. That
    /// also makes the first restart count as a failure.
    func checkFleetUpgradeHalts() async throws {
        func restarted() async throws -> String {
            try await get("etcdclusters", "{.items[?(@.spec.restartedAt)].metadata.name}")
        }
        try await plugin("rollout restart -A -l wave=1", prints: "2 already current")
        let wrong = "rollout restart -l wave=1 --operator-image=other:1 --timeout=2m"
        try await plugin("\(wrong) --dry-run", prints: "\(name)/fleet-b would be restarted")
        try #require(try await restarted() == "")
        var outcome = ""
        do {
            outcome = try await plugin(wrong)
        } catch let failure as ScenarioFailure {
            outcome = failure.description
        }
        try #require(outcome.contains("the upgrade is halted by \(name)/fleet-a;"), "\(outcome)")
        try #require(try await restarted() == "fleet-a")
    }
}
