import Foundation
import TestKit

extension ScenarioNamespace {
    /// Calls `body` with a temporary directory, and an assignment of PATH that finds the plugin.
    @discardableResult
    static func withPlugin(
        _ body: (_ directory: String, _ path: String) async throws -> String
    ) async throws -> String {
        let directory = try TemporaryDirectory("etcd-operator-plugin")
        defer { directory.remove() }
        try FileManager.default.createSymbolicLink(
            atPath: "\(directory.path)/kubectl-etcd_operator",
            withDestinationPath: "\(builtPrograms())/kubectl-etcd_operator"
        )
        return try await body(directory.path, "PATH=\(directory.path):\(environment("PATH") ?? "")")
    }

    /// Runs `kubectl etcd-operator` in the namespace, and returns its output. Throws unless it
    /// succeeds and prints `text`.
    @discardableResult
    func plugin(_ command: String, prints text: String = "") async throws -> String {
        var words = command.components(separatedBy: " ")
        words.insert("--namespace=\(name)", at: words.firstIndex(of: "--") ?? words.count)
        let output = try await Self.withPlugin { _, path in
            try await Self.run("env", [path, "kubectl", "etcd-operator"] + words)
        }
        guard text.isEmpty || output.contains(text) else {
            throw ScenarioFailure("`\(command)` did not print \"\(text)\": \(output)")
        }
        return output
    }
}

extension ScenarioCluster {
    @discardableResult
    func plugin(_ command: String, prints text: String = "") async throws -> String {
        try await namespace.plugin(command, prints: text)
    }

    /// Calls the verbs that change nothing, on a Ready cluster.
    func checkPlugin() async throws {
        try await plugin("plan quickstart", prints: "/3 members ready")
        try await plugin("describe quickstart", prints: "Peer URL:")
        try await plugin("journal quickstart", prints: "done")
        try await plugin("logs quickstart", prints: "waiting for orders")
        try await plugin("exec quickstart -- etcdctl member list", prints: "started")
        try await plugin("rollout restart quickstart --dry-run", prints: "restartedAt:")
        try await plugin(
            "rollout status quickstart --timeout=30s",
            prints: "is rolled out: generation 1"
        )
    }
}
