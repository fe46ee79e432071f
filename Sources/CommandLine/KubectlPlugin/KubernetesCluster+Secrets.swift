import Adapters
import ClusterAPI
import Essentials
import EtcdClient
import KubernetesAPI
import KubernetesModel
import TLS
import Verbs

/// Reads client credentials from a cluster's Secrets, with the user's own permissions.
extension KubernetesCluster {
    /// The client's TLS files by name. With provided certificates, there is only `ca.crt`.
    func clientFiles() throws -> [String: String] {
        let files = try secret("\(object.name)-client")
        if files["ca.crt"] != nil {
            return files.filter { ClusterSpec.TLS.clientFiles.contains($0.key) }
        }
        throw noCertificates
    }

    /// Like `clientFiles`, but uses the operator's certificate if none is issued for applications.
    func identityFiles(_ spec: ClusterSpec) throws -> [String: String] {
        var files = try clientFiles()
        let source = spec.tls.provided.operator
        if files["tls.crt"] == nil, let provided = source.secretName {
            let pair = try secret(provided)
            files["tls.crt"] = pair[source.keys.certificate]
            files["tls.key"] = pair[source.keys.privateKey]
        }
        return files
    }

    func usesTLS(_ spec: ClusterSpec) -> Bool { spec.tls.isEnabled }

    func user(named name: String) throws -> UserResource? {
        let found = try kubectl.get("\(UserResource.plural).\(UserResource.group)", name)
        return found.isNull ? nil : UserResource(served: found)
    }

    func credentials(of user: UserResource) throws -> [String: String] {
        try secret(user.secretName)
    }

    func rootPassword(_ spec: ClusterSpec) throws -> String? {
        let name = "\(object.name)-root"
        // The operator makes no copy of a password that comes from this Secret.
        guard let source = spec.auth.rootPassword.secretKeyRef, source.name == name else {
            return try secret(name)["password"]
        }
        let text = try secret(name)[source.key ?? ""] ?? ""
        return etcdUser(inFile: Array("root:\(text)".utf8))?.password
    }

    /// A user with the root role; nil if the cluster needs no login, or none is known.
    func administrator(of cluster: EtcdCluster) throws -> EtcdUser? {
        let auth = cluster.spec.auth
        guard cluster.status?.auth?.enabled ?? (auth.enabled == true || auth.hasCredentials) else {
            return nil
        }
        if let source = auth.credentialsSecretRef {
            return try secret(source.name)[source.key ?? ""].flatMap {
                etcdUser(inFile: Array($0.utf8))
            }
        }
        return try rootPassword(cluster.spec).map { EtcdUser(name: "root", password: $0) }
    }

    func connect(
        to members: [MemberStatus],
        of cluster: EtcdCluster,
        _ body: (_ urls: [String], ClusterAccess) async throws -> Void
    ) async throws {
        let access = try forwardedAccess(to: cluster)
        let ports = try PortForwards(to: members, kubectl)
        defer { withExtendedLifetime(ports) {} }
        try await body(ports.forwards.map(\.namedURL), access)
    }

    /// For a client that reaches the members through `PortForwards`, with the root role.
    private func forwardedAccess(to cluster: EtcdCluster) throws -> ClusterAccess {
        let members = cluster.status?.members ?? []
        let user = try administrator(of: cluster)
        var access = ClusterAccess(user: { user })
        access.knownAddress = { _ in "127.0.0.1" }
        if members.contains(where: { $0.clientURL.hasPrefix("https://") }) {
            let files = try identityFiles(cluster.spec)
            var settings = TLSSettings()
            if let text = files["ca.crt"] { settings.trustedCAs = .text(text) }
            settings.certificate = files["tls.crt"].map { .text($0) }
            settings.key = files["tls.key"].map { .text($0) }
            access.tls = { [settings] in settings }
        }
        return access
    }

    /// The values by key; empty if the Secret does not exist.
    private func secret(_ name: String) throws -> [String: String] {
        try kubectl.get("secrets", name)["data"].stringFields.compactMapValues { encoded in
            Data(base64Encoded: encoded).map { String(decoding: $0, as: UTF8.self) }
        }
    }
}
