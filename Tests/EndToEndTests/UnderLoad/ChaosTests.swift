import Foundation
import TestKit
import Testing

extension EndToEndTests.HealingUnderLoadTests {
    /// Chaos scenarios, in which the operator measures its own recovery from faults.
    @Test(.nightly)
    func `fault injection requires the chaos annotation, and the cluster survives each fault`()
        async throws
    {
        let consent =
            "metadata: { name: quickstart, annotations: { etcd-operator.dev/chaos: allowed } }"
        try await LoadedCluster.with(.ours) { loaded in
            let refused = try await loaded.chaos("kill-leader")
            #expect(
                refused.status == 4 && refused.errors.contains("chaos scenarios are not allowed")
            )
            try await loaded.cluster.edit(
                replacing: "metadata: { name: quickstart }",
                with: consent
            )
            let status = try await loaded.cluster.operatorCommand("rollout", "status", "quickstart")
            #expect(status.status == 0, "\(status.errors)")

            for scenario in ["kill-follower", "kill-leader", "hang-follower", "kill-all"] {
                try await loaded.survives(scenario)
            }
            try await loaded.survives("wipe-follower")
            let again = try await loaded.chaos("wipe-follower")
            #expect(again.status == 4 && again.errors.contains("one replacement per hour"))
        }
    }
}

extension LoadedCluster {
    fileprivate func chaos(_ scenario: String) async throws -> Program.Outcome {
        try await cluster.operatorCommand(
            "chaos",
            "run",
            "--scenario",
            scenario,
            "--cluster",
            "quickstart",
            "--allow-downtime",
            "--timeout",
            "90s",
            "-o",
            "json"
        )
    }

    fileprivate func survives(_ scenario: String) async throws {
        let outcome = try await chaos(scenario)
        #expect(outcome.status == 0, "\(scenario): \(outcome.output)\(outcome.errors)")
        let list = try JSONSerialization.jsonObject(with: Data(outcome.output.utf8))
        let items = (list as? [String: Any])?["items"] as? [[String: Any]]
        let report = try #require(items?.first)
        let detected = try #require(report["detectedMilliseconds"] as? Int)
        let healed = try #require(report["healedMilliseconds"] as? Int)
        #expect(detected <= healed && healed > 0)
        print("\(scenario): detected after \(detected) ms, healed after \(healed) ms")
        ledger.endpoints = try cluster.endpoints()
    }
}
