import Foundation
import TestKit
import Testing

extension EndToEndTests {
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(10)))
    struct KeyHistoryTests {
        private static let store = """
            backup: { store: { file: { path: ../backups } },
                \(RunningCluster.logOnly) }
            """

        @Test
        func `a deleted key's history is read from the continuous backup, and the key is restored`()
            async throws
        {
            try await LoadedCluster.each([.ours, .v3_5], Self.store) { loaded in
                try await eventually("changes are saved", within: .seconds(60)) {
                    try loaded.savedRevision() > 0
                }
                let cluster = loaded.cluster
                let granted = try await cluster.etcdctl("lease", "grant", "30")
                let lease = try #require(granted.split(separator: " ").dropFirst().first)
                _ = try await cluster.etcdctl("put", "lock", "held", "--lease=\(lease)")
                _ = try await loaded.put("shop/a/1", "old")
                _ = try await loaded.put("shop/a/1", "\u{1B}[2J\nnew")
                for key in ["shop/b/1", "shop/c/1"] { _ = try await loaded.put(key, "1") }
                _ = try await cluster.etcdctl("del", "shop/", "--prefix")
                _ = try await cluster.etcdctl("lease", "revoke", "\(lease)")
                let last = try await loaded.put("shop/d/1", "since")
                try await eventually("all are saved", within: .seconds(60)) {
                    try loaded.savedRevision() > last
                }

                let table = try await loaded.look("log", "shop/a/1", "--since", "1h")
                let rows = table.split(separator: "\n").map { $0.split(separator: " ") }
                try #require(rows.map { $0[3] } == ["CHANGE", "create", "update", "delete"])
                #expect(rows[2].last == #"\u001b[2J\nnew"#)
                #expect(try await loaded.look("log", "shop/a") == "")
                let before = try #require(Int64(rows[3][2])) - 1
                let old = try await cluster.operatorCommand(
                    "backup",
                    "cat",
                    "quickstart",
                    "\(rows[1][2])",
                    "shop/a/1"
                )
                #expect(old.output == "old\n")
                #expect(old.errors.contains("resolved to revision \(rows[1][2]), observed at 2"))
                try await Self.inspect(before, of: loaded)

                let restore = ["restore", "quickstart", "--revision=\(before)"]
                func undo(_ prefixes: String...) async throws -> Program.Outcome {
                    try await Program.run(
                        "\(builtPrograms())/etcd-operator",
                        restore + prefixes.map { "--only-prefix=shop/\($0)/" }
                            + ["--state-dir", cluster.stateDirectory]
                    )
                }
                let emptying = try await undo("a", "d")
                #expect(emptying.status == 4 && emptying.errors.contains("had prefix shop/d/"))
                #expect(emptying.errors.contains("resolved to revision \(before), "))
                #expect(try await undo("c", "a").output == "restored: 2, deleted: 0\n")
                let keys = try await cluster.etcdctl("get", "shop/", "--prefix", "--keys-only")
                #expect(keys.split(separator: "\n") == ["shop/a/1", "shop/c/1", "shop/d/1"])
            }
        }

        /// Serves a revision, and reads it with the variables that the command prints.
        private static func inspect(_ revision: Int64, of loaded: LoadedCluster) async throws {
            let server = try Program(
                "\(builtPrograms())/etcd-operator",
                [
                    "backup", "serve", "quickstart", "\(revision)", "--state-dir",
                    loaded.cluster.stateDirectory,
                ]
            )
            defer { if server.isRunning { server.signal(SIGINT) } }
            try await eventually("it serves", within: .seconds(60)) {
                server.output.contains("ETCDCTL_KEY") || !server.isRunning
            }
            try #require(server.isRunning, "\(server.errors)")
            func etcdctl(_ words: String, unsetting: String = "") async throws -> Program.Outcome {
                let program = try #require(installed("etcdctl"))
                let script = "\(server.output)unset NONE \(unsetting); '\(program)' \(words)"
                return try await Program.run("/bin/sh", ["-c", script])
            }
            #expect(try await etcdctl("get shop/b/1").output == "shop/b/1\n1\n")
            let lease = try #require(
                try await etcdctl("lease list").output.split(separator: "\n").last
            )
            let life = try await etcdctl("lease timetolive \(lease) --keys").output
            #expect(life.contains("TTL(9000000000s)") && life.contains("[lock]"), "\(life)")
            let anonymous = try await etcdctl(
                "get shop/b/1 --command-timeout=1s",
                unsetting: "ETCDCTL_CERT ETCDCTL_KEY"
            )
            #expect(anonymous.status != 0 && anonymous.output == "")

            let key = try #require(server.output.split(separator: "'").dropLast().last)
            #expect(FileManager.default.fileExists(atPath: String(key)))
            server.signal(SIGINT)
            #expect(try await server.waitForExit() == 0)
            #expect(!FileManager.default.fileExists(atPath: String(key)))
        }
    }
}
