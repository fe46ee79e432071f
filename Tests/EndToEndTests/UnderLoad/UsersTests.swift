import Foundation
import TestKit
import Testing

extension EndToEndTests {
    /// Upstream etcd with authentication enabled. The writers and the operator log in on demand.
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(10)))
    struct UsersTests {
        private static let fields = """
            auth: { credentialsFile: ../root }
              backup: { store: { file: { path: ../backups } },
                \(RunningCluster.logOnly) }
            """

        /// etcd takes the name in the operator's certificate as a user, until the operator logs in.
        @Test(.nightly)
        func `the operator logs in with a password although it has a client certificate`()
            async throws
        {
            let fields = "auth: { credentialsFile: ../root }\n  tls: { mode: Auto }"
            try await LoadedCluster.with(.current, fields) { loaded in
                try loaded.write(WriteLedger.root, 0o600, to: "\(loaded.cluster.folder.path)/root")
                let flags = try await loaded.saveCredentials(as: "client")
                try await loaded.enableUsers(flags)
                try await loaded.scale(to: 1)
                try await loaded.settle(with: 1)
            }
        }

        @Test
        func `with auth enabled, backup, member replacement and restore all work`() async throws {
            let engines = Kind.firstOrAll([.current, .v3_5, .v3_4])
            try await LoadedCluster.each(engines, Self.fields) { loaded in
                _ = try await loaded.cluster.etcdctl("put", "answer", "before")
                try await loaded.enableUsers()
                try await loaded.letOperatorIn()
                let backup = try await loaded.backUp()
                let last = try loaded.revisionOfBackup()
                try await eventually("changes are saved", within: .seconds(60)) {
                    try loaded.savedRevision() > last
                }
                _ = try await loaded.cluster.etcdctl("put", "answer", "after")
                // A drill works whatever passwords the backup has.
                let drill = try await loaded.verify("latest", "--restore")
                #expect(drill.output.contains(" restored in "), "\(drill.errors)")

                // A restarted member forgets its tokens, and membership changes need
                // authentication.
                let lost = LoadedCluster.names(1)
                try await loaded.behindTheOperatorsBack {
                    try await loaded.end(lost)
                    try FileManager.default.removeItem(atPath: loaded.data(of: lost[0]))
                }
                try await loaded.settle(as: LoadedCluster.names(0, 2, 3))

                try await loaded.restore("--to", backup, "--id", "back")
                let own = try await Program.run(
                    "\(builtPrograms())/etcd-operator",
                    ["exec", "--state-dir", loaded.cluster.stateDirectory, "--", "etcdctl"]
                        + ["get", "answer", "--print-value-only"]
                )
                #expect(own.output == "before\n", "\(own.errors)")
                let nobody = try await loaded.cluster.etcdctl(
                    ["get", "answer", "--user=root:wrong"]
                )
                #expect(nobody.errors.contains("invalid user ID or password"))
                loaded.ledger.forget(last + 1..<1_000_000_000)
            }
        }
    }
}

extension LoadedCluster {
    fileprivate func enableUsers(_ flags: [String] = []) async throws {
        for command in [
            ["user", "add", WriteLedger.root], ["user", "grant-role", "root", "root"],
            ["auth", "enable"],
        ] {
            let done = try await cluster.etcdctl(flags + command)
            #expect(done.status == 0, "\(command): \(done.errors)")
        }
        cluster.user = WriteLedger.root
    }

    /// Gives the operator its credentials, after trying each kind of invalid file.
    fileprivate func letOperatorIn() async throws {
        let path = "\(cluster.folder.path)/root"
        let flaws = [
            (nil, 0o600, "No such file"), ("root", 0o600, "the format NAME:PASSWORD"),
            (WriteLedger.root, 0o644, "chmod 600"), ("root:wrong", 0o600, "authentication failed"),
        ]
        for (text, mode, told) in flaws {
            if let text { try write(text, mode, to: path) }
            try await self.told("Refused", "spec.auth.credentialsFile", told)
        }
        try write(WriteLedger.root, 0o600, to: path)
        try await settle(with: 3)
    }

    fileprivate func write(_ text: String, _ mode: Int, to path: String) throws {
        try? FileManager.default.removeItem(atPath: path)
        let isWritten = FileManager.default.createFile(
            atPath: path,
            contents: Data("\(text)\n".utf8),
            attributes: [.posixPermissions: mode]
        )
        #expect(isWritten)
    }
}
