import Foundation
import TestKit
import Testing

extension ScenarioTests {
    @Test(.allScenarios) func `the plugin uses and repairs a secure cluster`() async throws {
        let directory = try TemporaryDirectory("etcd-operator-files")
        defer { directory.remove() }
        let manifest = ScenarioCluster.manifest(
            "{tls: {mode: Auto}, auth: {enabled: true}, "
                + "pod: {env: [{name: TOKEN, value: hidden-token}]}}"
        )
        try await ScenarioCluster.run("plugin", manifest: manifest, access: .secrets) {
            cluster in
            try await cluster.step("exec and credentials") {
                // `top` covers a few seconds, which the plugin can need on a busy machine.
                try await pollKubernetes("`top` shows the write") {
                    try await cluster.plugin(
                        "exec quickstart -- etcdctl put /hidden-key/a hidden-value"
                    )
                    return try await cluster.plugin("top quickstart").contains("/hidden-key/")
                }
                try await cluster.plugin("exec quickstart-1 -- etcdctl user list", prints: "root")
                try await cluster.plugin(
                    "credentials quickstart --output-dir \(directory.path)",
                    prints: "gateway.key, tls.crt, tls.key"
                )
                try await cluster.plugin(
                    "credentials quickstart --user root --output-dir \(directory.path)",
                    prints: "gateway.key, root-password, tls.crt, tls.key"
                )
            }
            try await cluster.step("move the leadership, and replace the leader") {
                let victim = try #require(try await cluster.followers().first)
                try await cluster.plugin("move-leader \(victim.name)", prints: "is the leader")
                try await cluster.plugin("replace \(victim.name)", prints: "removed")
                try await cluster.waitUntilReady(without: [victim])
            }
            _ = try await cluster.backUpToClaim()
            try await cluster.step("read, export and delete a backup") {
                try await inspectBackup(of: cluster, in: directory.path)
            }
            try await cluster.step("report") {
                let archive = "\(directory.path)/report.tar.gz"
                try await cluster.plugin("report quickstart --file \(archive)", prints: "wrote")
                let text = try await ScenarioNamespace.run("tar", ["-xzOf", archive])
                try #require(text.contains("became leader") && text.contains("acquired the lease"))
                let password = String(
                    decoding: try readFile("\(directory.path)/root-password"),
                    as: UTF8.self
                )
                for secret in ["hidden-", password, "PRIVATE KEY"] {
                    try #require(!text.contains(secret))
                }
            }
        }
    }

    private func inspectBackup(of cluster: ScenarioCluster, in directory: String) async throws {
        let name = try await cluster.namespace.get("etcdbackup/first", "{.status.backup}")
        try await cluster.plugin("exec quickstart -- etcdctl put /hidden-key/a changed")
        try await cluster.plugin("backup describe quickstart \(name)", prints: "HashKV")
        try await cluster.plugin(
            "backup cat quickstart \(name) /hidden-key/a",
            prints: "hidden-value"
        )
        try await cluster.plugin(
            "backup diff quickstart \(name) now --prefix /hidden-key/",
            prints: "~ /hidden-key/a"
        )
        try await cluster.plugin("restore quickstart --only-prefix /hidden-key/ --to \(name)")
        try await cluster.plugin(
            "exec quickstart -- etcdctl get /hidden-key/a",
            prints: "hidden-value"
        )
        try await cluster.plugin("backup export quickstart \(name) \(directory)/saved.db")
        try await ScenarioNamespace.run("etcdctl", ["snapshot", "status", "\(directory)/saved.db"])
        try await cluster.plugin("exec quickstart -- etcdctl del /hidden-key/a")
        try await cluster.plugin(
            "restore quickstart --missing-only --only-prefix /hidden-key/ "
                + "--from-file \(directory)/saved.db",
            prints: "restored: 1, deleted: 0"
        )
        try await cluster.plugin("backup create quickstart", prints: "taken at revision")
        try await cluster.plugin("backup delete quickstart \(name)", prints: "deleted")
        try await cluster.plugin("backup delete quickstart \(name) --undo", prints: "recovered")
    }

    @Test(.allScenarios)
    func `a cluster without a backup store restores a file, and undoes the restore`() async throws {
        let directory = try TemporaryDirectory("etcd-operator-files")
        defer { directory.remove() }
        let file = "\(directory.path)/saved.db"
        try await ScenarioCluster.run("file") { cluster in
            let kept = cluster.writes
            try await cluster.plugin("exec quickstart -- etcdctl put color blue")
            try await cluster.plugin("exec quickstart -- etcdctl snapshot save \(file)")
            try await cluster.plugin("exec quickstart -- etcdctl put color red")
            for (source, color) in [("--from-file \(file)", "blue"), ("--undo", "red")] {
                try await cluster.step("restore \(source)", keeping: kept) {
                    try await cluster.namespace.editCluster {
                        try await cluster.plugin(
                            "restore quickstart \(source)",
                            prints: "scheduled"
                        )
                    }
                    try await cluster.plugin("rollout status quickstart", prints: "is rolled out")
                    try await cluster.plugin("exec quickstart -- etcdctl get color", prints: color)
                }
            }
            try await pollKubernetes("the work Pod is gone") {
                try await cluster.namespace.pods("etcd-operator.dev/role=work").isEmpty
            }
        }
    }
}

extension ScenarioCluster {
    /// - Parameter spec: In YAML's flow style.
    static func manifest(_ spec: String) -> String {
        """
        apiVersion: etcd-operator.dev/v1alpha1
        kind: EtcdCluster
        metadata: {name: quickstart}
        spec: \(spec)
        """
    }
}
