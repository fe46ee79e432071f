import Foundation
import TestKit

extension ScenarioCluster {
    /// Calls the verbs of `kubectl etcd-operator` that change nothing, on a Ready cluster.
    func checkPlugin() async throws {
        let directory = try TemporaryDirectory("etcd-operator-plugin")
        defer { directory.remove() }
        try FileManager.default.createSymbolicLink(
            atPath: "\(directory.path)/kubectl-etcd_operator",
            withDestinationPath: "\(builtPrograms())/etcd-operator"
        )
        let path = "PATH=\(directory.path):\(environment("PATH") ?? "")"
        let expectations: [(command: String, text: String)] = [
            ("plan quickstart", "/3 members ready"),
            ("describe quickstart", "Peer URL:"),
            ("journal quickstart", "done"),
            ("rollout restart quickstart --dry-run", "restartedAt:"),
            ("rollout status quickstart --timeout=30s", "is rolled out: generation 1"),
        ]
        for (command, text) in expectations {
            var arguments = [path, "kubectl", "etcd-operator"]
            arguments += command.components(separatedBy: " ")
            arguments += ["-n", namespace.name]
            let output = try await ScenarioNamespace.run("env", arguments)
            guard output.contains(text) else {
                throw ScenarioFailure("`\(command)` did not print \"\(text)\": \(output)")
            }
        }
    }
}
