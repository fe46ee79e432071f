import Foundation
import TestKit
import Testing

/// What managed platforms do, as far as the lab can imitate it.
extension ScenarioTests {
    /// To the scheduler, a node that gets the label is a node that appears.
    @Test(.allScenarios, .kubeLab)
    func `a rollout completes when its node appears three minutes late`() async throws {
        try await ScenarioCluster.run("late-node") { cluster in
            try await cluster.step("wait for a node") {
                try await cluster.patch(#"{"pod":{"nodeSelector":{"pool":"late"}}}"#)
                try await Task.sleep(for: .seconds(180))
                let conditions = try await cluster.get("{.status.conditions[*].message}")
                try #require(conditions.contains("add a node"))
                try #require(try await cluster.get("{.status.readyReplicas}") == "3")
            }
            try await cluster.step("the node appears") {
                try await cluster.namespace.kubectl("label", "nodes", "--all", "pool=late")
                try await cluster.plugin("rollout status quickstart", prints: "is rolled out")
            }
            try #require(try await !cluster.eventReasons().contains("RolloutHalted"))
            try await cluster.namespace.kubectl("label", "nodes", "--all", "pool-")
        }
    }

    @Test(.allScenarios, .kubeLab)
    func `a quorum in one zone is reported, and a replacement spreads it`() async throws {
        try await ScenarioCluster.run("zones") { cluster in
            let (namespace, pods) = (cluster.namespace, try await cluster.pods())
            let label = "topology.kubernetes.io/zone"
            func isWarned() async throws -> Bool {
                try await cluster.get("{.status.warnings}").contains("zone a holds 2 of 3")
            }
            try await namespace.kubectl("label", "nodes", "--all", "--overwrite", "\(label)=c")
            for (pod, zone) in zip(pods, ["a", "a", "b"]) {
                try await namespace.kubectl(
                    "label",
                    "node",
                    pod.node,
                    "--overwrite",
                    "\(label)=\(zone)"
                )
            }
            try await pollKubernetes("the status warns") { try await isWarned() }
            try await cluster.step("move a member") {
                try await cluster.patch(#"{"zoneSpread":"Required"}"#)
                try await cluster.plugin("replace \(pods[0].name)")
                try await cluster.waitUntilReady(without: [pods[0]])
            }
            try await pollKubernetes("each member has a zone of its own") {
                try await cluster.get("{.status.members[*].zone}") == "a b c"
            }
            try #require(try await !isWarned())
            // As the lab had them.
            for node in try await namespace.get("nodes", "{.items[*].metadata.name}").split(
                separator: " "
            ) {
                let zone = "\(label)=\(node.replacing("node", with: "zone"))"
                try await namespace.kubectl("label", "node/\(node)", "--overwrite", zone)
            }
        }
    }

    /// The message is the one that users of GKE Autopilot report.
    @Test(.allScenarios)
    func `a Pod that GKE Autopilot refuses is given the minimum CPU request`() async throws {
        try await ScenarioCluster.run("autopilot") { cluster in
            let name = cluster.namespace.name
            try await cluster.namespace.apply(
                """
                apiVersion: admissionregistration.k8s.io/v1
                kind: ValidatingAdmissionPolicy
                metadata: {name: \(name)}
                spec:
                  matchConstraints:
                    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: \(name)}}
                    resourceRules:
                      - apiGroups: [""]
                        apiVersions: [v1]
                        operations: [CREATE]
                        resources: [pods]
                  validations:
                    - expression: >-
                        !has(object.spec.affinity) || object.spec.containers.exists(c,
                        c.name == 'member' && c.resources.requests.cpu == '500m')
                      message: >-
                        cpu requests '100m' is lower than the Autopilot minimum required of '500m'
                        for using pod anti affinity.
                ---
                apiVersion: admissionregistration.k8s.io/v1
                kind: ValidatingAdmissionPolicyBinding
                metadata: {name: \(name)}
                spec: {policyName: \(name), validationActions: [Deny]}
                """
            )
            try await pollKubernetes("the policy is in force, and a Pod has passed it") {
                guard let victim = try await cluster.followers().first else { return false }
                try await cluster.namespace.kubectl("delete", "pod", victim.name)
                try await cluster.waitUntilReady(without: [victim])
                let template = "{.spec.containers[*].resources.requests.cpu}"
                return try await cluster.namespace.get("pod/\(victim.name)", template).contains(
                    "500m"
                )
            }
        }
    }

    /// Like a cloud identity, an optional Secret reaches the environment only of a new Pod.
    @Test(.allScenarios, .kubeLab)
    func `a corrected cloud identity reaches the work Pod without manual action`() async throws {
        try await S3Server.withMoto(on: Self.labAddress) { server in
            try await ScenarioCluster.run("identity") { cluster in
                try await cluster.patch(
                    """
                    {"workPod":{"envFrom":[{"secretRef":{"name":"identity","optional":true}}],\
                    "env":[{"name":"AWS_EC2_METADATA_DISABLED","value":"true"},\
                    {"name":"no_proxy","value":"*"}]},\
                    "backup":{"serviceAccountName":"default","schedule":"@daily",\
                    "continuous":{"enabled":false},\
                    "store":{"s3":{"bucket":"\(S3Server.bucket)","region":"\(S3Server.region)",\
                    "endpoint":"\(server.endpoint)"}}}}
                    """
                )
                try await pollKubernetes("the status names the cause") {
                    try await cluster.get("{.status.warnings}").contains("corrected cloud identity")
                }
                try await cluster.namespace.apply(
                    """
                    apiVersion: v1
                    kind: Secret
                    metadata: {name: identity}
                    stringData:
                      AWS_ACCESS_KEY_ID: "\(server.accessKey)"
                      AWS_SECRET_ACCESS_KEY: "\(server.secretKey)"
                    """
                )
                try await pollKubernetes("a backup is taken", within: .seconds(300)) {
                    try await cluster.get("{.status.backup.count}") == "1"
                }
            }
        }
    }

    @Test(.allScenarios)
    func `the plugin's edits cause no server-side apply conflicts`() async throws {
        try await ScenarioCluster.run("apply") { cluster in
            let directory = try TemporaryDirectory("etcd-operator-manifest")
            defer { directory.remove() }
            let path = "\(directory.path)/cluster.yaml"
            try ScenarioCluster.manifest("{restartedAt: first}")
                .write(toFile: path, atomically: false, encoding: .utf8)
            let status = "rollout status quickstart --request-timeout=30s"
            let namespace = cluster.namespace
            try await namespace.editCluster {
                try await namespace.kubectl("apply", "--server-side", "-f", path)
            }
            try await namespace.editCluster {
                try await cluster.plugin("rollout restart quickstart")
            }
            try await cluster.plugin(status, prints: "is rolled out")
            let rollouts = try await cluster.rolloutCount()
            try await namespace.editCluster {
                try await namespace.kubectl("apply", "--server-side", "-f", path)
            }
            try await cluster.plugin(status, prints: "is rolled out")
            try #require(try await cluster.rolloutCount() == rollouts)
            await #expect(throws: ScenarioFailure.self) {
                try await cluster.plugin("describe quickstart --as=nobody")
            }
        }
    }
}

extension ScenarioCluster {
    fileprivate func rolloutCount() async throws -> Int {
        let count = try await plugin("journal quickstart").ranges(of: "roll out generation").count
        try #require(count > 0)
        return count
    }
}
