package import ClusterAPI
package import Controller

/// Decides which passwords a cluster's managed users have.
///
/// A password that the spec names comes first, then the saved one. Only a user that has neither
/// gets a generated one, so removing `rootPassword` from the spec changes nothing.
package struct PasswordManager: Passwords {
    private let store: any PasswordStore

    package init(store: any PasswordStore) {
        self.store = store
    }

    package func accounts(for auth: ClusterSpec.Auth) async throws(OperatorError) -> Accounts {
        let saved = try await store.rootUsers()
        let named: [Account]
        do throws(OperatorError) {
            named = try await namedAccounts(auth)
        } catch {
            // Never replace an unreadable password with a generated one.
            guard let saved else { throw error }
            return Accounts(known: saved.accounts, areSaved: true, problem: error.description)
        }
        let kept: [Account] = saved.map { [$0.root, $0.operator] } ?? []
        let known = named + kept.filter { old in !named.contains { $0.name == old.name } }
        return Accounts(known: known, areSaved: saved != nil && RootUsers(known) == saved)
    }

    package func save(for auth: ClusterSpec.Auth) async throws(OperatorError) -> [Account] {
        let wanted = try await accounts(for: auth)
        // If two accounts have the same name, the first wins.
        let generated = [Account.rootName, Account.operatorName].map { name in
            Account(name: name, password: Account.newPassword())
        }
        guard let users = RootUsers(wanted.known + generated) else {
            fatalError("the generated accounts include root and the operator's user")
        }
        if !wanted.areSaved { try await store.save(users) }
        return users.accounts
    }

    /// The accounts whose passwords the spec names.
    private func namedAccounts(_ auth: ClusterSpec.Auth) async throws(OperatorError) -> [Account] {
        var accounts: [Account] = []
        if let path = auth.credentialsFile {
            accounts.append(try await store.credentials(inFile: path))
        } else if let reference = auth.credentialsSecretRef {
            accounts.append(try await store.credentials(inSecret: reference))
        }
        guard auth.enabled == true, auth.rootPassword != ClusterSpec.Auth.RootPassword() else {
            return accounts
        }
        let text = try await store.read(auth.rootPassword)
        let password = try Account.password(in: text, field: "spec.auth.rootPassword")
        let root = Account(name: Account.rootName, password: password)
        guard let listed = accounts.first, listed.name == root.name else {
            return accounts + [root]
        }
        guard listed == root else {
            throw OperatorError(
                .refused,
                "spec.auth.rootPassword and the credentials file give root different passwords",
                remedy: "make them equal, or remove one of the fields"
            )
        }
        return accounts
    }
}
