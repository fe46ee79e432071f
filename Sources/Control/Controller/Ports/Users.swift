package import ClusterAPI
package import ClusterModel

/// The requests to etcd that declared users need. Each is sent as the operator.
package protocol UserRequests: Sendable {
    /// Changes with every user, role and permission; nil before etcd 3.5.
    func authRevision(at url: String) async throws(MemberError) -> UInt64?

    /// The users for whom the operator has made a role.
    func managedUsers(at url: String) async throws(MemberError) -> [String]

    /// - Parameter password: Nil to leave it unconfirmed.
    func observe(
        user: String,
        password: String?,
        at url: String
    ) async throws(MemberError) -> UserObservation

    func perform(_ change: UserChange, on user: Account, at url: String) async throws(MemberError)

    /// Reads the tally's keys slowly enough not to disturb clients.
    func measure(_ tally: UsageTally, at url: String) async throws(MemberError) -> UsageTally
}

/// Everything that an application needs to connect.
package struct UserCredentials: Hashable, Sendable, Codable, CustomReflectable {
    /// Keyed as in the Secret.
    package var files: [String: String] = [:]
    /// The `spec.rotatePassword` that the password was generated for.
    package var rotation: String?
    /// True if they must be saved even if nothing in them changes, as when their Secret is renamed.
    package var needsSaving: Bool?

    package init(files: [String: String] = [:], rotation: String? = nil) {
        self.files = files
        self.rotation = rotation
    }

    package var customMirror: Mirror { Mirror(self, children: [:]) }
}

/// Keeps the credentials and statuses of one cluster's declared users.
package protocol UserStore: Sendable {
    /// The URLs at which applications reach the cluster.
    func endpoints(of record: ClusterRecord) -> [String]

    /// The text of `spec.password`.
    func password(of user: UserResource) async throws(OperatorError) -> String

    /// Nil only if there certainly are none.
    func credentials(of user: UserResource) async throws(OperatorError) -> UserCredentials?

    /// As this operator last read or saved them.
    func lastCredentials(of user: UserResource) -> UserCredentials?

    func save(_ credentials: UserCredentials, of user: UserResource) async throws(OperatorError)

    /// Called for a user that was deleted from etcd.
    func removeCredentials(of user: String) async throws(OperatorError)

    /// - Parameter users: All of the cluster's, with their statuses.
    func publish(_ users: [UserResource]) async throws(OperatorError)
}

extension UserStore {
    package func lastCredentials(of user: UserResource) -> UserCredentials? { nil }
}

/// The Secrets in other namespaces that hold copies of users' credentials.
package protocol CopyStore: Sendable {
    func hasConsent(_ copy: CredentialCopy) async throws(OperatorError) -> Bool

    /// Replaces the Secret's data, and changes nothing else. Returns false, and writes nothing, if
    /// the Secret does not consent.
    func write(_ files: [String: String], to copy: CredentialCopy) async throws(OperatorError)
        -> Bool
}

package struct UserPorts: Sendable {
    let requests: any UserRequests
    let store: any UserStore
    /// Nil outside Kubernetes.
    let copies: (any CopyStore)?

    package init(
        requests: any UserRequests,
        store: any UserStore,
        copies: (any CopyStore)? = nil
    ) {
        self.copies = copies
        self.requests = requests
        self.store = store
    }
}
