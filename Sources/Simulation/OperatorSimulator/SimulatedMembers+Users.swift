import Adapters
import ClusterAPI
import ClusterModel
package import Controller
import ProcessesAndFiles
import SimulationKit

extension SimulatedMembers: AuthRequests, UserRequests {
    var auth: any AuthRequests { self }

    /// Whether the operator's saved password logs in as root, or authentication is disabled.
    func hasAccess(to replica: Replica) -> Bool {
        guard world.lockout == nil else { return false }
        guard replica.story.auth.isEnabled else { return true }
        let saved = try? world.directory?.passwords.users()
        return saved.map { replica.story.auth.isRoot(world.aliased($0.operator)) } ?? false
    }

    private func users(at url: String) async throws(MemberError) -> AuthState {
        try await mutate(url, isAside: true, isRead: true) { leader throws(MemberError) in
            leader.story.auth
        }
    }

    func requiresAuthentication(at urls: [String]) async -> Bool? {
        urls.lazy.compactMap { try? self.voter($0) }.first?.story.auth.isEnabled
    }

    func logIn(as account: Account, at url: String) async throws(MemberError) -> Login {
        try await mutate(url, isAside: true, isRead: true, asOperator: false) {
            leader throws(MemberError) in
            guard leader.story.auth.isEnabled else { return .notRequired }
            return leader.story.auth.isRoot(world.aliased(account)) ? .root : .rejected
        }
    }

    func administer(
        _ change: AuthChange,
        as admin: Account?,
        through url: String
    ) async throws(MemberError) {
        try await mutate(url, isAside: true, asOperator: false) { leader throws(MemberError) in
            try world.changeUsers(on: leader) { state throws(MemberError) in
                try state.administer(change, as: admin, alias: world.aliased)
            }
        }
    }

    func authRevision(at url: String) async throws(MemberError) -> UInt64? {
        try await users(at: url).revision
    }

    func managedUsers(at url: String) async throws(MemberError) -> [String] {
        try await users(at: url).managedUsers
    }

    func observe(
        user: String,
        password: String?,
        at url: String
    ) async throws(MemberError) -> UserObservation {
        let state = try await users(at: url)
        let account = password.map { world.aliased(Account(name: user, password: $0)) }
        return state.observe(user: user, loggingInAs: account)
    }

    func perform(_ change: UserChange, on user: Account, at url: String) async throws(MemberError) {
        if case .revoke = change, world.site?.bug == .keepsPermissions { return }
        try await mutate(url, isAside: true) { leader throws(MemberError) in
            try world.changeUsers(on: leader) { state throws(MemberError) in
                try state.apply(change, to: world.aliased(user))
                world.site?.operatorChanges(user.name, change, to: state)
            }
        }
    }

    func measure(_ tally: UsageTally, at url: String) async throws(MemberError) -> UsageTally {
        let store = try voter(url).story.store
        var total = tally
        for (key, value) in store where tally.spans.contains(where: { $0.contains(key.utf8) }) {
            total.add(key: key.utf8, valueSize: value.utf8.count)
        }
        return total
    }
}

extension OperatorWorld {
    func aliased(_ account: Account) -> Account { passwords.alias(account, at: site?.name ?? "") }
}

extension MemberWorld {
    package func changeUsers(
        on leader: Replica,
        _ change: (inout AuthState) throws(MemberError) -> Void
    ) throws(MemberError) {
        // An earlier change whose response was lost is applied first.
        var state = leader.story.auth
        for case .auth(let pending) in leader.pending { state = pending }
        try change(&state)
        state.revision += 1
        try commit(.auth(state), on: leader)
    }
}
