import TestKit
import Testing

extension ScenarioTests {
    static let restoreLatest = #"{"restore":{"id":"undo","from":{"backup":"latest"}}}"#

    @Test(.allScenarios, .kubeLab)
    func `a restore under a full ResourceQuota frees a follower's share first`() async throws {
        try await ScenarioCluster.run("room") { cluster in
            let kept = try await cluster.backUpToClaim()
            try await cluster.limit("pods=4")
            try await cluster.step("restore under a full quota", keeping: kept) {
                try await cluster.patch(Self.restoreLatest)
                try await cluster.awaitRestore()
            }
        }
    }

    @Test(.allScenarios, .kubeLab)
    func `a restore whose member gets no room keeps the quorum serving`() async throws {
        try await ScenarioCluster.run("no-room") { cluster in
            let kept = try await cluster.backUpToClaim()
            let pods = try await cluster.pods()
            try await cluster.limit("pods=0")
            try await cluster.step("give up one follower") {
                try await cluster.patch(Self.restoreLatest)
                try await cluster.waitUntilStalled(by: "RestoreFailed")
                let left: [ScenarioPod] = try await eventually("a member's Pod is gone") {
                    try await cluster.pods()
                } until: { found in
                    found.count < pods.count
                }
                try #require(left.count == 2 && left.allSatisfy(pods.contains))
            }
            try await cluster.step("raise the quota", keeping: kept) {
                try await cluster.allow(pods: 5)
                try await cluster.awaitRestore()
            }
        }
    }

    @Test(.allScenarios, .kubeLab)
    func `a restore that gets no PVC stops no member, and can be withdrawn cleanly`() async throws {
        try await ScenarioCluster.run("no-claim") { cluster in
            _ = try await cluster.backUpToClaim()
            let pods = try await cluster.pods()
            try await cluster.limit("persistentvolumeclaims=5")
            try await cluster.step("restore under a full quota") {
                try await cluster.patch(Self.restoreLatest)
                try await cluster.waitUntilStalled(by: "RestoreFailed")
            }
            try await cluster.step("withdraw the restore") {
                try await cluster.patch(#"{"restore":null}"#)
                try await cluster.waitUntilReady()
                try await cluster.namespace.kubectl("delete", "quota", "full")
                try await Task.sleep(for: .seconds(15))
                try #require(try await cluster.pods() == pods)
            }
        }
    }
}

extension ScenarioCluster {
    fileprivate func limit(_ quota: String) async throws {
        try await namespace.kubectl("create", "quota", "full", "--hard=\(quota)")
        try await pollKubernetes("the quota is counted") {
            try await namespace.get("quota/full", "{.status.used}") != ""
        }
    }

    fileprivate func allow(pods: Int) async throws {
        let patch = #"{"spec":{"hard":{"pods":"\#(pods)"}}}"#
        try await namespace.kubectl("patch", "quota", "full", "-p", patch)
    }

    /// The store then has the first backup, the safety backup, and one of the new cluster.
    func awaitRestore() async throws {
        try await pollKubernetes("the cluster is restored, and its old data is stored") {
            try await get("{.status.incarnation},{.status.backup.count}") == "2,3"
        }
        try await waitUntilReady()
    }
}
