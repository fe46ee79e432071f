package import ClusterAPI

/// The Secrets that the operator creates for a cluster. They have no owner, and so outlive the
/// EtcdCluster, like the data that they give access to.
package enum ClusterSecret: String, CaseIterable {
    /// Mutual TLS between the operator and agents.
    case agent
    /// Every `CertificateDocument`.
    case pki
    /// The certificate for applications.
    case client
    /// `RootUsers.file`.
    case auth
    /// A copy of root's password, to which access can be granted separately.
    case root
    /// The client CA's key and root's certificate, if `spec.tls.adminSecret` asks for them.
    case admin

    package func name(in cluster: ClusterName) -> String { "\(cluster.name)-\(rawValue)" }
}
