package import ClusterAPI
package import ClusterModel

/// Keeps the TLS certificates of one cluster valid, and delivers them to its members.
package protocol Certificates: Sendable {
    /// Issues, renews, rotates and delivers to every member. Runs before each observation, needs no
    /// quorum, and is cheap when nothing is due.
    ///
    /// - Parameter clients: The last client reports, without which a rotation keeps the old CA.
    /// - Returns: Nil if the cluster uses no TLS.
    func reconcile(_ record: ClusterRecord, clients: ClientCertificateReports?, at now: Timestamp)
        async
        -> CertificateObservation?

    /// Delivers one member's files just before it starts with TLS, so that it never runs with
    /// older CAs than its recorded configuration says.
    ///
    /// - Returns: What the start has to wait for; nil if it can go ahead.
    func provide(
        for member: ClusterRecord.Member,
        in record: ClusterRecord,
        at now: Timestamp
    ) async throws(OperatorError) -> String?

    /// An application's files with a certificate in this user's name, unless certificates are
    /// provided. It may overlap with the other calls.
    ///
    /// - Parameter held: The user's present files. Their certificate is kept until it is due or
    ///   revoked.
    func files(
        for user: CertificateHolder,
        held: [String: String],
        in record: ClusterRecord,
        at now: Timestamp
    ) async throws(OperatorError) -> [String: String]

    /// Revokes every certificate of these deleted users, and forgets expired ones. The next
    /// `reconcile` delivers the list. It must not overlap with `files`.
    func revoke(users names: [String], at now: Timestamp) async throws(OperatorError)
}

/// The declared user that a certificate is issued to.
package struct CertificateHolder: Hashable, Sendable {
    /// The etcd username.
    package let name: String
    /// The EtcdUser's UID, which distinguishes it from an earlier one with this username.
    package let uid: String
    /// `spec.rotatePassword`. A new value revokes the user's certificates.
    package let rotation: String?
    /// `UserCredentials.rotation` of the stored credentials.
    package let storedRotation: String?

    package init(name: String, uid: String, rotation: String?, storedRotation: String?) {
        self.name = name
        self.uid = uid
        self.rotation = rotation
        self.storedRotation = storedRotation
    }
}
