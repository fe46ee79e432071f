import EtcdClient
import Foundation
import PKI
import TLS
import TestKit
import Testing

/// A release of Testdata/legacy in a namespace of its own: the StatefulSet `etcd`.
struct ScenarioSource {
    enum Shape: String {
        case bitnami, kamaji, plain
    }

    let shape: Shape
    let replicas: Int
    let hasHooks: Bool
    let namespace: ScenarioNamespace
    /// Has the files of the clients' certificate.
    let directory: TemporaryDirectory

    /// Installs the operator and the release, runs `body`, and deletes the namespace.
    static func run(
        _ shape: Shape,
        replicas: Int,
        hasHooks: Bool = false,
        operatorOptions: [String] = [],
        _ body: (ScenarioSource) async throws -> Void
    ) async throws {
        let image = try #require(environment("E2E_IMAGE"))
        try await ScenarioOperator.install(image: image, options: operatorOptions)
        let source = ScenarioSource(
            shape: shape,
            replicas: replicas,
            hasHooks: hasHooks,
            namespace: ScenarioNamespace(name: "e2e-\(shape)-\(Int.random(in: 10_000...99_999))"),
            directory: try TemporaryDirectory("etcd-operator-source")
        )
        defer { source.directory.remove() }
        try await source.namespace.create()
        do {
            try await source.install()
            try await body(source)
            ScenarioCluster.log("kubernetes: scenario passed: \(replicas) of \(shape)")
        } catch {
            await source.namespace.printDiagnostics(ofPods: "app.kubernetes.io/name=etcd")
            Issue.record(error)
        }
        try await source.namespace.kubectl("delete", "namespace", source.namespace.name)
    }

    private var domain: String { "\(namespace.name).svc.cluster.local" }

    /// The Service in the shape bitnami, and otherwise the Pods' own names.
    var endpoints: [String] {
        if shape == .bitnami { return ["http://etcd.\(domain):2379"] }
        let scheme = shape == .kamaji ? "https" : "http"
        return (0..<replicas).map { "\(scheme)://etcd-\($0).etcd.\(domain):2379" }
    }

    /// Runs `body` under `ScenarioClients`.
    func step(_ name: String, _ body: () async throws -> Void) async throws {
        var access = ScenarioClients.Access(endpoints: endpoints)
        if shape == .bitnami { access.user = EtcdUser(name: "root", password: "legacy-password") }
        if shape == .kamaji {
            access.tls = TLSSettings()
            access.tls?.trustedCAs = .file(path("ca.crt"))
            access.tls?.certificate = .file(path("tls.crt"))
            access.tls?.key = .file(path("tls.key"))
        }
        let start = ContinuousClock.now
        do {
            let summary = try await ScenarioClients(access).during(body)
            ScenarioCluster.report("\(name): \(summary)", since: start)
        } catch {
            throw ScenarioFailure("\(name): \(error)")
        }
    }

    @discardableResult
    func adopt(_ options: String = "", prints text: String = "") async throws -> String {
        let command = ["adopt statefulset/etcd", options].filter { !$0.isEmpty }
        return try await namespace.plugin(command.joined(separator: " "), prints: text)
    }

    /// The StatefulSet is empty, nothing of the release is deleted, and the cluster has its size.
    func checkAdopted(by cluster: String = "etcd") async throws {
        try #require(try await namespace.get("statefulset/etcd", "{.spec.replicas}") == "0")
        for ordinal in 0..<replicas {
            try await namespace.kubectl("get", "pvc/data-etcd-\(ordinal)")
        }
        let template = "{.status.adoption.stage} {.status.readyReplicas} {.status.replicas}"
        let status = try await namespace.get("etcdcluster/\(cluster)", template)
        try #require(status == "Complete \(replicas) \(replicas)")
    }

    // MARK: - Installing

    func path(_ name: String) -> String { "\(directory.path)/\(name)" }

    private func install() async throws {
        try await ScenarioNamespace.run("openssl", ["genrsa", "-out", path("rsa.key"), "2048"])
        if shape == .kamaji { try await createCertificates() }
        let image = try #require(environment("E2E_LEGACY_IMAGE"))
        try await ScenarioNamespace.run(
            "helm",
            [
                "install", "legacy", "\(repositoryRoot())/Tests/KubernetesTests/Testdata/legacy",
                "--namespace=\(namespace.name)", "--wait", "--set-file=jwtKey=\(path("rsa.key"))",
                "--set=shape=\(shape),replicas=\(replicas),image=\(image),hooks=\(hasHooks)",
            ]
        )
        var etcdctl = [
            "exec", "etcd-0", "--container=etcd", "--", "etcdctl", "--command-timeout=20s",
        ]
        if shape == .kamaji {
            etcdctl += ["--endpoints=https://127.0.0.1:2379", "--cacert=/pki/ca.crt"]
            etcdctl += ["--cert=/root-certs/tls.crt", "--key=/root-certs/tls.key"]
        }
        var commands = ["put legacy value"]
        if shape != .plain {
            let root = shape == .kamaji ? "root --no-password" : "root:legacy-password"
            commands += [
                "user add \(root)", "role add root", "user grant-role root root", "auth enable",
            ]
        }
        for command in commands {
            let words =
                ["--namespace=\(namespace.name)"] + etcdctl + command.components(separatedBy: " ")
            try await ScenarioNamespace.run("kubectl", words)
        }
    }

    /// One CA for all, with its key beside the members' certificates.
    private func createCertificates() async throws {
        let ca = try CertificateAuthority.create(name: "legacy CA")
        let pods = (0..<replicas).map { "etcd-\($0).etcd.\(domain)" } + ["127.0.0.1"]
        let server = try ca.issue(
            name: "etcd",
            hosts: pods + ["etcd-client.\(domain)"],
            usages: [.server]
        )
        let peer = try ca.issue(name: "etcd", hosts: pods, usages: [.server, .client])
        let root = try ca.issue(name: "root", hosts: [], usages: [.client])
        let secrets = [
            "etcd-certs": [
                "ca.crt": ca.certificate, "ca.key": ca.key, "server.pem": server.certificate,
                "server-key.pem": server.key, "peer.pem": peer.certificate,
                "peer-key.pem": peer.key,
            ],
            "etcd-root-client-certs": ["tls.crt": root.certificate, "tls.key": root.key],
        ]
        for (name, files) in secrets {
            var command = ["--namespace=\(namespace.name)", "create", "secret", "generic", name]
            for (file, text) in files {
                try Data(text.utf8).write(to: URL(fileURLWithPath: path(file)))
                command.append("--from-file=\(path(file))")
            }
            try await ScenarioNamespace.run("kubectl", command)
        }
    }
}
