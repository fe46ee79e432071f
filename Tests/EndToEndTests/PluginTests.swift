import Foundation
import TestKit
import Testing

@Suite(.timeLimit(.minutes(2))) struct PluginTests {
    /// Logs its arguments and the manifest of `create`, and knows one cluster.
    private static let kubectl = """
        #!/bin/sh
        echo "$*" >>"$0.log"
        case "$*" in
        *--context=down*) echo 'connection refused' >&2; exit 1 ;;
        *" get etcdclusters.etcd-operator.dev/db "*)
            echo '{"metadata": {"name": "db", "namespace": "shop", "generation": 2},
                "spec": {"backup": {"store": {"pvc": {"claimName": "backups"}}},
                "restore": {"id": "old", "from": {"backup": "latest"}, "to": {"revision": 5}}}}' ;;
        *" exec "*missing*) exit 3 ;;
        *" create --filename=- "*) cat >>"$0.log"; echo '{"metadata": {"name": "db-x"}}' ;;
        *" get etcdbackups.etcd-operator.dev/db-x "*)
            echo '{"status": {"phase": "Taken", "backup": "full-1", "revision": 7}}' ;;
        esac

        """

    @Test func `the plugin turns its arguments into kubectl calls and exit codes`() async throws {
        let folder = try TemporaryDirectory("etcd-operator-plugin")
        defer { folder.remove() }
        let files = FileManager.default
        let plugin = "\(folder.path)/kubectl-etcd_operator"
        let program = "\(builtPrograms())/etcd-operator"
        try files.createSymbolicLink(atPath: plugin, withDestinationPath: program)
        let script = "\(folder.path)/kubectl"
        try Data(Self.kubectl.utf8).write(to: URL(fileURLWithPath: script))
        try files.setAttributes([.posixPermissions: 0o755], ofItemAtPath: script)

        func run(_ line: String, exits status: Int32 = 0) async throws -> (String, String) {
            try Data().write(to: URL(fileURLWithPath: "\(script).log"))
            let outcome = try await Program.run(
                plugin,
                line.components(separatedBy: " "),
                environment: ["PATH": "\(folder.path):/usr/bin:/bin"]
            )
            #expect(outcome.status == status, "\(line): \(outcome.errors)")
            let log = String(decoding: try readFile("\(script).log"), as: UTF8.self)
            return (outcome.output + outcome.errors, log)
        }

        var (text, calls) = try await run("--context c rollout restart ec/db -nshop --kubeconfig k")
        #expect(text == "db set to restart its members\n")
        #expect(calls.contains("--namespace=shop --context=c --kubeconfig=k patch "))
        #expect(calls.contains(#"--patch={"spec":{"restartedAt":""#))

        (text, calls) = try await run("restore db -n shop --revision 9")
        #expect(text.contains("scheduled for restore to revision 9"))
        #expect(calls.contains(#""to":{"revision":9,"time":null}"#))

        (text, calls) = try await run("restore db -n shop --to full-1 --dry-run")
        #expect(text.contains("backup: full-1\n") && text.contains("to: null\n"))
        #expect(!text.contains("url") && !calls.contains(" patch "))

        (text, calls) = try await run("restore db -n shop --to missing", exits: 3)
        #expect(!calls.contains(" patch "))

        (text, calls) = try await run("backup create db -n shop")
        #expect(text.hasPrefix("full-1 taken at revision 7\n"))
        #expect(calls.contains(#""spec":{"cluster":"db"}"#))

        (text, calls) = try await run("backup verify db missing -n shop", exits: 3)
        let verify = "exec db-work -- etcd-operator backup verify db missing --namespace=shop"
        #expect(calls.contains(verify))

        (text, calls) = try await run("plan other", exits: 3)
        #expect(calls.hasPrefix("get "))

        (text, calls) = try await run("journal db --context down", exits: 1)
        #expect(text.hasPrefix("connection refused\n"))

        _ = try await run("rollout status db -n shop --timeout 0s", exits: 1)
        for line in ["rollout status db --dry-run", "restore db --revision 0", "run"] {
            (text, calls) = try await run(line, exits: 2)
            #expect(calls.isEmpty)
        }
    }
}
