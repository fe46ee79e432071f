import ClusterAPI
import Controller
import Credentials
import Machine
import Planning
import SimulationKit

/// The requests about authentication and users.
extension SimulatedMembers: UserRequests {
    /// The operator's saved password logs in as root, or none is needed.
    func hasAccess(to replica: Replica) -> Bool {
        guard replica.story.auth.isEnabled else { return true }
        let saved = try? world.directory?.passwords.users()
        return saved.map { replica.story.auth.isRoot(world.aliased($0.operator)) } ?? false
    }

    private func users(at url: String) async throws(MemberError) -> AuthState {
        try await mutate(url, isAside: true) { leader throws(MemberError) in leader.story.auth }
    }

    func requiresAuthentication(at urls: [String]) async -> Bool? {
        urls.lazy.compactMap { try? self.voter($0) }.first?.story.auth.isEnabled
    }

    func logIn(as account: Account, at url: String) async throws(MemberError) -> Login {
        try await mutate(url, isAside: true, asOperator: false) { leader throws(MemberError) in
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
                guard !state.isEnabled || admin.map(world.aliased).map(state.isRoot) == true else {
                    throw MemberError(.refused, "etcdserver: permission denied")
                }
                switch change {
                case .addUser(let user): try state.apply(.addUser(world.aliased(user)))
                case .setPassword(let user): try state.apply(.setPassword(world.aliased(user)))
                default: try state.apply(change)
                }
            }
        }
    }

    func authRevision(at url: String) async throws(MemberError) -> UInt64? {
        try await users(at: url).revision
    }

    func managedUsers(at url: String) async throws(MemberError) -> [String] {
        let prefix = UserObservation.rolePrefix
        return try await users(at: url).roles.keys.filter { $0.hasPrefix(prefix) }
            .map { String($0.dropFirst(prefix.count)) }.sorted()
    }

    func observe(
        user: String,
        password: String?,
        at url: String
    ) async throws(MemberError) -> UserObservation {
        let state = try await users(at: url)
        let grants = state.roles[UserObservation.rolePrefix + user]?.map { held in
            Grant(
                key: Array(held.key.utf8),
                rangeEnd: Array(held.rangeEnd.utf8),
                access: Permission.Access(rawValue: held.access) ?? .read
            )
        }
        var found = UserObservation(roles: state.users[user]?.roles, grants: grants)
        if let password, state.accepts(world.aliased(Account(name: user, password: password))) {
            found.password = .accepted
        }
        return found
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
    /// Numbers the random passwords, so that a seed always writes the same bytes.
    func aliased(_ account: Account) -> Account {
        let number = passwords.firstIndex(of: account.password) ?? passwords.count
        if number == passwords.count { passwords.append(account.password) }
        return Account(name: account.name, password: "\(site?.name ?? "")\(number)")
    }

    func changeUsers(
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
