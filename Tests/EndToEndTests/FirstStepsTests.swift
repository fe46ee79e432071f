import Foundation
import TestKit
import Testing

extension EndToEndTests {
    /// What a new user types before reading the manual.
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(5)))
    struct FirstStepsTests {
        private let program = "\(builtPrograms())/etcd-operator"

        /// Starts one member that backs up to `store`, and returns once its backups are healthy.
        private func start(store: String, isContinuous: Bool = false) async throws -> RunningCluster
        {
            let network = "{ basePort: \(RunningCluster.nextPort()) }"
            let log = "continuous: { enabled: \(isContinuous), flushInterval: 1s }"
            let backup = "backup: { schedule: '', \(log), store: { file: { path: \(store) } } }"
            let cluster = try await RunningCluster.start(
                spec: try LoadedCluster.spec(.ours, 1, network, backup)
            )
            try await backUp(cluster)
            return cluster
        }

        private func backUp(_ cluster: RunningCluster) async throws {
            let created = try await cluster.operatorCommand("backup", "create", "quickstart")
            try #require(created.status == 0, "\(created.errors)")
            try await eventually("nothing needs attention") {
                try await !cluster.operatorCommand("describe").output.contains("Attention:")
            }
        }

        @Test
        func
            `a restore with no backup, revision or time given prompts, or warns in a script`()
            async throws
        {
            let store = try TemporaryDirectory("etcd-operator-store")
            defer { store.remove() }
            let cluster = try await start(store: store.path, isContinuous: true)
            let restore = "\(program) restore quickstart --state-dir \(cluster.stateDirectory)"
            func atTerminal(_ flags: String, typing answer: String) async throws -> Program.Outcome
            {
                let line = "echo \(answer) | script -qec '\(restore) \(flags)' /dev/null"
                return try await Program.run("/bin/sh", ["-c", line])
            }
            let spec = try readFile(cluster.spec)
            let declined = try await atTerminal("", typing: "")
            #expect(declined.status == 4 && declined.output.contains("[y/N]"), "\(declined.output)")
            #expect(try readFile(cluster.spec) == spec)
            for (flags, warns) in [
                ("--plan", true), ("--dry-run", true), ("--dry-run --force", false),
                ("--dry-run --revision 1", false),
            ] {
                let preview = try await atTerminal(flags, typing: "")
                #expect(preview.status == 0, "\(flags): \(preview.output)")
                #expect(preview.output.contains("newest saved state") == warns, "\(flags)")
            }
            #expect(try await atTerminal("--id confirmed", typing: "y").status == 0)
            try await cluster.succeed("rollout", "status", "quickstart")

            let script = try await cluster.operatorCommand("restore", "quickstart")
            #expect(script.status == 0 && script.errors.contains("--time"), "\(script.errors)")
            let rollout = try await cluster.operatorCommand("rollout", "status", "quickstart")
            #expect(rollout.status == 0, "\(rollout.errors)")
            #expect(try cluster.status()["incarnation"] as? Int == 3)

            let journal = try await Program.run(
                program,
                ["journal", "--state-dir", cluster.stateDirectory],
                environment: ["COLUMNS": "120"]
            )
            #expect(journal.output.contains("restore"))
            for line in journal.output.split(separator: "\n") { #expect(line.count <= 120) }
            await cluster.stop()
        }

        @Test func `a deleted key is restored by a spec edit that names only a point in time`()
            async throws
        {
            let store = try TemporaryDirectory("etcd-operator-store")
            defer { store.remove() }
            let cluster = try await start(store: store.path, isContinuous: true)
            let empty = try await cluster.operatorCommand("backup", "log", "quickstart", "greeting")
            #expect(empty.errors.contains("begins with the first change"), "\(empty.errors)")
            try await cluster.asRoot("put", "greeting", "hello")
            try await cluster.asRoot("del", "greeting")
            try await eventually("the deletion is saved") {
                let log = try await cluster.operatorCommand(
                    "backup",
                    "log",
                    "quickstart",
                    "greeting"
                )
                return log.output.contains("delete") && log.errors.contains("saved up to 2")
            }
            let spec = try cluster.specText
            func restore(_ id: String, _ source: String) async throws -> String {
                try await cluster.edit("\(spec)\n  restore: {id: \(id), \(source)}\n")
                var status: [String: Any] = [:]
                try await eventually("restore \(id) is done", within: .seconds(60)) {
                    status = try cluster.status()["restore"] as? [String: Any] ?? [:]
                    return status["id"] as? String == id && status["phase"] as? String == "Done"
                }
                return status["message"] as? String ?? ""
            }
            #expect(try await restore("newest", "from: {backup: latest}").contains("restore.to"))
            #expect(try await cluster.asRoot("get", "greeting") == "")
            #expect(try await !restore("undo", "to: {revision: 2}").contains("restore.to"))
            #expect(try await cluster.asRoot("get", "greeting") == "greeting\nhello\n")
            await cluster.stop()
        }

        @Test func `the get, run and rollout status commands report failing backups`() async throws
        {
            let store = try TemporaryDirectory("etcd-operator-store")
            defer { store.remove() }
            let network = "{ basePort: \(RunningCluster.nextPort()) }"
            let cluster = try await RunningCluster.start(
                spec: try LoadedCluster.spec(.ours, 1, network, "")
            )
            let missing = "{ file: { path: \(store.path)/not/mounted } }"
            let fields = "backup: { schedule: '@hourly', store: \(missing) }"
            try await cluster.edit(LoadedCluster.spec(.ours, 1, network, fields))
            try await eventually("the last column says so", within: .seconds(60)) {
                try await cluster.succeed("get").hasSuffix(" BackupFailing\n")
            }
            let rollout = try await cluster.operatorCommand("rollout", "status", "quickstart")
            #expect(rollout.status == 0 && rollout.errors.contains("warning: BackupFailing: "))
            try await eventually("run says so") {
                cluster.controller.output.contains("Z  quickstart  BackupFailing  ")
            }
            let printed = cluster.controller.output
            #expect(printed.contains("\(program) get etcdclusters -A --state-dir "), "\(printed)")
            #expect(!printed.contains("MemberStarted"), "\(printed)")
            await cluster.stop()
        }

        @Test
        func `rollout status waits for a cluster whose spec file was just added`() async throws {
            func spec() throws -> String {
                try LoadedCluster.spec(.ours, 1, "{ basePort: \(RunningCluster.nextPort()) }", "")
            }
            let cluster = try await RunningCluster.start(spec: try spec(), inFolder: true)
            let second = try spec().replacingOccurrences(of: "quickstart", with: "second")
            let file = URL(fileURLWithPath: "\(cluster.folder.path)/specs/second.yaml")
            try Data(second.utf8).write(to: file, options: .atomic)
            try await cluster.succeed("rollout", "status", "second")
            try await cluster.succeed("down", "second")
            await cluster.stop()
        }

        @Test
        func `the operator logs the PID of a member still running from a deleted state directory`()
            async throws
        {
            let network = "{ basePort: \(RunningCluster.nextPort()) }"
            let cluster = try await RunningCluster.start(
                spec: try LoadedCluster.spec(.ours, 1, network, "")
            )
            let old = try #require(cluster.members().first).pid
            cluster.controller.signal(SIGTERM)
            _ = try await cluster.controller.waitForExit()
            try FileManager.default.removeItem(atPath: cluster.stateDirectory)
            try cluster.startController()
            try await eventually("the operator names the process") {
                cluster.controller.output.contains("process \(old) is using")
            }
            kill(old, SIGTERM)
            try await cluster.waitUntilServing()
            await cluster.stop()
        }

        @Test func `rollout status prints the error for a duplicate key once`() async throws {
            let network = "{ basePort: \(RunningCluster.nextPort()) }"
            let spec = try LoadedCluster.spec(.ours, 1, network, "")
            let cluster = try await RunningCluster.start(spec: spec)
            try cluster.saveSpec("\(spec)\nkind: EtcdCluster\n")
            let rollout = try await cluster.operatorCommand("rollout", "status", "quickstart")
            let printed = rollout.output + rollout.errors
            #expect(rollout.status == 1)
            #expect(printed.components(separatedBy: "cluster.yaml:").count == 2, "\(printed)")
            #expect(!printed.contains("\\n"), "\(printed)")
            await cluster.stop()
        }

        @Test func `scale, apply and rollout status say that a spec file is not watched`()
            async throws
        {
            let network = "{ basePort: \(RunningCluster.nextPort()) }"
            let cluster = try await RunningCluster.start(
                spec: try LoadedCluster.spec(.ours, 1, network, "")
            )
            cluster.controller.signal(SIGTERM)
            _ = try await cluster.controller.waitForExit()
            let other = try Program(program, ["run", "--state-dir", cluster.stateDirectory])
            defer { other.signal(SIGKILL) }
            let warning = "the operator does not watch \(cluster.spec)"
            try await eventually("rollout status succeeds with a warning", within: .seconds(60)) {
                let rollout = try await cluster.operatorCommand("rollout", "status", "quickstart")
                return rollout.status == 0 && rollout.errors.contains(warning)
            }
            let scale = try await cluster.operatorCommand("scale", "quickstart", "--replicas", "3")
            #expect(scale.status == 0 && scale.errors.contains(warning), "\(scale.errors)")
            let rollout = try await cluster.operatorCommand("rollout", "status", "quickstart")
            #expect(rollout.status == 1 && rollout.errors.contains(warning), "\(rollout.errors)")
            let apply = try await cluster.operatorCommand("apply", "-f", cluster.spec)
            #expect(apply.errors.contains(warning), "\(apply.errors)")
            other.signal(SIGTERM)
            _ = try await other.waitForExit()
            await cluster.stop()
        }

        @Test func `concurrent backups wait for each other`() async throws {
            let store = try TemporaryDirectory("etcd-operator-store")
            defer { store.remove() }
            let cluster = try await start(store: store.path)
            let words = ["backup", "create", "quickstart", "--state-dir", cluster.stateDirectory]
            for backup in try (0..<4).map({ _ in try Program(program, words) }) {
                let status = try await backup.waitForExit()
                #expect(status == 0, "\(backup.errors)")
            }
            await cluster.stop()
        }

        @Test
        func `commands default to the only cluster, and describe omits unset spec fields`()
            async throws
        {
            let store = try TemporaryDirectory("etcd-operator-store")
            defer { store.remove() }
            let cluster = try await start(store: store.path)
            _ = try await cluster.etcdctl("put", "/shop/key", "value")
            func run(_ line: String) async throws -> Program.Outcome {
                let words = line.components(separatedBy: " ")
                return try await Program.run(
                    program,
                    words + ["--state-dir", cluster.stateDirectory]
                )
            }
            for (line, expected) in [
                ("endpoints", "http://"), ("top --all", "USER"), ("usage", "/shop/"),
                ("backup list", "full-"), ("get", "embedded"),
            ] {
                let outcome = try await run(line)
                #expect(outcome.output.contains(expected), "\(line): \(outcome.errors)")
            }
            try await eventually("top names the operator's health checks", within: .seconds(60)) {
                try await run("top --all").output.contains("(health-check)")
            }
            try await eventually("top leaves them out unless asked", within: .seconds(60)) {
                try await run("top").errors.contains("--all lists the operator")
            }
            // The cluster is found, and the downtime refused.
            for name in ["quickstart", "--cluster quickstart"] {
                let chaos = try await run("chaos run --scenario kill-all \(name)")
                #expect(chaos.status == 4, "\(chaos.errors)")
            }
            #expect(try await run("chaos run --scenario kill-all").status == 2)

            let healthy = try await run("describe").output
            #expect(healthy.contains("MESSAGE\n  Ready "), "\(healthy)")
            #expect(healthy.contains("replicas: 1") && !healthy.contains("snapshotCount"))
            try cluster.saveSpec(cluster.specText + "\n  nonsense: 1\n")
            try await eventually("the problem follows the name") {
                let lines = try await run("describe").output.split(separator: "\n")
                return lines.dropFirst(2).first?.hasPrefix("Attention:    SpecRejected") == true
            }
            await cluster.stop()
        }

        @Test
        func `the error for an unknown backup store type lists the known types`() async throws {
            let folder = try TemporaryDirectory("etcd-operator-spec")
            defer { folder.remove() }
            let file = "\(folder.path)/spec.yaml"
            let fields = "backup: { store: { directory: { path: /backups } } }"
            try Data(try LoadedCluster.spec(.ours, 1, "{}", fields).utf8)
                .write(to: URL(fileURLWithPath: file))
            let outcome = try await Program.run(program, ["validate", file])
            #expect(outcome.errors.contains("expected one of file, "), "\(outcome.errors)")
        }
    }
}
