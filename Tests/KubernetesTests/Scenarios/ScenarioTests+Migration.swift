import Foundation
import TestKit
import Testing

extension Trait where Self == ConditionTrait {
    static var migrationScenarios: Self { scenarios("migration") }
}

/// Moving in and out, as the manual's page Migrate describes it.
extension ScenarioTests {
    private var upstream: String {
        get throws { "--etcd-image=\(try #require(environment("E2E_ETCD_IMAGE")))" }
    }

    @Test(.migrationScenarios, .kubeLab)
    func `three Bitnami members are adopted while the operator is killed after each step`()
        async throws
    {
        let lease = ["leaseDuration=4s", "renewDeadline=3s", "retryPeriod=500ms"]
        let options = lease.map { "--set=leaderElection.\($0)" }
        try await ScenarioSource.run(.bitnami, replicas: 3, operatorOptions: options) { source in
            let namespace = source.namespace
            try await source.adopt("--plan", prints: "key etcd-root-password of Secret etcd")
            try #require(try await namespace.get("etcdclusters", "{.items}") == "[]")
            let address = try await namespace.get("service/etcd", "{.spec.clusterIP}")
            try await source.step("adopt") {
                try await source.adopt("--timeout=0s")
                try await killOperatorAfterEachStep(in: namespace)
                try await source.adopt(prints: "has adopted")
            }
            try await source.checkAdopted()
            try await source.step("retire the release") {
                try await source.adopt("--clean-up", prints: "Helm forgets release legacy")
                try await namespace.plugin("rollout status etcd")
                try await namespace.plugin(
                    "exec etcd -- etcdctl user list",
                    prints: "etcd-operator"
                )
            }
            try #require(try await namespace.get("service/etcd", "{.spec.clusterIP}") == address)
        }
    }

    @Test(.migrationScenarios)
    func `a Helm release whose hooks remove members is adopted and cleaned up`() async throws {
        try await ScenarioSource.run(.bitnami, replicas: 3, hasHooks: true) { source in
            let namespace = source.namespace
            func isWarned() async throws -> Bool {
                let warnings = try await namespace.get("etcdcluster/etcd", "{.status.warnings}")
                return warnings.contains("Helm release legacy")
            }
            let plan = try await source.adopt("--plan", prints: "hook etcd-pre-upgrade")
            try #require(plan.contains("CronJob etcd-tidy"))
            try await source.step("adopt") { try await source.adopt(prints: "has adopted") }
            let events = try await namespace.get("events", "{.items[*].message}")
            try #require(!events.contains("outside the operator"))
            try await pollKubernetes("the status warns") { try await isWarned() }
            try await source.step("clean up") { try await follow("### Clean up", in: namespace) }
            try await pollKubernetes("the warning ends") { try await !isWarned() }
            let kinds = "statefulsets,cronjobs,roles"
            try #require(try await namespace.get(kinds, "{.items[*].metadata.name}") == "")
            let releases = ["list", "--short", "--namespace=\(namespace.name)"]
            try #require(try await ScenarioNamespace.run("helm", releases) == "")
            try await namespace.kubectl("get", "pvc/data-etcd-2", "secret/etcd", "service/etcd")
        }
    }

    @Test(.migrationScenarios)
    func `a StatefulSet's data is migrated with a snapshot`() async throws {
        try await ScenarioSource.run(.bitnami, replicas: 1) { source in
            let login = "export ETCDCTL_USER=root:legacy-password"
            try await follow("## Move with a snapshot", in: source.namespace, after: login)
            try await source.namespace.plugin("exec db -- etcdctl get legacy", prints: "value")
        }
    }

