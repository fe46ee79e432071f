import Foundation
import TestKit
import Testing

extension EndToEndTests {
    /// Clusters with managed authentication.
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(10)))
    struct AuthUnderLoadTests {
        private static let engines: [Kind] = [.ours, .current]
        private static let base = """
            tls: { mode: Auto }
              backup: { \(RunningCluster.onDemand), store: { file: { path: ../backups } } }
            """

        @Test(.nightly)
        func `the secure.yaml sample cluster requires authentication as soon as it has endpoints`()
            async throws
        {
            try await sideBySide(Self.engines) { kind in
                let sample = try readFile("\(repositoryRoot())/Manifests/samples/secure.yaml")
                var spec = String(decoding: sample, as: UTF8.self)
                    .replacingOccurrences(of: "name: secure", with: "name: quickstart")
                    .replacingOccurrences(of: "24140", with: "\(RunningCluster.nextPort())")
                if kind != .ours {
                    spec += "  engine: { type: etcd, etcd: { binary: \(try kind.program()) } }\n"
                }
                let cluster = try await RunningCluster.start(spec: spec)
                let path = "\(cluster.folder.path)/client"
                _ = try await cluster.operatorCommand(
                    "credentials",
                    "quickstart",
                    "--user=root",
                    "--output-dir",
                    path
                )
                let root = String(decoding: try readFile(path + "/root-password"), as: UTF8.self)
                let plain = try await cluster.operatorCommand(
                    "credentials",
                    "quickstart",
                    "--output-dir",
                    path
                )
                let leftover = try? readFile(path + "/root-password")
                #expect(leftover == nil)
                #expect(plain.errors.contains("warning: removed"), "\(plain.errors)")
                let get = [
                    "--cacert=\(path)/ca.crt", "--cert=\(path)/tls.crt", "--key=\(path)/tls.key",
                    "get", "hello",
                ]
                let anonymous = try await cluster.etcdctl(get)
                let admin = try await cluster.etcdctl(get + ["--user=root:\(root)"])
                let described = try await cluster.operatorCommand("describe", "ec/quickstart")
                let printed = cluster.controller.output + cluster.controller.errors
                await cluster.stop()
                #expect(anonymous.errors.contains("permission denied"))
                #expect(admin.status == 0, "\(admin.errors)")
                #expect(described.output.contains("Auth:"))
                #expect(!described.output.contains(root) && !printed.contains(root))
            }
        }

        @Test(.nightly)
        func `authentication stays on after restoring a backup from before it was enabled`()
            async throws
        {
            try await LoadedCluster.each(Self.engines, Self.base) { loaded in
                let flags = try await loaded.saveCredentials(as: "client")
                let backup = try await loaded.backUp()
                let last = try loaded.revisionOfBackup()
                try await loaded.edit("\(Self.base)\n  \(try loaded.managedAuth())")
                try await loaded.settle(withAuth: true)
                _ = try await loaded.backUp()
                let drill = try await loaded.verify("latest", "--restore")
                #expect(drill.output.contains(" restored in "), "\(drill.errors)")

                try await loaded.restore("--to", backup, "--id", "back")
                #expect(try await !loaded.admits(flags))
                #expect(try await loaded.exec("put", "answer", "yes").status == 0)
                // The restore has enabled it, so the operator did not have to do so again.
                let events = try await loaded.cluster.operatorCommand("events", "quickstart")
                #expect(events.output.components(separatedBy: " AuthenticationEnabled ").count == 2)
                loaded.ledger.forget(last + 1..<1_000_000_000)
            }
        }

        @Test(.nightly)
        func `the operator rotates the root password, and reverts a manual auth disable`()
            async throws
        {
            try await LoadedCluster.each(Self.engines, Self.base) { loaded in
                let flags = try await loaded.saveCredentials(as: "client")
                try await loaded.edit(
                    "\(Self.base)\n  \(try loaded.managedAuth(password: "first"))"
                )
                try await loaded.settle(withAuth: true)
                try await loaded.expectAdmission(flags + ["--user=root:first"])

                _ = try loaded.managedAuth()
                try await loaded.waitForEvent("UsersUpdated")
                #expect(try await !loaded.admits(flags + ["--user=root:first"]))
                try await loaded.progress()

                #expect(try await loaded.exec("auth", "disable").status == 0)
                try await eventually("it is enabled again", within: .seconds(60)) {
                    try await !loaded.admits(flags)
                }

                try await loaded.withoutOperator {
                    try FileManager.default.removeItem(atPath: "\(loaded.folder)/passwords")
                }
                try await eventually("root's password lets the operator in", within: .seconds(60)) {
                    try await loaded.exec("get", "answer").status == 0
                }
                try await loaded.settle(as: LoadedCluster.names(0, 1, 2))

                try await loaded.edit("\(Self.base)\n  auth: { enabled: false }")
                try await loaded.settle(withAuth: false)
                try await loaded.expectAdmission(flags)
            }
        }
    }
}

extension LoadedCluster {
    /// Writes root's password to a file, and returns the spec field that enables authentication
    /// with it.
    ///
    /// - Parameter password: Nil for the one that the writers use.
    func managedAuth(password: String? = nil) throws -> String {
        let path = "\(cluster.folder.path)/root-password"
        let text = password ?? String(WriteLedger.root.dropFirst("root:".count))
        try writePrivately(text + "\n", to: path)
        return "auth: { enabled: true, rootPassword: { file: \(path) } }"
    }

    /// Waits until the cluster is ready, with authentication on or off.
    func settle(withAuth isWanted: Bool) async throws {
        try await eventually("authentication is \(isWanted ? "on" : "off")", within: .seconds(60)) {
            let auth = try self.status()["auth"] as? [String: Any]
            return auth?["enabled"] as? Bool == isWanted
        }
        try await settle(with: 3)
    }
}
