import Foundation
import TestKit
import Testing

extension EndToEndTests {
    /// The commands that show state, history and plans, and their watch modes.
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(5)))
    struct ExplainingVerbsTests {
        /// Starts a command that runs until Ctrl-C.
        private func watch(_ cluster: RunningCluster, _ arguments: String...) throws -> Program {
            try Program(
                "\(builtPrograms())/etcd-operator",
                arguments + ["--state-dir", cluster.stateDirectory]
            )
        }

        /// The metrics endpoint serves what the `metrics` command prints.
        private func checkMetrics(_ cluster: RunningCluster, _ port: Int) async throws {
            let printed = try await cluster.operatorCommand("metrics")
            let owner = "namespace=\"default\",cluster=\"quickstart\""
            let line = "etcd_operator_ready_members{\(owner)} 3\n"
            #expect(printed.output.contains(line), "\(printed.errors)")
            let question = """
                import urllib.request
                answer = urllib.request.urlopen("http://127.0.0.1:\(port)/metrics")
                print(answer.read().decode())
                """
            let python = try #require(installed("python3"))
            let served = try await Program.run(python, ["-c", question])
            #expect(served.output.contains(line), "\(served.errors)")
        }

        private func json(_ text: String) throws -> [String: Any] {
            try #require(
                try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any]
            )
        }

        @Test func `watch commands print changes as they happen, and exit with 0 on Ctrl-C`()
            async throws
        {
            let port = freePorts(1)[0]
            let cluster = try await RunningCluster.start(
                arguments: ["--metrics-address", "127.0.0.1:\(port)"]
            )
            try await checkMetrics(cluster, port)
            let rows = try watch(cluster, "get", "ec", "-w")
            let plans = try watch(cluster, "plan", "quickstart", "-w")
            let documents = try watch(cluster, "get", "ec", "--watch-only", "-o", "json")
            let warnings = try watch(cluster, "events", "-w", "--types=warning")
            let events = try watch(cluster, "events", "quickstart", "--watch")
            let journal = try watch(cluster, "journal", "quickstart", "-w", "-o", "yaml")
            let log = try watch(cluster, "logs", "quickstart-1", "-f", "--tail", "1")
            let logs = try watch(cluster, "logs", "quickstart", "-f", "--tail", "0")
            let all = [rows, plans, documents, warnings, events, journal, log, logs]
            // Wait for their initial output.
            try await eventually("they have begun") {
                rows.output.contains("3/3") && plans.output.contains("3 members healthy")
                    && events.output.contains("Bootstrapped")
                    && journal.output.contains("publish the endpoints")
                    && log.output.contains("\n")
            }

            let killed = try #require(cluster.members().first { $0.name == "quickstart-1" })
            kill(killed.pid, SIGKILL)
            try await eventually("the end of a member is told") {
                let newRun = log.output.components(separatedBy: "\"listening\"").dropFirst().last
                return newRun?.contains("ready to serve") == true
                    && warnings.output.contains("Killed")
                    && events.output.contains("MemberRestarted")
                    && journal.output.contains("reason: quickstart-1 was killed by signal 9")
            }
            // A watch can miss a transient state, so use one that lasts.
            let down = try await cluster.operatorCommand("down", "quickstart")
            #expect(down.status == 0, "\(down.errors)")
            try await eventually("it is told that the cluster is down") {
                rows.output.contains("0/3") && plans.output.contains("Stopped, 0/3 members")
                    && documents.output.contains("\"phase\": \"Stopped\"")
            }
            _ = try await cluster.operatorCommand("up", "quickstart")
            try await eventually("it is told that it is back") {
                let later = rows.output.components(separatedBy: "0/3").last
                return later?.contains("3/3") == true
                    && documents.output.contains("\"phase\": \"Running\"")
                    && logs.output.contains("[quickstart-1] {")
                    && logs.output.contains("[quickstart-0] {")
            }
            #expect(!warnings.output.contains("Normal"))
            #expect(rows.output.components(separatedBy: "READY").count == 2, "one heading")
            for program in all {
                program.signal(SIGINT)
                let status = try await program.waitForExit()
                #expect(status == 0, "\(program.errors)")
            }
            try checkDocuments(documents.output)
            await cluster.stop()
        }

        @Test
        func `plan previews an edit, and rollout restart restarts every member`() async throws {
            let spec = """
                apiVersion: etcd-operator.dev/v1alpha1
                kind: EtcdCluster
                metadata: { name: quickstart }
                spec:
                  network: { basePort: \(RunningCluster.nextPort()) }
                  healing: { unhealthyAfter: 2s }
                """
            let cluster = try await RunningCluster.start(spec: spec)
            let edited = "\(cluster.folder.path)/edited.yaml"
            let text = "\(spec)\n  storage: { quota: 16Mi }\n  settings: { snapshotCount: 77 }\n"
            try Data(text.utf8).write(to: URL(fileURLWithPath: edited))
            let foreseen = try await cluster.operatorCommand("plan", "-f", edited, "-o", "json")
            #expect(foreseen.status == 0, "\(foreseen.errors)")
            let items = try #require(try json(foreseen.output)["items"] as? [[String: Any]])
            let steps = try #require(items.first?["steps"] as? [[String: Any]])
            #expect(steps.count { ($0["step"] as? String)?.hasPrefix("start") == true } == 3)
            let words = try await cluster.operatorCommand("plan", "-f", edited, "quickstart")
            #expect(words.output.contains("spec.settings.snapshotCount"))
            #expect(words.output.contains("restarts members"))
            let same = try await cluster.operatorCommand("diff", "quickstart", "--exit-code")
            #expect(same.status == 0 && same.output.isEmpty, "\(same.output)")

            let before = cluster.members()
            let restart = try await cluster.operatorCommand("rollout", "restart", "quickstart")
            #expect(restart.status == 0, "\(restart.errors)")
            let status = try await cluster.operatorCommand("rollout", "status", "quickstart")
            #expect(status.status == 0, "\(status.output)\(status.errors)")
            #expect(status.output.hasSuffix("is rolled out: generation 2\n"))
            let after = cluster.members()
            #expect(after.map(\.name) == before.map(\.name))
            #expect(Set(after.map(\.pid)).isDisjoint(with: before.map(\.pid)))

            // `rollout status` must itself wait until the operator has read the edit.
            try cluster.saveSpec("\(spec)\n  settings: { extraArgs: { nonsense: '1' } }\n")
            let halted = try await cluster.operatorCommand("rollout", "status", "quickstart")
            #expect(halted.status == 1)
            #expect(halted.errors.contains("flag provided but not defined"), "\(halted.errors)")
            let shown = try await cluster.operatorCommand("diff", "quickstart", "--exit-code")
            #expect(shown.status == 1 && shown.output.contains("--nonsense"), "\(shown.output)")
            await cluster.stop()
        }

        /// Each change is a separate JSON document.
        private func checkDocuments(_ text: String) throws {
            let parts = text.components(separatedBy: "\n}\n").dropLast().map { $0 + "\n}" }
            #expect(parts.count >= 2)
            for part in parts { #expect(try json(part)["kind"] as? String == "EtcdCluster") }
        }

        @Test func `read-only commands work without an operator, and warn that none is running`()
            async throws
        {
            let cluster = try await RunningCluster.start()
            try await checkPlan(cluster)
            try await checkLogs(cluster)
            try await checkJournal(cluster)
            try await checkDescription(cluster)
            cluster.controller.signal(SIGINT)
            try await cluster.controller.waitForExit()
            for verb in [["get", "ec"], ["plan"], ["plan", "-o", "wide"]] {
                let outcome = try await Program.run(
                    "\(builtPrograms())/etcd-operator",
                    verb + ["--state-dir", cluster.stateDirectory]
                )
                #expect(outcome.status == 0)
                #expect(outcome.errors.contains("No operator is running"), "\(verb)")
            }
            try await checkWithoutOperator(cluster)
            for verb in ["journal", "logs", "describe", "plan"] {
                let words = verb == "describe" ? [verb, "ec", "nosuch"] : [verb, "nosuch"]
                let outcome = try await Program.run(
                    "\(builtPrograms())/etcd-operator",
                    words + ["--state-dir", cluster.stateDirectory]
                )
                #expect(outcome.status == 3, "\(verb): \(outcome.errors)")
            }
            await cluster.stop()
        }

        /// The commands read the state directory and query the members, which still serve.
        private func checkWithoutOperator(_ cluster: RunningCluster) async throws {
            for (verb, words) in [
                (["get", "ec", "-o", "name"], "etcdcluster/quickstart\n"),
                (["get", "ec", "-o", "wide"], "ENDPOINTS"),
                (["describe", "ec", "quickstart"], "not running"),
                (["events", "quickstart"], "Bootstrapped"),
                (["journal", "quickstart"], "publish the endpoints"),
                // The only cluster needs no name.
                (["get"], "quickstart"),
                (["describe"], "not running"),
                (["journal"], "publish the endpoints"),
                (["logs", "quickstart-0"], "ready to serve"),
            ] {
                let outcome = try await Program.run(
                    "\(builtPrograms())/etcd-operator",
                    verb + ["--state-dir", cluster.stateDirectory]
                )
                #expect(outcome.status == 0 && outcome.output.contains(words), "\(verb)")
            }
            // Watches keep waiting although nothing changes.
            for (program, words) in [
                (try watch(cluster, "get", "ec", "-w"), "quickstart"),
                (try watch(cluster, "events", "-w"), "Bootstrapped"),
                (try watch(cluster, "journal", "quickstart", "-w"), "publish the endpoints"),
                (try watch(cluster, "logs", "quickstart-0", "-f"), "ready to serve"),
            ] {
                try await eventually("it shows \(words)") { program.output.contains(words) }
                program.signal(SIGINT)
                let status = try await program.waitForExit()
                #expect(status == 0, "\(program.errors)")
            }
            let put = try await Program.run(
                "\(builtPrograms())/etcd-operator",
                ["exec", "--state-dir", cluster.stateDirectory, "--", "etcdctl", "put", "a", "b"]
            )
            #expect(put.output == "OK\n", "\(put.errors)")
        }

        private func checkPlan(_ cluster: RunningCluster) async throws {
            try await eventually("nothing is left to do") {
                let words = try await cluster.operatorCommand("plan", "ec/quickstart")
                return words.output.contains("Next:         none\n")
                    && !words.output.contains("Abnormal conditions")
            }
            let tree = try json(
                try await cluster.operatorCommand("plan", "quickstart", "-o", "json").output
            )
            #expect(tree["operatorRunning"] as? Bool == true)
            #expect((tree["plan"] as? [String: Any])?["reason"] as? String == "3 members healthy")
            let both = try await cluster.operatorCommand("plan", "quickstart", "-A")
            #expect(both.status == 2)
        }

        private func checkLogs(_ cluster: RunningCluster) async throws {
            let whole = try await cluster.operatorCommand("logs", "quickstart-0")
            let file =
                "\(cluster.stateDirectory)/clusters/default/quickstart/members/quickstart-0/log"
            let text = String(decoding: try readFile("\(file)/member.log"), as: UTF8.self)
            #expect(whole.output.hasPrefix("{") && text.hasPrefix(whole.output))
            let tail = try await cluster.operatorCommand("logs", "quickstart", "--tail", "2")
            let lines = tail.output.split(separator: "\n")
            #expect(lines.count == 6)
            for member in cluster.members() {
                #expect(lines.count { $0.hasPrefix("[\(member.name)] {") } == 2)
            }
            let times = lines.compactMap { $0.split(separator: "\"").dropFirst(6).first }
            #expect(times == times.sorted())
            let none = try await cluster.operatorCommand("logs", "quickstart-0", "--since", "0s")
            #expect(none.status == 0 && none.output.isEmpty)
            let previous = try await cluster.operatorCommand("logs", "quickstart-0", "-p")
            #expect(previous.status == 3)
            let stranger = try await cluster.operatorCommand("logs", "quickstart/quickstart-8")
            #expect(stranger.status == 3)
            let wrong = try await cluster.operatorCommand("logs", "quickstart", "--since", "soon")
            #expect(wrong.status == 2)
        }

        private func checkJournal(_ cluster: RunningCluster) async throws {
            let table = try await cluster.operatorCommand("journal", "quickstart")
            let rows = table.output.split(separator: "\n")
            let headings = rows[0].split(separator: " ").map(String.init)
            #expect(headings == ["TIME", "STEP", "RESULT", "REASON"])
            #expect(rows.contains { $0.contains("start quickstart-2 as an initial member") })
            let wide = try await cluster.operatorCommand("journal", "quickstart", "-o", "wide")
            #expect(wide.output.contains("BEFORE"))
            let tree = try json(
                try await cluster.operatorCommand("journal", "quickstart", "-o", "json").output
            )
            let items = try #require(tree["items"] as? [[String: Any]])
            #expect(items.count == rows.count - 1)
            #expect(items.allSatisfy { $0["result"] as? String == "done" })
            #expect(items.allSatisfy { $0["kind"] is String })
            let starts = items.filter { $0["kind"] as? String == "StartMember" }
            let started = Set(starts.map { $0["target"] as? String ?? "" })
            #expect(started == ["quickstart-0", "quickstart-1", "quickstart-2"])
            let completion = try #require(
                items.first { $0["kind"] as? String == "CompleteBootstrap" }
            )
            #expect(!completion.keys.contains("target"))
            let none = try await cluster.operatorCommand("journal", "quickstart", "--since", "0s")
            #expect(none.output.isEmpty && none.errors.contains("No journal entries"))
        }

        private func checkDescription(_ cluster: RunningCluster) async throws {
            let outcome = try await Program.run(
                "\(builtPrograms())/etcd-operator",
                ["describe", "ec", "quickstart", "--state-dir", cluster.stateDirectory],
                environment: ["COLUMNS": "100"]
            )
            for line in outcome.output.split(separator: "\n") { #expect(line.count <= 100) }
            for title in ["Conditions", "Members", "Spec", "Events"] {
                #expect(outcome.output.contains("\n\(title):\n"))
            }
            #expect(outcome.output.contains("Bootstrapping"))
            for detail in ["MemberStarted", "QuorumHealthy", "Incarnation", "port slot"] {
                #expect(!outcome.output.contains(detail), "\(detail)")
            }
            for member in cluster.members() {
                #expect(outcome.output.contains("process \(member.pid), 0 restarts"))
            }
        }

        @Test func `exec runs a command with the endpoints, passing on signals and its exit code`()
            async throws
        {
            let cluster = try await RunningCluster.start()
            func exec(_ program: String...) async throws -> Program.Outcome {
                try await Program.run(
                    "\(builtPrograms())/etcd-operator",
                    ["exec", "quickstart", "--state-dir", cluster.stateDirectory, "--"] + program
                )
            }
            let endpoints = try cluster.endpoints()
            #expect(try await exec("etcdctl", "put", "a", "b").output == "OK\n")
            let one = try await exec("etcdctl", "--endpoints=\(endpoints[2])", "get", "a")
            #expect(one.output == "a\nb\n", "\(one.errors)")
            let script = "echo $ETCDCTL_API $ETCDCTL_ENDPOINTS; exit 7"
            let shell = try await exec("sh", "-c", script)
            #expect(shell.status == 7)
            #expect(shell.output == "\(endpoints.joined(separator: ","))\n")
            #expect(try await exec("no-such-program").status == 3)
            #expect(try await cluster.operatorCommand("exec", "quickstart").status == 2)

            let sleeper = try Program(
                "\(builtPrograms())/etcd-operator",
                ["exec", "quickstart", "--state-dir", cluster.stateDirectory, "--"]
                    + ["sh", "-c", "echo begun; exec sleep 600"]
            )
            defer { sleeper.signal(SIGKILL) }
            try await eventually("it has begun") { sleeper.output == "begun\n" }
            try await eventually("the program has replaced etcd-operator in its process") {
                try readFile("/proc/\(sleeper.pid)/comm") == Array("sleep\n".utf8)
            }
            sleeper.signal(SIGINT)
            #expect(try await sleeper.waitForExit() == 128 + SIGINT)
            await cluster.stop()
        }

        @Test
        func `the exec command fails without running anything if the cluster has no endpoints`()
            async throws
        {
            let spec = """
                apiVersion: etcd-operator.dev/v1alpha1
                kind: EtcdCluster
                metadata: { name: NAME }
                spec: { replicas: 1ENGINE }
                """
            let engine = ", engine: { type: etcd, etcd: { binary: /no/such/etcd } }"
            let network = ", network: { basePort: \(RunningCluster.nextPort()) }"
            let good = spec.replacingOccurrences(of: "NAME", with: "one")
                .replacingOccurrences(of: "ENGINE", with: network)
            let bad = spec.replacingOccurrences(of: "NAME", with: "never")
                .replacingOccurrences(of: "ENGINE", with: engine)
            let cluster = try await RunningCluster.start(spec: "\(good)\n---\n\(bad)\n")
            try await eventually("it is told") {
                let plan = try await cluster.operatorCommand("plan", "never")
                return plan.output.contains("/no/such/etcd")
            }
            let refused = try await Program.run(
                "\(builtPrograms())/etcd-operator",
                ["exec", "never", "--state-dir", cluster.stateDirectory, "--", "echo", "ran"]
            )
            #expect(refused.status == 1 && refused.output.isEmpty)
            #expect(refused.errors.contains("no endpoints"), "\(refused.errors)")
            let logs = try await cluster.operatorCommand("logs", "never")
            #expect(
                logs.status == 3 && logs.errors.contains("none of its members has been started")
            )
            await cluster.stop()
        }

        @Test func `rollout status fails while the spec file is invalid`() async throws {
            let cluster = try await RunningCluster.start()
            let done = try await cluster.operatorCommand("rollout", "status", "quickstart")
            #expect(done.status == 0, "\(done.output)\(done.errors)")
            // Stop the operator, which would otherwise report the error itself.
            cluster.controller.signal(SIGINT)
            try await cluster.controller.waitForExit()
            try cluster.saveSpec("kind: [broken")
            let outcome = try await cluster.operatorCommand(
                "rollout",
                "status",
                "quickstart",
                "--timeout",
                "0s"
            )
            #expect(outcome.status == 1)
            #expect(outcome.errors.contains("cluster.yaml:"), "\(outcome.errors)")
            await cluster.stop()
        }
    }
}