    @Test(.migrationScenarios)
    func `adoption of one Bitnami member is held, canceled, then completed with etcd`() async throws
    {
        try await ScenarioSource.run(.bitnami, replicas: 1) { source in
            let namespace = source.namespace
            try await source.step("hold") {
                try await source.adopt("--hold \(try upstream)", prints: "is on hold")
            }
            try await source.step("delete the EtcdCluster by mistake") {
                let manifest = try await namespace.kubectl("get", "etcdcluster/etcd", "-o", "yaml")
                try await namespace.kubectl("delete", "etcdcluster/etcd")
                try await Task.sleep(for: .seconds(10))
                try await namespace.apply(manifest)
            }
            try await source.step("cancel") {
                try await source.adopt("--cancel", prints: "is canceled")
            }
            let etcdctl = "etcdctl --user=root:legacy-password"
            let command = "\(etcdctl) user list; \(etcdctl) member list | grep -c ."
            let left = try await namespace.kubectl(
                "exec",
                "etcd-0",
                "-c",
                "etcd",
                "--",
                "sh",
                "-c",
                command
            )
            try #require(left == "root\n1\n")
            try await source.step("adopt") { try await source.adopt(prints: "has adopted") }
            try await source.checkAdopted()
        }
    }

    @Test(.migrationScenarios)
    func `three Kamaji members are adopted after a cancel, under a kube-apiserver`() async throws {
        try await ScenarioSource.run(.kamaji, replicas: 3) { source in
            let namespace = source.namespace
            let template = "{.spec} {.metadata.labels} {.metadata.annotations}"
            let service = try await namespace.get("service/etcd-client", template)
            try await underAPIServer(on: source) {
                try await source.step("cancel after the Services have moved") {
                    try await source.adopt("--timeout=0s")
                    try await pollKubernetes("the Service has moved", within: .seconds(240)) {
                        try await namespace.get("service/etcd-client", template) != service
                    }
                    try await source.adopt("--cancel", prints: "is canceled")
                }
                try #require(try await namespace.get("service/etcd-client", template) == service)
                try await source.step("adopt") { try await source.adopt(prints: "has adopted") }
            }
            try await source.checkAdopted()
        }
    }

    @Test(.migrationScenarios)
    func `one Kamaji member is adopted into upstream etcd`() async throws {
        try await ScenarioSource.run(.kamaji, replicas: 1) { source in
            try await source.step("adopt") {
                try await source.adopt(try upstream, prints: "has adopted")
            }
            try await source.checkAdopted()
        }
    }

    @Test(.migrationScenarios, arguments: [1, 3])
    func `a StatefulSet with short names is adopted from printed manifests`(replicas: Int)
        async throws
    {
        try await ScenarioSource.run(.plain, replicas: replicas) { source in
            let engine = replicas == 3 ? " \(try upstream)" : ""
            let manifests = try await source.adopt(
                "--dry-run --name=db\(engine)",
                prints: "max-txn-ops"
            )
            try await source.step("adopt") {
                try await source.namespace.apply(manifests)
                try await source.adopt(prints: "db has adopted")
            }
            try await source.checkAdopted(by: "db")
        }
    }

