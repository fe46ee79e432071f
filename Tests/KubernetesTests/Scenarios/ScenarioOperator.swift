import TestKit

/// The Helm release under test. It stays installed between scenarios.
enum ScenarioOperator {
    /// .ci/kubernetes prints the logs of this namespace.
    static let namespace = ScenarioNamespace(name: "etcd-operator-e2e")

    /// Installs or upgrades the chart and waits for its Pods. A new `marker` restarts them.
    static func install(
        image: String,
        checkout: String = repositoryRoot(),
        marker: String = "installed",
        options: [String] = []
    ) async throws {
        guard let colon = image.lastIndex(of: ":"), !image[colon...].contains("/") else {
            throw ScenarioFailure("the image \(image) has no tag; use NAME:TAG")
        }
        try await namespace.create()
        var arguments: [String] = [
            "upgrade", "--install", "etcd-operator", "\(checkout)/Charts/etcd-operator",
            "--namespace=\(namespace.name)", "--wait", "--timeout=2m",
            "--set-string=image.repository=\(image[..<colon])",
            "--set-string=image.tag=\(image[colon...].dropFirst())",
            "--set-string=podAnnotations.marker=\(marker)",
        ]
        if ScenarioNamespace.isStrict {
            arguments += ["runAsUser", "runAsGroup"].map { "--set=podSecurityContext.\($0)=null" }
        }
        try await ScenarioNamespace.run("helm", arguments + options)
    }

    static func rollBack() async throws {
        try await ScenarioNamespace.run(
            "helm",
            [
                "rollback", "etcd-operator", "--namespace=\(namespace.name)", "--wait",
                "--timeout=2m",
            ]
        )
    }

    /// Upgrades the release with one value, until the next scenario, and waits for a new leader.
    static func set(_ value: String) async throws {
        guard let image = environment("E2E_IMAGE") else { throw ScenarioFailure("no E2E_IMAGE") }
        let old: [String] = try await pods().map { $0.uid }
        try await install(image: image, options: ["--set=\(value)"])
        try await pollKubernetes("a new operator Pod holds the Lease") {
            guard let holder = try await leader() else { return false }
            return !old.contains(holder.uid)
        }
    }

    static func pods() async throws -> [ScenarioPod] {
        try await namespace.pods("app.kubernetes.io/name=etcd-operator")
    }

    /// After an upgrade, the Lease may have no holder, or one that is terminating.
    static func awaitLeader() async throws -> ScenarioPod {
        try await firstAnswer("a ready operator Pod holds the Lease") {
            guard let pod = try await leader(), pod.isReady else {
                throw ScenarioFailure("no ready operator Pod holds the Lease")
            }
            return pod
        }
    }

    /// The Pod that holds the Lease, if any does.
    static func leader() async throws -> ScenarioPod? {
        let holder = try await namespace.get("lease/etcd-operator", "{.spec.holderIdentity}")
        return try await pods().first { holder.hasPrefix($0.name) }
    }
}
