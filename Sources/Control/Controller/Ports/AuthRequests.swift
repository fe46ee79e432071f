/// The requests that test and change a cluster's authentication.
package protocol AuthRequests: Sendable {
    /// Whether the first of these members that can decide it refuses a read without credentials.
    /// Nil if none can.
    func requiresAuthentication(at urls: [String]) async -> Bool?

    /// Tries a name and password, whichever the operator normally uses.
    func logIn(as account: Account, at url: String) async throws(MemberError) -> Login

    /// - Parameter admin: Nil while authentication is off.
    func administer(
        _ change: AuthChange,
        as admin: Account?,
        through url: String
    ) async throws(MemberError)
}

/// A member's response to a name and password.
package enum Login: Hashable, Sendable {
    /// Authentication is off.
    case notRequired
    /// The password is right, and the user has the root role.
    case root
    /// The user does not exist, has another password, or lacks the root role.
    case rejected
    /// The user was created without a password. etcd accepts a new one, but never a login.
    case passwordless
}

package enum AuthChange: Hashable, Sendable {
    /// Fails with `.alreadyDone` if the role exists.
    case addRootRole
    /// Fails with `.alreadyDone` if the user exists, and then leaves its password alone.
    case addUser(Account)
    case setPassword(Account)
    case grantRootRole(user: String)
    case enable
    case disable
}

/// Which accounts a cluster accepts.
struct Logins {
    var isEnabled = true
    /// Those that have the root role.
    var accepted: [Account] = []
    var passwordless: [String] = []

    var isLockedOut: Bool { isEnabled && accepted.isEmpty }

    func needsUpdate(_ account: Account) -> Bool {
        !accepted.contains(account) && !passwordless.contains(account.name)
    }
}

extension AuthRequests {
    /// Tries each account. Without any, it still finds out whether authentication is on.
    func logins(of accounts: [Account], at url: String) async throws(MemberError) -> Logins {
        var logins = Logins()
        for account in accounts.isEmpty ? [Account(name: "", password: "")] : accounts {
            switch try await logIn(as: account, at: url) {
            case .notRequired: return Logins(isEnabled: false)
            case .root: logins.accepted.append(account)
            case .passwordless: logins.passwordless.append(account.name)
            case .rejected: continue
            }
        }
        return logins
    }
}
