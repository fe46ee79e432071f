package import ClusterAPI
package import ClusterModel
package import Controller

/// The documents in which a cluster's certificates are stored.
package enum CertificateDocument: String, Hashable, Sendable, CaseIterable {
    /// The CA keys or the last good provided certificates, and the stage of a rotation. Only the
    /// operator may read it.
    case authority
    /// The certificates in use, without CA keys. They keep a cluster running if `authority` is
    /// lost.
    case issued
    /// The serial numbers of declared users' certificates, and of the revoked ones. It is separate
    /// because an operator of 0.5.0 would drop unknown fields from the others.
    case users
}

/// Durable storage for one cluster's certificates: files on a machine, Secrets on Kubernetes.
package protocol CertificateStore: Sendable {
    /// Called in every reconcile. Return nil only if the document definitely does not exist,
    /// because that creates a new CA. Throw if in doubt.
    func load(_ document: CertificateDocument) async throws(OperatorError) -> [UInt8]?

    /// Replaces the document atomically. It is durable when this returns.
    func save(_ bytes: [UInt8], as document: CertificateDocument) async throws(OperatorError)

    /// Reads one entry of `spec.tls.provided`, without validating it. Called in every reconcile.
    func read(_ source: ClusterSpec.TLS.Source) async throws(OperatorError) -> CertificateBundle
}

/// Delivers certificates to members and clients. Every method is called in every reconcile, and
/// must be cheap when nothing has changed.
package protocol CertificateDelivery: Sendable {
    /// Names and addresses that lead to the members and are not in the spec, such as a load
    /// balancer's.
    var externalNames: [String] { get }

    /// Gives the operator and applications their certificates. Called before any `deliver`.
    func publish(_ clients: ClientCertificates) async throws(OperatorError)

    /// Replaces the member's files that differ, each atomically and in the order given.
    ///
    /// - Returns: Why the member is currently unreachable, or nil once it has the files. Delivery
    ///   to the other members continues, but a CA rotation waits.
    func deliver(
        _ files: [CertificateFile],
        to member: ClusterRecord.Member
    ) async throws(OperatorError) -> String?

    /// Removes the files of all other members.
    func removeFiles(besides members: [String]) async throws(OperatorError)
}

extension CertificateDelivery {
    package var externalNames: [String] { [] }
}

/// One file of a member's certificate directory.
package struct CertificateFile: Hashable, Sendable, Codable, Redacted {
    package let name: String
    package let content: String

    package init(name: String, content: String) {
        self.name = name
        self.content = content
    }
}

/// The PEM texts of `tls.crt`, `tls.key` and `ca.crt`.
package struct CertificateBundle: Hashable, Sendable, Codable, Redacted {
    package var certificate: String
    package var key: String
    package var authorities: String

    package init(certificate: String, key: String, authorities: String) {
        self.certificate = certificate
        self.key = key
        self.authorities = authorities
    }
}

package struct ClientCertificates: Hashable, Sendable {
    /// The CAs by which clients verify members, as PEM.
    package let authorities: String
    package let `operator`: KeyPair
    /// The default certificate for applications; nil if the certificates are provided.
    package let application: KeyPair?
    /// The certificate for clients of the JSON gateway; nil if the certificates are provided.
    package let gateway: KeyPair?

    /// The contents keyed by file name; nil for a file that this cluster does not have.
    package var applicationFiles: [String: String?] {
        let texts = [
            authorities, application?.certificate, application?.key, gateway?.certificate,
            gateway?.key,
        ]
        return Dictionary(uniqueKeysWithValues: zip(ClusterSpec.TLS.clientFiles, texts))
    }
}

/// A certificate chain and its private key, as PEM.
package struct KeyPair: Hashable, Sendable, Codable, Redacted {
    package let certificate: String
    package let key: String

    /// The certificate and key in one file, so that a single rename replaces both.
    package var combined: String { certificate + "\n" + key }
}

/// A value that contains a private key, and so prints as redacted.
package protocol Redacted: CustomStringConvertible, CustomReflectable {}

extension Redacted {
    package var description: String { "\(Self.self)(redacted)" }
    package var customMirror: Mirror { Mirror(self, children: [:]) }
}
