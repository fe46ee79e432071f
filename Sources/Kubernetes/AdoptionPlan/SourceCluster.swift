package import ClusterAPI
package import ClusterModel
package import KubernetesAPI
import KubernetesModel

package struct AdoptionOptions: Sendable {
    /// The cluster's name; nil for the StatefulSet's.
    package var name: String?
    package var replicas: Int?
    /// Nil for the embedded engine.
    package var etcdImage: String?
    package var etcdVersion: String?
    package var caSecret: String?
    package var clientSecret: String?
    package var rootPassword: (secret: String, key: String)?
    package var action = ClusterSpec.Adoption.Action.proceed

    package init() {}
}

/// A StatefulSet that runs etcd, as far as Kubernetes' objects describe it.
package struct SourceCluster: Sendable {
    package struct Report: Sendable {
        package var list: MemberList
        package var versions: [EtcdVersion]
        package var dbSize: Int64
        /// Whether the members refuse requests that have only the certificate from `identity`.
        package var requiresLogin: Bool

        package init(list: MemberList, versions: [EtcdVersion], dbSize: Int64, requiresLogin: Bool)
        {
            self.list = list
            self.versions = versions
            self.dbSize = dbSize
            self.requiresLogin = requiresLogin
        }
    }

    let statefulSet: Object
    let options: AdoptionOptions
    let namespace: Namespace
    let etcd: EtcdContainer
    let certificates: SourceCertificates?
    let passwordEntry: Entry?

    package static func read(
        _ statefulSet: Object,
        _ options: AdoptionOptions,
        api: any APIServer
    ) async throws -> SourceCluster {
        guard statefulSet.replicas > 0,
            statefulSet["status", "readyReplicas"].intValue == Int64(statefulSet.replicas)
        else {
            throw refusal(
                "not all Pods of StatefulSet \(statefulSet.name) are ready",
                remedy: "repair it first, or \(snapshotRemedy)"
            )
        }
        let namespace = Namespace(name: statefulSet.namespace, api: api)
        let etcd = try await EtcdContainer.read(statefulSet, in: namespace)
        var password = options.rootPassword.map { Entry(name: $0.secret, key: $0.key) }
        if password == nil, let path = etcd.variables["ETCD_ROOT_PASSWORD_FILE"] {
            password = try await etcd.secret(at: path, "root's password")
        }
        return SourceCluster(
            statefulSet: statefulSet,
            options: options,
            namespace: namespace,
            etcd: etcd,
            certificates: try await .read(etcd, of: statefulSet.name, in: namespace, options),
            passwordEntry: password ?? etcd.secretVariables["ETCD_ROOT_PASSWORD"]
        )
    }

    package var podNames: [String] {
        (0..<statefulSet.replicas).map { "\(statefulSet.name)-\($0)" }
    }

    /// The addresses on which the members serve clients from other Pods.
    var listeners: [MemberURL] {
        let urls = (etcd.flags["listen-client-urls"] ?? "").split(separator: ",")
        let loopback = ["localhost", "::1", "[::1]"]
        return urls.compactMap { MemberURL(String($0)) }
            .filter { !$0.host.hasPrefix("127.") && !loopback.contains($0.host) }
    }

    /// The URL of `host` with the scheme and port on which a Pod serves clients.
    package func clientURL(host: String) -> String {
        let url = listeners.first { $0.scheme == "https" } ?? listeners.first
        let scheme = url?.scheme ?? (etcd.flags["cert-file"] == nil ? "http" : "https")
        return "\(scheme)://\(host):\(url?.port ?? 2379)"
    }

    /// A client certificate that the members should accept; nil without TLS.
    package func identity(at now: Timestamp) async throws -> (certificate: String, key: String)? {
        try await certificates?.identity(at: now.seconds)
    }

    /// Root's password, for members that require a login.
    package func rootPassword() async throws -> String {
        guard let passwordEntry else {
            throw refusal(
                "the members require a login",
                remedy: "pass --root-password-secret, or --client-secret with a certificate of root"
            )
        }
        return try await namespace.text(of: passwordEntry)
    }
}
