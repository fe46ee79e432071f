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
                "spec": {"backup": {"store": {"pvc": {"claimName": "backups"}},
                "continuous": {"enabled": false}},
                "restore": {"id": "old", "from": {"backup": "latest"}, "to": {"revision": 5}}}}' ;;
        *" get etcdclusters.etcd-operator.dev/stopped "*)
            echo '{"metadata": {"name": "stopped", "namespace": "shop"},
                "spec": {"replicas": 0, "backup": {"store": {"pvc": {"claimName": "b"}},
                "continuous": {"enabled": false}}}}' ;;
        *" get etcdclusters.etcd-operator.dev/rejected "*)
            echo '{"metadata": {"name": "rejected", "namespace": "shop", "generation": 1},
                "status": {"conditions": [{"type": "Ready", "reason": "SpecRejected",
                "observedGeneration": 1, "message": "remove spec.restore"}]}}' ;;
        *" get etcdclusters.etcd-operator.dev/leaky "*) cat "$0.cluster" ;;
        *"get pods --all-namespaces "*)
            echo '{"items": [{"spec": {"containers":
                [{"env": [{"name": "MEMBER_IMAGE", "value": "operator:2"}]}]}}]}' ;;
        *"get etcdclusters.etcd-operator.dev --all-namespaces --selector=wave=1 "*)
            echo '{"items": [{"metadata": {"name": "db", "namespace": "shop"}}]}' ;;
        *" get etcdclusters.etcd-operator.dev -o json")
            echo '{"items": [{"metadata": {"name": "db", "namespace": "shop"},
                "spec": {"backup": {"store": {"pvc": {"claimName": "backups"}}}}}]}' ;;
        *" get pod/"*"-work "*) echo '{"status": {"phase": "Running"}}' ;;
        *" get pods --selector"*) echo '{"items": [{"metadata": {"name": "leaky-0"}}]}' ;;
        *" logs leaky-0 "*) cat "$0.pod" ;;
        *" --output=json") echo forbidden >&2; exit 1 ;;
        *" exec "*missing*) exit 3 ;;
        *" exec "*inherited*) kill -HUP $$; cat /dev/fd/7 ;;
        *" exec "*" backup export "*) head -c 5000 /dev/zero ;;
        *" exec "*--revision=7*--force*) ;;
        *" exec "*--revision=7*)
            echo 'error: refused' >&2; echo 'command terminated with exit code 4' >&2; exit 4 ;;
        *" exec "*killed*) echo 'command terminated with exit code 137' >&2; exit 137 ;;
        *" exec "*--from-file=-*--print-request*)
            cat >>"$0.log"; echo '{"id": "r", "from": {"file": "/var/lib/etcd/piped"}}' ;;
        *--as=editor*" create "* | *--as=keeper*" patch "*) echo forbidden >&2; exit 1 ;;
        *" create --filename=- "*) cat >>"$0.log"; echo '{"metadata": {"name": "db-x"}}' ;;
        *" get etcdbackups.etcd-operator.dev/db-x "*)
            echo '{"status": {"phase": "Taken", "backup": "full-1", "revision": 7}}' ;;
        esac

        """

    private static func install(in folder: String) throws {
        let files = FileManager.default
        let program = "\(builtPrograms())/kubectl-etcd_operator"
        try files.createSymbolicLink(
            atPath: "\(folder)/kubectl-etcd_operator",
            withDestinationPath: program
        )
        try write(kubectl, to: "\(folder)/kubectl")
        try files.setAttributes([.posixPermissions: 0o755], ofItemAtPath: "\(folder)/kubectl")
    }

    private static func write(_ text: String, to path: String) throws {
        try Data(text.utf8).write(to: URL(fileURLWithPath: path))
    }

    /// Runs `body` with a directory, and a function that returns the plugin's output and its calls.
    private func withPlugin(
        _ body: (_ folder: String, _ run: (String, Int32) async throws -> (String, String))
            async throws -> Void
    ) async throws {
        let folder = try TemporaryDirectory("etcd-operator-plugin")
        defer { folder.remove() }
        try Self.install(in: folder.path)
        let log = "\(folder.path)/kubectl.log"
        try await body(folder.path) { line, status in
            try Self.write("", to: log)
            let outcome = try await Program.run(
                "\(folder.path)/kubectl-etcd_operator",
                line.components(separatedBy: " "),
                environment: ["PATH": "\(folder.path):/usr/bin:/bin"]
            )
            #expect(outcome.status == status, "\(line): \(outcome.errors)")
            return (
                outcome.output + outcome.errors, String(decoding: try readFile(log), as: UTF8.self)
            )
        }
    }

    @Test func `plan lists the pending changes to Pods and PVCs`() async throws {
        try await withPlugin { folder, run in
            // The API server drops `members` once it is empty.
            let cluster = """
                {"metadata": {"name": "leaky", "namespace": "shop", "generation": 1}, "spec": {},
                "status": {"phase": "Running", "observedGeneration": 1, "incarnation": 1,
                "updated": "2026-01-01T00:00:00Z", "conditions": [],
                "replicas": 3, "readyReplicas": 3, "endpoints": [],
                "plan": {"reason": "r", "objects": ["expand PVC a to 8Gi: in progress"]}}}
                """
            try Self.write(cluster, to: "\(folder)/kubectl.cluster")
            let (text, _) = try await run("plan leaky -n shop", 0)
            #expect(text.contains("Pod or PVC:"))
            #expect(text.contains("expand PVC a to 8Gi: in progress"))
            let (json, _) = try await run("plan leaky -n shop -o json", 0)
            #expect(json.contains(#""objects""#))
        }
    }

    @Test func `backup create does not wait for a stopped cluster`() async throws {
        try await withPlugin { _, run in
            let (text, calls) = try await run("backup create stopped -n shop", 1)
            #expect(text.contains("raise spec.replicas") && !calls.contains("create"))
        }
    }

    @Test func `restore --from-file uploads the snapshot before it patches the spec`()
        async throws
    {
        try await withPlugin { folder, run in
            try Self.write("snapshot bytes\n", to: "\(folder)/a.db")
            var (text, calls) = try await run("restore db -n shop --from-file \(folder)/a.db", 0)
            let parts = calls.components(separatedBy: "snapshot bytes\n")
            #expect(parts.count == 2 && !parts[0].contains(" patch "))
            #expect(
                parts.last?.contains(#""backup":null,"cluster":null,"file":"/var/lib/etcd/piped""#)
                    == true
            )

            (text, calls) = try await run("restore rejected -n shop --from-file \(folder)/a.db", 4)
            #expect(text.contains("remove spec.restore") && !calls.contains("exec"))
            (text, calls) = try await run("restore db -n shop --from-file \(folder)", 2)
            #expect(text.contains("etcd-member snapshot salvage"))
            try Self.write("ETCDSEAL\n", to: "\(folder)/a.sealed")
            (text, calls) = try await run("restore db -n shop --from-file \(folder)/a.sealed", 0)
            #expect(calls.contains("--stored-name=\(folder)/a.sealed"))

            (text, calls) = try await run("restore db -n shop --from-file \(folder)/none.db", 3)
            #expect(calls.isEmpty)

            (text, calls) = try await run("backup export db latest \(folder)/b.db -n shop", 1)
            #expect(text.contains("incomplete or damaged"))
            #expect(
                try !FileManager.default.contentsOfDirectory(atPath: folder).contains {
                    $0.hasPrefix("b.db")
                }
            )

            (text, calls) = try await run("backup cat db latest -n shop -- -key", 0)
            #expect(calls.hasSuffix("backup cat db --namespace=shop -- latest -key\n"))

            (text, calls) = try await run("backup log db --prefix --since 1h -n shop -- -key", 0)
            #expect(calls.hasSuffix("--prefix --since=1h --namespace=shop -- -key\n"))
        }
    }

    @Test func `restore --from-url passes the URL only to a Secret that the cluster owns`()
        async throws
    {
        try await withPlugin { _, run in
            let url = "https://me:HIDDEN@example.com/a.db?s=HIDDEN"
            let restore = "restore db -n shop --from-url \(url)"
            var (text, calls) = try await run(restore, 0)
            // The log has the arguments of `create`, and then its input.
            let parts = calls.components(separatedBy: #""stringData":{"url":"\#(url)"}"#)
            #expect(parts.count == 2 && parts[0].contains("ownerReferences"))
            #expect(!(text + parts.joined()).contains("HIDDEN"))
            #expect(calls.contains(#""url":null,"urlSecretRef":{"key":"url","name":"db-x"}"#))
            #expect(calls.contains("restore-url=db --field-selector=metadata.name!=db-x "))

            for preview in ["--plan", "--dry-run"] {
                (text, calls) = try await run("\(restore) \(preview)", 0)
                #expect(!(text + calls).contains("HIDDEN"))
                #expect(!calls.contains(" create ") && !calls.contains(" delete "))
            }

            (text, calls) = try await run("\(restore) --as editor", 1)
            #expect(text.contains("may create Secrets") && !calls.contains(" patch "))
            (text, calls) = try await run("\(restore) --as keeper", 1)
            #expect(calls.contains(" delete secrets/db-x ") && !calls.contains("--selector"))
            (text, calls) = try await run("restore db -n shop --from-url ftp://HIDDEN", 2)
            #expect(calls.isEmpty && !text.contains("HIDDEN"))
        }
    }

    @Test
    func `the kubectl plugin refuses a restore that fails its pre-check, unless given --force`()
        async throws
    {
        try await withPlugin { _, run in
            let (_, refused) = try await run("restore db -n shop --revision 7", 4)
            #expect(refused.contains("--print-request") && !refused.contains(" patch "))
            let (_, forced) = try await run("restore db -n shop --revision 7 --force", 0)
            #expect(forced.contains(" patch "))
        }
    }

    @Test
    func `the kubectl plugin does not repeat the error of a command that it ran in a Pod`()
        async throws
    {
        try await withPlugin { _, run in
            let (whole, _) = try await run("restore db -n shop --revision 7", 4)
            #expect(whole == "error: refused\nnote: nothing changed\n")
            let (part, _) = try await run("restore db -n shop --revision 7 --only-prefix /a", 4)
            #expect(part == "error: refused\n")
            let (killed, _) = try await run("backup log db killed -n shop", 1)
            #expect(killed.hasSuffix("code 137\nerror: `backup log` failed in pod db-work\n"))
        }
    }

    @Test func `kubectl inherits the caller's open files and an ignored SIGHUP`() async throws {
        try await withPlugin { folder, _ in
            try Self.write("text\n", to: "\(folder)/file")
            let outcome = try await Program.run(
                "/bin/sh",
                ["-c", "nohup kubectl-etcd_operator backup log db inherited -n shop 7<file"],
                environment: ["PATH": "\(folder):/usr/bin:/bin"],
                directory: folder
            )
            #expect(outcome.status == 0 && outcome.output == "text\n", "\(outcome.errors)")
        }
    }

    @Test func `the plugin defaults to the only cluster in the namespace`() async throws {
        try await withPlugin { _, run in
            for verb in ["backup list", "usage"] {
                let (_, calls) = try await run("\(verb) -n shop", 0)
                #expect(calls.contains("exec db-work -- etcd-operator \(verb) db "))
            }
        }
    }

    @Test
    func `the diagnostic report omits anything that could be an etcd key, a value or a secret`()
        async throws
    {
        try await withPlugin { folder, run in
            let cluster = """
                {"metadata": {"name": "leaky", "namespace": "shop", "annotations": {"a": "SECRET"}},
                 "spec": {"pod": {"env": [{"name": "TOKEN", "value": "SECRET"}]},
                   "settings": {"extraArgs": {"auth-token": "SECRET"}},
                   "restore": {"from": {"url": "https://me:SECRET@example.com/a.db?s=SECRET"}}},
                 "status": {"conditions": [{"reason": "SpecRejected", "message": "found SECRET"}],
                   "members": [{"message": "leaky-0 exited with code 2: “panic at SECRET”"}]}}
                """
            let log = """
                {"level":"warn","msg":"took too long","took":"1s","request":"key:SECRET"}
                {"level":"fatal","msg":"corrupt page: SECRET","term":"7"}
                2026-01-01T00:00:00+0000 info agent: [Agent] started the member
                panic: SECRET
                """
            try Self.write(cluster, to: "\(folder)/kubectl.cluster")
            try Self.write(log, to: "\(folder)/kubectl.pod")
            let (text, calls) = try await run("report leaky -n shop --file \(folder)/r.tar.gz", 0)
            #expect(text.contains("missing.txt") && !calls.contains("secret"))
            let tar = try #require(installed("tar"))
            let content = try await Program.run(tar, ["-xzOf", "\(folder)/r.tar.gz"]).output
            #expect(!content.contains("SECRET"), "\(content)")
            for kept in [
                "example.com/a.db", "took too long", #""term":"7""#, "started the member", "TOKEN",
            ] {
                #expect(content.contains(kept))
            }
        }
    }

    @Test
    func `rollout restart -A looks up each cluster in its namespace, and bad flags exit with 2`()
        async throws
    {
        try await withPlugin { _, run in
            var (text, calls) = try await run("rollout restart -A -l wave=1", 0)
            #expect(text.hasPrefix("Members should run operator:2\nshop/db is skipped: "))
            #expect(calls.contains("--namespace=shop get configmaps/db-record "))
            #expect(!calls.contains(" patch "))

            (text, calls) = try await run("rollout restart -l wave=2 --operator-image a", 3)
            #expect(text.contains("no clusters match") && !calls.contains("get pods"))

            for line in [
                "restart", "status", "status --all", "restart db --all", "restart db -A",
                "restart db --max-parallel 2", "restart db --timeout 1m", "restart --all -l a",
                "restart --all --max-parallel 0", "restart --all --timeout 0s",
            ] {
                (text, calls) = try await run("rollout \(line)", 2)
                #expect(calls.isEmpty)
            }
        }
    }

    @Test func `the plugin turns its arguments into kubectl calls and exit codes`() async throws {
        try await withPlugin { _, run in try await checkCalls(run) }
    }

    private func checkCalls(_ plugin: (String, Int32) async throws -> (String, String)) async throws
    {
        func run(_ line: String, exits status: Int32 = 0) async throws -> (String, String) {
            try await plugin(line, status)
        }

        var (text, calls) = try await run("--context c rollout restart ec/db -nshop --kubeconfig k")
        #expect(text == "db set to restart its members\n")
        #expect(calls.contains("--namespace=shop --context=c --kubeconfig=k patch "))
        #expect(calls.contains(#"--patch={"spec":{"restartedAt":""#))

        (text, calls) = try await run("restore db -n shop --revision 9")
        #expect(text.contains("scheduled for restore to revision 9"))
        #expect(calls.contains(#""to":{"revision":9,"time":null}"#))

        (text, calls) = try await run("restore db -n shop --to 9")
        #expect(calls.contains("--to=9") && calls.contains(#""to":{"revision":9,"#))
        for point in ["--to 2026-11-22T10:15:00Z", "--time 5m", "--to 5m"] {
            (text, calls) = try await run("restore db -n shop \(point)")
            let option = point.prefix { $0 != " " }
            #expect(calls.contains("\(option)=2") && calls.contains(#""revision":null,"time":"2"#))
        }

        (text, calls) = try await run("backup cat db 2026-11-22T11:15+01 key -n shop")
        #expect(calls.hasSuffix("-- 2026-11-22T10:15:00Z key\n"))
        (text, calls) = try await run("restore db -n shop --to 2026-11-22T11:15", exits: 2)
        #expect(text.contains("a time with a zone") && calls.isEmpty)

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
