import TestKit

/// The Helm release under test. It stays installed between scenarios.
enum ScenarioOperator {
    /// .ci/kubernetes prints the logs of this namespace.
    static let namespace = ScenarioNamespace(name: "etcd-operator-e2e")

    /// Installs or upgrades the chart and waits for its Pods. A new `marker` restarts them.
    static func install(image: String, marker: String = "installed") async throws {
        guard let colon = image.lastIndex(of: ":"), !image[colon...].contains("/") else {
            throw ScenarioFailure("the image \(image) has no tag; use NAME:TAG")
        }
        try await namespace.create()
        let arguments: [String] = [
            "upgrade", "--install", "etcd-operator", "\(repositoryRoot())/Charts/etcd-operator",
            "--namespace=\(namespace.name)", "--wait", "--timeout=2m",
            "--set-string=image.repository=\(image[..<colon])",
            "--set-string=image.tag=\(image[colon...].dropFirst())",
            "--set-string=podAnnotations.marker=\(marker)",
        ]
        try await ScenarioNamespace.run("helm", arguments)
    }

    static func pods() async throws -> [ScenarioPod] {
        try await namespace.pods("app.kubernetes.io/name=etcd-operator")
    }

    /// The Pod that holds the Lease, if any does.
    static func leader() async throws -> ScenarioPod? {
        let holder = try await namespace.get("lease/etcd-operator", "{.spec.holderIdentity}")
        return try await pods().first { holder.hasPrefix($0.name) }
    }
}