    @Test(.migrationScenarios)
    func `a cluster changes version and engine, and migrates out to a StatefulSet`() async throws {
        let image = try #require(environment("E2E_ETCD_IMAGE"))
        let line = environment("E2E_ETCD_VERSION") ?? "3.5"
        let newer = line == "3.5" ? "3.6" : "3.7"
        let manifest = ScenarioCluster.manifest("{engine: {embedded: {compatibility: '\(newer)'}}}")
        try await ScenarioCluster.run("leave", manifest: manifest) { cluster in
            let etcd = #"{"image":"\#(image)","version":"\#(line)"}"#
            let engines: KeyValuePairs = [
                "downgrade to \(line)": #"{"embedded":{"compatibility":"\#(line)"}}"#,
                "change to upstream etcd": #"{"type":"etcd","embedded":null,"etcd":\#(etcd)}"#,
            ]
            for (name, engine) in engines {
                try await cluster.step(name) {
                    try await cluster.patch(#"{"engine":\#(engine)}"#)
                    try await cluster.plugin("rollout status quickstart", prints: "is rolled out")
                }
            }
            let endpoint = "http://quickstart.\(cluster.namespace.name).svc:2379"
            let summary = try await ScenarioClients(.init(endpoints: [endpoint])).during {
                try await leave(cluster.namespace, for: image)
            }
            try await cluster.step("leave: \(summary)") { try await cluster.waitUntilPodsAreGone() }
        }
    }

    private func leave(_ namespace: ScenarioNamespace, for image: String) async throws {
        let sample = "Manifests/kubernetes/samples/statefulset.yaml"
        let prelude = """
            mkdir -p Manifests/kubernetes/samples
            sed 's|image: .*|image: \(image)|; /runAsUser\\|fsGroup/d' \
                \(repositoryRoot())/\(sample) >\(sample)
            """
        try await follow("### To a plain StatefulSet", in: namespace, after: prelude)
    }

    /// Runs the commands of one section of the page as they are written.
    private func follow(
        _ heading: String,
        in namespace: ScenarioNamespace,
        after prelude: String = ""
    ) async throws {
        let file = "\(repositoryRoot())/Sources/Documentation/Migrate.md"
        let page = try String(contentsOfFile: file, encoding: .utf8)
        let rest = try #require(page.components(separatedBy: "\n\(heading)\n").dropFirst().first)
        let commands = rest.components(separatedBy: "\n##")[0].components(separatedBy: "```sh\n")
            .dropFirst().map { $0.components(separatedBy: "```")[0] }
        try #require(!commands.isEmpty)
        try await runInShell("\(prelude)\n\(commands.joined())", in: namespace)
    }

    /// Runs commands as a user would whose current namespace is `namespace`.
    func runInShell(_ commands: String, in namespace: ScenarioNamespace) async throws {
        let script = """
            kubectl config view --flatten >kubeconfig
            export KUBECONFIG=$PWD/kubeconfig PATH=\(repositoryRoot())/.build/etcd-current:$PATH
            kubectl config set-context --current --namespace=\(namespace.name)
            \(commands)
            """
        try await ScenarioNamespace.withPlugin { directory, path in
            try await ScenarioNamespace.run("env", ["-C", directory, path, "bash", "-euc", script])
        }
    }

    /// Sends SIGKILL to the leading operator whenever the record or the StatefulSet has changed.
    private func killOperatorAfterEachStep(in namespace: ScenarioNamespace) async throws {
        var last = ""
        var kills = 0
        try await eventually("the adoption is complete", within: .seconds(900)) {
            let state = try await namespace.kubectl(
                "get",
                "statefulset/etcd",
                "configmap/etcd-record",
                "--ignore-not-found",
                "-o",
                #"jsonpath={.items[*].spec.replicas}{.items[*].data.cluster\.json}"#
            )
            guard state != last, let leader = try await ScenarioOperator.leader(), leader.isReady
            else { return false }
            let kill = ["ctr", "-n", "k8s.io", "tasks", "kill", "-s", "9", leader.containerID]
            try await lab("node", on: leader.node, ["--"] + kill)
            // A new Pod starts without the kubelet's backoff.
            try await ScenarioOperator.namespace.kubectl(
                "delete",
                "pod",
                leader.name,
                "--wait=false"
            )
            (last, kills) = (state, kills + 1)
            return state.contains("\"Complete\"")
        }
        ScenarioCluster.log("kubernetes: the operator was killed \(kills) times")
    }

    /// Throws if a kube-apiserver that stores its data in the source is ever not ready.
    private func underAPIServer(on source: ScenarioSource, _ body: () async throws -> Void)
        async throws
    {
        let endpoints = source.endpoints.joined(separator: ",")
        try await ScenarioAPIServer.run(endpoints: endpoints, in: source.directory.path) { server in
            try await server.checking({ try await $0.request("GET", "/readyz") }, during: body)
        }
    }
}
