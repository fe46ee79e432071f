package import ClusterAPI

/// The state of a cluster's certificates, after they were issued and delivered to the members.
package struct CertificateObservation: Hashable, Sendable {
    /// The hash of the CA bundles that members get now. Nil while there is no usable set, so that
    /// no member may be started with TLS.
    package var trustHash: String?
    /// Why the wanted set is not usable. The last good one stays in use.
    package var problem: String?
    /// The earliest expiry among the certificates in use.
    package var expiresAt: Timestamp?
    /// A CA rotation in progress, as a sentence.
    package var rotation: String?
    /// Which clients a lost CA locks out. Each change of the text is an event.
    package var loss: String?
    package var clients: ClientAdvice

    package init(
        trustHash: String? = nil,
        problem: String? = nil,
        expiresAt: Timestamp? = nil,
        rotation: String? = nil,
        loss: String? = nil,
        clients: ClientAdvice = ClientAdvice()
    ) {
        self.trustHash = trustHash
        self.problem = problem
        self.expiresAt = expiresAt
        self.rotation = rotation
        self.loss = loss
        self.clients = clients
    }
}

extension Observation {
    package var trustHash: String? { certificates?.trustHash }

    /// Why no member may be started with TLS; nil if one may.
    var lackOfCertificates: String? {
        guard trustHash == nil else { return nil }
        return certificates?.problem ?? "none have been issued yet"
    }

    /// When a certificate in use expired; nil if none has.
    package var certificateExpiry: Timestamp? {
        guard let expiry = certificates?.expiresAt, expiry <= now.wall else { return nil }
        return expiry
    }
}
