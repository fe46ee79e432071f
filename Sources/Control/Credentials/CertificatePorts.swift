package import ClusterAPI
package import Controller
package import Planning

/// The two documents in which a cluster's certificates are stored. Both contain private keys.
package enum CertificateDocument: String, Hashable, Sendable, CaseIterable {
    /// The CA keys or the last good provided certificates, and the stage of a rotation. Only the
    /// operator may read it.
    case authority
    /// The certificates in use. It has no CA key, and keeps a cluster running that lost the other.
    case issued
}

/// Durable storage for one cluster's certificates: files on a machine, Secrets on Kubernetes.
package protocol CertificateStore: Sendable {
    /// Called in every reconcile. Nil means that the document certainly does not exist, and leads
    /// to a new CA, so any doubt must be thrown.
    func load(_ document: CertificateDocument) async throws(OperatorError) -> [UInt8]?

    /// Replaces the document atomically. It is durable when this returns.
    func save(_ bytes: [UInt8], as document: CertificateDocument) async throws(OperatorError)

    /// Reads one entry of `spec.tls.provided`, without validating it. Called in every reconcile.
    func read(_ source: ClusterSpec.TLS.Source) async throws(OperatorError) -> CertificateBundle
}

/// Brings certificates to members and clients. Every method is called in every reconcile, and must
/// be cheap when nothing has changed.
package protocol CertificateDelivery: Sendable {
    /// Names and addresses that lead to the members and are not in the spec, such as a load
    /// balancer's.
    var externalNames: [String] { get }

    /// Gives the operator and applications their certificates. Called before any `deliver`.
    func publish(_ clients: ClientCertificates) async throws(OperatorError)

    /// Replaces the member's files that differ, each atomically and in the order given.
    ///
    /// - Returns: Why the member cannot be reached for now; nil once it has the files. The other
    ///   members are served regardless, and a CA rotation waits.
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

/// What clients need to connect.
package struct ClientCertificates: Hashable, Sendable {
    /// The CAs by which clients verify members, as PEM.
    package let authorities: String
    package let `operator`: KeyPair
    /// The default certificate for applications; nil if the certificates are provided.
    package let application: KeyPair?
    /// The same for clients of the JSON gateway.
    package let gateway: KeyPair?

    /// By name; nil for one that this cluster does not have.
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

    /// Both in one text, so that one rename replaces both.
    package var combined: String { certificate + "\n" + key }
}

/// A value with a private key, which is left out wherever the value is printed.
package protocol Redacted: CustomStringConvertible, CustomReflectable {}

extension Redacted {
    package var description: String { "\(Self.self)(redacted)" }
    package var customMirror: Mirror { Mirror(self, children: [:]) }
}
