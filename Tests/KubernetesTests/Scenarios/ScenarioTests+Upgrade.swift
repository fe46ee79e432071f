import Foundation
import TestKit
import Testing

extension ScenarioTests {
    @Test(.scenarios("upgrade"))
    func `members of the previous release heal and restore under the new operator`() async throws {
        let new = try #require(environment("E2E_IMAGE"))
        let old = try #require(environment("E2E_PREVIOUS_IMAGE"))
        let checkout = try #require(environment("E2E_PREVIOUS_CHECKOUT"))
        let path = "\(checkout)/Manifests/kubernetes/samples/secure.yaml"
        let sample = try String(contentsOfFile: path, encoding: .utf8)
        try await ScenarioCluster.run(
            "upgrade",
            manifest: sample.replacingOccurrences(of: "name: secure", with: "name: quickstart"),
            access: .secrets,
            release: (old, checkout)
        ) { cluster in
            let kept = try await cluster.backUpToClaim()
            let before = try await cluster.pods()
            try await cluster.namespace.createFleet()
            try await cluster.step("helm upgrade") {
                try await upgradeOperator(cluster, to: new)
                try await pollKubernetes("the work Pod has the new image") {
                    try await cluster.images(of: "!etcd-operator.dev/member") == [new]
                }
                let after = try await cluster.pods()
                try #require(after == before)
            }
            try await cluster.step("upgrade two other clusters by label") {
                try await cluster.namespace.awaitFleet()
                let command = "rollout restart -l wave=1 --timeout=2m"
                try await cluster.plugin(command, prints: "2 upgraded")
                try await cluster.plugin(command, prints: "2 already current")
                try await cluster.namespace.kubectl("delete", "etcdclusters", "-l", "wave=1")
            }
            let version = try await ScenarioNamespace.run("\(checkout)/.ci/version", [])
            let expected = Array(repeating: version.dropLast(), count: 3).joined(separator: " ")
            try await eventually("the status shows the members' release") {
                try await cluster.get("{.status.members[*].release}")
            } until: {
                $0 == expected
            }
            try await cluster.step("rebuild the record from the old agents' copies") {
                let defaults = try await cluster.recordedDefaults()
                try await withoutOperator {
                    try await cluster.namespace.kubectl("delete", "configmap/quickstart-record")
                }
                try await pollKubernetes("the record has its defaults again") {
                    (try? await cluster.recordedDefaults()) == defaults
                }
                try await pollKubernetes("the status has a leader again") {
                    try await !cluster.get("{.status.leader}").isEmpty
                }
                let after = try await cluster.pods()
                try #require(after == before)
            }
            try await cluster.step("delete the leader's Pod") { try await deleteLeader(cluster) }
            try await cluster.step("delete a PVC and its Pod") {
                let victims = Array(try await cluster.followers().prefix(1))
                try await replaceVolumes(of: victims, in: cluster)
            }
            try await cluster.requireMembers(toRun: old)
            try await cluster.restore(keeping: kept)
            try await pollKubernetes("the safety backup is stored") {
                try await cluster.get("{.status.backup.count}") == "3"
            }
            try #require(try await !cluster.hasRelayedSnapshot())
            try await cluster.requireMembers(toRun: old)
            try await cluster.step("upgrade the members") {
                let pods = try await cluster.pods()
                try await cluster.patch(#"{"restartedAt":"2026-01-01T00:00:00Z"}"#)
                try await cluster.waitUntilReady(without: pods)
            }
            try await cluster.requireMembers(toRun: new)
            try await cluster.step("helm rollback") {
                try await replaceOperator(of: cluster) { try await ScenarioOperator.rollBack() }
                try await pollKubernetes("the work Pod has the old image") {
                    try await cluster.images(of: "!etcd-operator.dev/member") == [old]
                }
            }
            try await cluster.requireMembers(toRun: new)
        }
    }

    @Test(.scenarios("upgrade"), .kubeLab)
    func `old members are recovered, converted, and taken back as the changelog says`()
        async throws
    {
        let new = try #require(environment("E2E_IMAGE"))
        let old = try #require(environment("E2E_PREVIOUS_IMAGE"))
        let checkout = try #require(environment("E2E_PREVIOUS_CHECKOUT"))
        try await ScenarioCluster.run(
            "convert",
            manifest: ScenarioCluster.manifest(
                "{healing: {unhealthyAfter: 10s, quorumLoss: {after: 5s}}}"
            ),
            access: .secrets,
            release: (old, checkout)
        ) { cluster in
            try await cluster.fill(1)
            try await cluster.step("helm upgrade") { try await upgradeOperator(cluster, to: new) }
            try await cluster.step("destroy two volumes") {
                try await replaceVolumes(of: try await cluster.followers(), in: cluster)
            }
            try await cluster.requireMembers(toRun: old)
            try await cluster.step("roll back a member that has converted its data") {
                try await cluster.patch(
                    #"{"restartedAt":"2026-01-01T00:00:00Z",\#(ScenarioCluster.rsaCiphers)}"#
                )
                try await cluster.awaitRollback(amid: [old, new])
            }
            try await cluster.step("revert the setting") {
                try await cluster.patch(#"{"settings":null}"#)
                try await cluster.plugin("rollout status quickstart", prints: "is rolled out")
            }
            try await cluster.requireMembers(toRun: new)
            try await cluster.namespace.requireFill()
            try await goBack(cluster)
            try await cluster.requireMembers(toRun: old)
            try await cluster.namespace.requireFill()
        }
    }

    /// The writer does not stop, so only its writes before the snapshot must be kept.
    private func goBack(_ cluster: ScenarioCluster) async throws {
        let directory = try TemporaryDirectory("etcd-operator-files")
        defer { directory.remove() }
        let (file, kept) = ("\(directory.path)/back.db", cluster.writes)
        try await cluster.plugin("exec quickstart -- etcdctl snapshot save \(file)")
        let port = freePorts(1)[0]
        let server = try Program(
            try #require(installed("python3")),
            ["-m", "http.server", "--bind", Self.labAddress, "\(port)"],
            directory: directory.path
        )
        defer { server.signal(9) }
        let from = "{url: 'http://\(Self.labAddress):\(port)/back.db'}"
        try await cluster.step("go back", keeping: kept) {
            let namespace = cluster.namespace
            try await replaceOperator(of: cluster) { try await ScenarioOperator.rollBack() }
            try await namespace.kubectl("delete", ScenarioCluster.object)
            let kinds = "pvc,configmap,secret"
            try await namespace.kubectl("delete", kinds, "-l", ScenarioCluster.selector)
            try await namespace.apply(
                ScenarioCluster.manifest("{restore: {id: back, from: \(from)}}")
            )
            try await cluster.waitUntilReady()
        }
    }

    /// The new cluster's spec omits the TLS mode, and the writer never has a certificate.
    @Test(.scenarios("upgrade"))
    func `an old plaintext cluster stays open, and a new one stays closed after going back`()
        async throws
    {
        let new = try #require(environment("E2E_IMAGE"))
        let old = try #require(environment("E2E_PREVIOUS_IMAGE"))
        let checkout = try #require(environment("E2E_PREVIOUS_CHECKOUT"))
        let manifest = ScenarioCluster.manifest("{replicas: 3, tls: {mode: Disabled}}")
        try await ScenarioCluster.run("plain", manifest: manifest, release: (old, checkout)) {
            cluster in
            let namespace = cluster.namespace
            let kept = try await cluster.backUpToClaim()
            try await cluster.step("helm upgrade") { try await upgradeOperator(cluster, to: new) }
            try await cluster.step("delete a PVC and its Pod") {
                let victims = Array(try await cluster.followers().prefix(1))
                try await replaceVolumes(of: victims, in: cluster)
            }
            try await cluster.step("restore", keeping: kept) {
                try await cluster.patch(Self.restoreLatest)
                try await cluster.awaitRestore()
            }
            try await cluster.step("create a cluster under the new release") {
                let other = ScenarioCluster.manifest("{replicas: 1}")
                try await namespace.apply(other.replacing("quickstart", with: "closed"))
                try await namespace.requireClosed("closed")
            }
            try await cluster.step("helm rollback") {
                try await replaceOperator(of: cluster) { try await ScenarioOperator.rollBack() }
                try await namespace.requireClosed("closed")
            }
        }
    }
}

extension ScenarioNamespace {
    /// Once the cluster is rolled out, it must take a write, but only with a certificate.
    fileprivate func requireClosed(_ cluster: String) async throws {
        try await plugin("rollout status \(cluster) --timeout=2m")
        try await plugin("exec \(cluster) -- etcdctl put key value", prints: "OK")
        try await ScenarioPorts(of: cluster, in: self).requireClosed()
    }
}

extension ScenarioCluster {
    /// The images of the cluster's Pods that match a label selector.
    fileprivate func images(of selector: String) async throws -> Set<String> {
        let output = try await namespace.kubectl(
            "get",
            "pods",
            "--selector=\(Self.selector),\(selector)",
            "--output=jsonpath={.items[*].spec.containers[*].image}"
        )
        return Set(output.components(separatedBy: " "))
    }

    /// The keys of the record that hold its defaults, and the spec that it has accepted.
    fileprivate func recordedDefaults() async throws -> NSDictionary {
        let text = try await namespace.get("configmap/quickstart-record", #"{.data.cluster\.json}"#)
        let file = try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any]
        let record = file?["body"] as? [String: Any] ?? [:]
        let keys = [
            "defaults", "expiresTimelines", "expiresAncestors", "ownUsers", "objectDefaults",
            "scheduleOffset", "accepted",
        ]
        let found = record.filter { keys.contains($0.key) }
        if found.count < keys.count { throw ScenarioFailure("the record has only \(found.keys)") }
        return NSDictionary(dictionary: found)
    }

    /// Waits until the rollout has halted, and all members serve again with these images.
    fileprivate func awaitRollback(amid expected: Set<String>) async throws {
        try await pollKubernetes("the rollout halts", within: .seconds(300)) {
            try await get(#"{.status.conditions[?(@.type=="Stalled")].status}"#) == "True"
        }
        try await pollKubernetes("all members serve again", within: .seconds(300)) {
            try await get("{.status.readyReplicas}") == "3"
        }
        let found = try await images(of: "etcd-operator.dev/member")
        if found != expected { throw ScenarioFailure("members run \(found), not \(expected)") }
    }

    fileprivate func requireMembers(toRun image: String) async throws {
        let found = try await images(of: "etcd-operator.dev/member")
        if found != [image] { throw ScenarioFailure("members run \(found), not \(image)") }
    }
}
