import Foundation
import TestKit
import Testing

/// The quickstart sample in a namespace of its own, under a writer.
struct ScenarioCluster: Sendable {
    static let object = "etcdcluster/quickstart"
    static let selector = "etcd-operator.dev/cluster=quickstart"

    let namespace: ScenarioNamespace
    let writer: ScenarioWriter

    private init(name: String, access: ScenarioWriter.Access) {
        let namespace = ScenarioNamespace(name: name)
        self.namespace = namespace
        writer = ScenarioWriter(in: namespace, access: access)
    }

    /// Installs the operator, starts the cluster, runs `body`, and deletes the namespace.
    ///
    /// - Parameters:
    ///   - manifest: Declares the cluster instead of the sample.
    ///   - access: Unless it is `secrets`, the manifest gets the TLS mode `Disabled`.
    ///   - release: Installed instead of `E2E_IMAGE` and this checkout's chart. It gets the
    ///     manifest unchanged.
    static func run(
        _ name: String,
        manifest: String? = nil,
        access: ScenarioWriter.Access = .plaintext,
        release: (image: String, checkout: String)? = nil,
        _ body: (ScenarioCluster) async throws -> Void
    ) async throws {
        let start = ContinuousClock.now
        let image = try #require(release?.image ?? environment("E2E_IMAGE"))
        let checkout = release?.checkout ?? repositoryRoot()
        try await ScenarioOperator.install(image: image, checkout: checkout)
        report("install the chart", since: start)

        let cluster = ScenarioCluster(
            name: "e2e-\(name)-\(Int.random(in: 10_000...99_999))",
            access: access
        )
        let namespace = cluster.namespace
        try await namespace.create()
        let writer = cluster.writer
        let writing = Task { await writer.run() }
        do {
            try await cluster.step("bootstrap") {
                var text = try manifest ?? sample()
                if access != .secrets, release == nil { text = try disablingTLS(in: text) }
                try await namespace.apply(text)
                try await cluster.waitUntilReady()
            }
            try await body(cluster)
            report("scenario passed: \(name), \(writer.count) writes kept", since: start)
        } catch {
            await namespace.printDiagnostics(ofPods: selector)
            Issue.record(error)
        }
        writing.cancel()
        await writing.value
        try await namespace.kubectl(
            "delete",
            "namespace",
            namespace.name,
            "--wait=false",
            "--ignore-not-found"
        )
    }

    /// Prints how long `body` took, then checks that writes succeed and none was lost.
    func step(_ name: String, _ body: () async throws -> Void) async throws {
        let start = ContinuousClock.now
        do {
            try await body()
            Self.report(name, since: start)
            try await writer.verify()
        } catch {
            throw ScenarioFailure("\(name): \(error)")
        }
    }

    /// The number of acknowledged writes so far.
    var writes: Int { writer.count }

    /// A step that restores the cluster: only the first `kept` writes must survive it.
    func step(_ name: String, keeping kept: Int, _ body: () async throws -> Void) async throws {
        try await step(name) {
            try await body()
            writer.forget(after: kept)
        }
    }

    static func sample() throws -> String {
        let path = "\(repositoryRoot())/Manifests/samples/quickstart.yaml"
        return try String(contentsOfFile: path, encoding: .utf8)
    }

    /// Adds the mode to the EtcdCluster's spec, which may be in block or flow style.
    private static func disablingTLS(in manifest: String) throws -> String {
        guard let kind = manifest.range(of: "\nkind: EtcdCluster\n"),
            let spec = manifest.range(of: "\nspec:", range: kind.lowerBound..<manifest.endIndex)
        else { throw ScenarioFailure("the manifest declares no EtcdCluster") }
        let head = String(manifest[..<spec.upperBound])
        let rest = String(manifest[spec.upperBound...])
        let field = "tls: {mode: Disabled}"
        if rest.hasPrefix(" {") { return "\(head) {\(field), \(rest.dropFirst(2))" }
        return "\(head)\n  \(field)\(rest)"
    }

    /// Merges JSON into the spec, and waits until the operator has read it.
    func patch(_ spec: String) async throws {
        try await namespace.patchCluster(spec)
    }

    func scale(to replicas: Int) async throws {
        try await namespace.scaleCluster(to: replicas)
    }

    func get(_ template: String) async throws -> String {
        try await namespace.get(Self.object, template)
    }

    func eventReasons() async throws -> [String] {
        try await namespace.get("events", "{.items[*].reason}").components(separatedBy: " ")
    }

    /// The operator does so when a transfer between two agents has failed.
    func hasRelayedSnapshot() async throws -> Bool {
        let selector = "--selector=app.kubernetes.io/name=etcd-operator"
        let log = try await ScenarioOperator.namespace.kubectl("logs", selector, "--tail=-1")
        return log.split(separator: "\n").contains { line in
            line.contains(namespace.name) && line.contains("relaying a snapshot")
        }
    }

    /// The members' Pods.
    func pods() async throws -> [ScenarioPod] {
        try await namespace.pods(Self.selector + ",etcd-operator.dev/member")
    }

    /// The leader's name. The status has none during an election.
    func awaitLeader() async throws -> String {
        try await eventually("the status names a leader") {
            try await get("{.status.leader}")
        } until: { name in
            !name.isEmpty
        }
    }

    /// The Pods of the members that do not lead.
    func followers() async throws -> [ScenarioPod] {
        let leader = try await awaitLeader()
        return try await pods().filter { $0.name != leader }
    }

    /// Deletes the members' PVCs, and their Pods, which would keep the PVCs from being removed.
    func destroyVolumes(of pods: [ScenarioPod]) async throws {
        let names = pods.map { $0.name }.joined(separator: ",")
        let selector = "etcd-operator.dev/member in (\(names))"
        try await namespace.kubectl("delete", "pvc,pods", "-l", selector, "--wait=false")
    }

    /// Waits until the current spec is Ready and each member has a ready Pod on its own node.
    /// The status lags behind a disruption, so name the Pods that must have been replaced in `old`.
    func waitUntilReady(members count: Int = 3, without old: [ScenarioPod] = []) async throws {
        let template = """
            {.metadata.generation},{.status.observedGeneration},\
            {.status.conditions[?(@.type=="Ready")].status},{.status.members[*].name}
            """
        let oldUIDs = Set(old.map { $0.uid })
        try await pollKubernetes("the cluster is Ready with \(count) members") {
            let status = try await get(template).components(separatedBy: ",")
            guard status.count == 4, status[0] == status[1], status[2] == "True" else {
                return false
            }
            let members = status[3].components(separatedBy: " ")
            var nodes: Set<String> = []
            for pod in try await pods() where pod.isReady && members.contains(pod.name) {
                if !oldUIDs.contains(pod.uid) { nodes.insert(pod.node) }
            }
            return members.count == count && nodes.count == count
        }
    }

    func waitUntilPodsAreGone() async throws {
        try await pollKubernetes("all member Pods are gone") { try await pods().isEmpty }
    }

    static func report(_ what: String, since start: ContinuousClock.Instant) {
        let tenths = Int((ContinuousClock.now - start) / Duration.milliseconds(100))
        log("kubernetes: \(what): \(tenths / 10).\(tenths % 10) s")
    }

    /// Unbuffered, so that a run that is killed still shows how far it got.
    static func log(_ line: String) {
        FileHandle.standardError.write(Data("\(line)\n".utf8))
    }
}
