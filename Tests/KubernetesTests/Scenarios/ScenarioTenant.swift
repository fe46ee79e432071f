import EtcdClient
import EtcdProto
import Foundation
import NIOPosix
import TLS

/// An EtcdUser, whose clients have only the files of its Secret.
struct ScenarioTenant {
    let name: String
    let cluster: ScenarioCluster
    let root: String

    var object: String { "etcduser/\(name)" }
    private var directory: String { "\(root)/\(name)" }

    private var endpoints: String {
        get throws { try String(contentsOfFile: "\(directory)/endpoints", encoding: .utf8) }
    }

    func declare(prefixes: [String]) async throws {
        let permissions = prefixes.map { "{prefix: \($0), access: ReadWrite}" }
        try await cluster.namespace.apply(
            """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdUser
            metadata: {name: \(name)}
            spec: {cluster: quickstart, permissions: [\(permissions.joined(separator: ", "))]}
            """
        )
        try await fetchCredentials()
    }

    /// Waits until the user is Ready, and copies the files of its Secret.
    func fetchCredentials() async throws {
        try await cluster.namespace.kubectl(
            "wait",
            "--for=condition=Ready",
            "--timeout=60s",
            object
        )
        try await cluster.plugin("credentials quickstart --user \(name) --output-dir \(directory)")
    }

    func patch(_ spec: String) async throws {
        try await cluster.namespace.kubectl(
            "patch",
            object,
            "--type=merge",
            "-p={\"spec\":\(spec)}"
        )
    }

    func runAPIServer(_ body: (ScenarioAPIServer) async throws -> Void) async throws {
        try await ScenarioAPIServer.run(
            endpoints: endpoints,
            prefix: "/\(name)",
            in: directory,
            body
        )
    }

    func mayRead(_ key: String) async throws -> Bool {
        var tls = TLSSettings()
        tls.trustedCAs = .file("\(directory)/ca.crt")
        tls.certificate = .file("\(directory)/tls.crt")
        tls.key = .file("\(directory)/tls.key")
        let client = EtcdClient(
            endpoint: try endpoints,
            group: MultiThreadedEventLoopGroup.singleton,
            tls: { [tls] in tls }
        )
        defer { Task { await client.close() } }
        var request = RangeRequest()
        request.key = Data(key.utf8)
        do {
            _ = try await client.range(request)
            return true
        } catch {
            let refusals = ["permission denied", "certificate revoked"]
            guard refusals.contains(where: { "\(error)".contains($0) }) else { throw error }
            return false
        }
    }
}
