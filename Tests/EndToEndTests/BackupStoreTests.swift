import Foundation
import TestKit
import Testing

extension EndToEndTests {
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(10)))
    struct BackupStoreTests {
        @Test func `backup, test restore and point-in-time restore work on each cloud store`()
            async throws
        {
            try await sideBySide(["s3", "azure", "gcs"]) { kind in
                guard let service = CloudStoreServer.Service(rawValue: kind) else {
                    return try await S3Server.with { server in
                        let fields = "bucket: \(S3Server.bucket), region: \(S3Server.region)"
                        try await Self.check(kind, fields, server.endpoint, server.credentials)
                    }
                }
                try await CloudStoreServer.with(service) { server in
                    let (account, bucket) = (CloudStoreServer.account, CloudStoreServer.bucket)
                    let fields =
                        service == .azure
                        ? "account: \(account), container: \(bucket)" : "bucket: \(bucket)"
                    try await Self.check(kind, fields, server.endpoint, server.credentials)
                }
            }
        }

        /// The mock stands in for the proxy. It refuses a tunnel, but only after the handshake.
        @Test func `an HTTPS proxy is verified against the system's bundle, whatever caFile says`()
            async throws
        {
            try await CloudStoreServer.with(.azure, usesTLS: true) { server in
                let directory = try TemporaryDirectory("proxy")
                defer { directory.remove() }
                func write(_ name: String, _ text: String) throws -> String {
                    let (path, mode) = (
                        "\(directory.path)/\(name)", FileAttributeKey.posixPermissions
                    )
                    let data = Data(text.utf8)
                    try #require(
                        FileManager.default.createFile(
                            atPath: path,
                            contents: data,
                            attributes: [mode: 0o600]
                        )
                    )
                    return path
                }
                let authority = try write("ca.crt", server.certificate)
                let spec = """
                    apiVersion: etcd-operator.dev/v1alpha1
                    kind: EtcdCluster
                    metadata: {name: orders}
                    spec:
                      backup:
                        store:
                          azure:
                            account: \(CloudStoreServer.account)
                            container: \(CloudStoreServer.bucket)
                            endpoint: "\(server.endpoint)"
                            credentialsFile: \(try write("credentials", server.credentials))
                            caFile: \(authority)
                    """
                let file = try write("orders.yaml", spec)
                func errors(bundle: String) async throws -> String {
                    try await Program.run(
                        "\(builtPrograms())/etcd-operator",
                        ["backup", "list", "orders", "--filename", file],
                        environment: [
                            "https_proxy": server.url, "no_proxy": "", "NO_PROXY": "",
                            "SSL_CERT_FILE": bundle,
                        ],
                        within: .seconds(120)
                    ).errors
                }
                let refusal = try await errors(bundle: "")
                #expect(refusal.contains("the HTTPS proxy is not trusted"))
                #expect(!refusal.contains("caFile"))
                #expect(try await errors(bundle: authority).contains("CONNECT"))
            }
        }

        /// With a `credentialsFile`, no store looks for credentials anywhere else.
        private static func check(
            _ kind: String,
            _ fields: String,
            _ endpoint: String,
            _ credentials: String
        ) async throws {
            let directory = try TemporaryDirectory("credentials")
            defer { directory.remove() }
            let file = "\(directory.path)/credentials"
            let isWritten = FileManager.default.createFile(
                atPath: file,
                contents: Data(credentials.utf8),
                attributes: [.posixPermissions: 0o600]
            )
            try #require(isWritten)
            let store =
                "\(kind): { \(fields), endpoint: \"\(endpoint)\", credentialsFile: \(file) }"
            let backup = """
                backup:
                    store: { \(store) }
                    schedule: ''
                    continuous: { enabled: true, flushInterval: 1s }
                """
            let network = "{ basePort: \(RunningCluster.nextPort()) }"
            let cluster = try await RunningCluster.start(
                spec: try LoadedCluster.spec(.ours, 1, network, backup)
            )
            _ = try await cluster.etcdctl("put", "key", "first")
            try await eventually("the delta log has started", within: .seconds(60)) {
                try cluster.savedRevision() > 0
            }

            // The full backup has neither value, so the restore needs the delta log.
            try await cluster.save("before")
            // Times on the command line have whole seconds.
            let time = Date(timeIntervalSince1970: Date().timeIntervalSince1970.rounded(.up))
            try await eventually("the time has passed") { Date() > time }
            try await cluster.save("after")

            let drill = try await cluster.run(
                "backup",
                "verify",
                "quickstart",
                "latest",
                "--restore"
            )
            #expect(drill.contains(" restored in "))

            try await cluster.accepting {
                try await cluster.run("restore", "quickstart", "--time", time.ISO8601Format())
            }
            try await eventually("the restore is done", within: .seconds(60)) {
                let restore = try cluster.status()["restore"] as? [String: Any]
                return restore?["phase"] as? String == "Done"
            }
            #expect(try await cluster.etcdctl("get", "key", "--print-value-only") == "before\n")
            await cluster.stop()
        }
    }
}

extension RunningCluster {
    fileprivate func run(_ arguments: String...) async throws -> String {
        let outcome = try await Program.run(
            "\(builtPrograms())/etcd-operator",
            arguments + ["--state-dir", stateDirectory],
            // A drill has the lowest priority.
            within: .seconds(300)
        )
        guard outcome.status == 0 else { throw Failed("\(arguments): \(outcome.errors)") }
        return outcome.output
    }

    /// The last revision of the delta log; 0 before it has started.
    fileprivate func savedRevision() throws -> Int64 {
        let directory = "\(stateDirectory)/clusters/default/\(Self.name)"
        let log = try readStatus("\(directory)/backup/log/state.json")
        return log["time"] == nil ? 0 : log["revision"] as? Int64 ?? 0
    }

    /// Writes a value, and waits until the delta log has it.
    fileprivate func save(_ value: String) async throws {
        let output = try await etcdctl("put", "key", value, "-w", "json")
        let response = try JSONSerialization.jsonObject(with: Data(output.utf8)) as? [String: Any]
        let header = response?["header"] as? [String: Any]
        let revision = try #require(header?["revision"] as? Int64)
        try await eventually("revision \(revision) is saved", within: .seconds(60)) {
            try savedRevision() >= revision
        }
    }
}
