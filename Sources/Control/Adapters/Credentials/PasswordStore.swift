package import ClusterAPI
package import Controller

/// Durable storage for one cluster's passwords: a file on a machine, a Secret on Kubernetes.
package protocol PasswordStore: Sendable {
    /// The last saved `RootUsers.file`. Return nil only if it definitely does not exist, and throw
    /// if in doubt.
    func loadUsers() async throws(OperatorError) -> [UInt8]?

    /// Replaces the saved users atomically. They are durable when this returns.
    func save(_ users: RootUsers) async throws(OperatorError)

    /// The text that `spec.auth.rootPassword` names, without validating it. Called only if one of
    /// its fields is set.
    func read(_ source: ClusterSpec.Auth.RootPassword) async throws(OperatorError) -> String

    /// The user in `spec.auth.credentialsFile`.
    func credentials(inFile path: String) async throws(OperatorError) -> Account

    /// The user in `spec.auth.credentialsSecretRef`.
    func credentials(
        inSecret reference: ClusterSpec.Backup.SecretRef
    ) async throws(OperatorError) -> Account
}

extension PasswordStore {
    /// Nil if none are saved, or the saved text is damaged.
    package func rootUsers() async throws(OperatorError) -> RootUsers? {
        try await loadUsers().flatMap { RootUsers(file: $0) }
    }

    /// For runtimes that have no such files.
    package func credentials(inFile path: String) async throws(OperatorError) -> Account {
        throw OperatorError(.refused, "spec.auth.credentialsFile is not supported here")
    }

    /// For runtimes that have no Secrets.
    package func credentials(
        inSecret reference: ClusterSpec.Backup.SecretRef
    ) async throws(OperatorError) -> Account {
        throw OperatorError(.refused, "spec.auth.credentialsSecretRef is not supported here")
    }
}

/// The managed users of a cluster.
///
/// They are stored as `name:password` lines. Jobs log in with that file, and a restore passes it to
/// `etcd-member snapshot restore --set-root-users`.
package struct RootUsers: Hashable, Sendable {
    package let root: Account
    /// The operator and its jobs log in as this user, unless the spec has a credentials file.
    package let `operator`: Account
    /// The user in the credentials file, if it is neither of these.
    let other: Account?

    /// Nil unless root and the operator's user are among the accounts.
    init?(_ accounts: [Account]) {
        guard let root = accounts.first(where: { $0.name == Account.rootName }),
            let own = accounts.first(where: { $0.name == Account.operatorName })
        else { return nil }
        self.root = root
        self.operator = own
        other = accounts.first { $0.name != root.name && $0.name != own.name }
    }

    /// Nil if the text is damaged.
    package init?(file bytes: [UInt8]) {
        guard bytes.last == UInt8(ascii: "\n") else { return nil }
        var accounts: [Account] = []
        for line in bytes.split(separator: UInt8(ascii: "\n")) {
            guard let colon = line.firstIndex(of: UInt8(ascii: ":")),
                let name = String(validating: line[..<colon], as: UTF8.self),
                let password = String(validating: line[(colon + 1)...], as: UTF8.self),
                !name.isEmpty, !password.isEmpty
            else { return nil }
            accounts.append(Account(name: name, password: password))
        }
        self.init(accounts)
    }

    package var accounts: [Account] { [root, self.operator] + (other.map { [$0] } ?? []) }

    package var file: [UInt8] {
        Array(accounts.map { "\($0.name):\($0.password)\n" }.joined().utf8)
    }
}
