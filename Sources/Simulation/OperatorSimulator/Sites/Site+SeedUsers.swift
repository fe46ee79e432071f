import Controller
import Credentials
import DiskIO
import Machine
import Planning
import SimulationKit
import StateFiles

/// What `etcd-member snapshot restore` does to the users.
extension Site {
    /// Returns nil if it keeps them.
    func restore(
        _ snapshot: SimulatedSnapshot,
        as clusterID: UInt64,
        _ member: FirstMember
    ) throws(OperatorError) -> AuthState? {
        let data = snapshot.story
        seeds[clusterID] = data
        var state = data.auth
        state.revision += 1
        if let path = member.usersFile { write(try users(at: path), to: &state) }
        guard member.disablesAuth || member.rootUsersFile != nil else {
            return member.usersFile == nil ? nil : state
        }
        state.isEnabled = !member.disablesAuth && bug != .opensRestoredData
        if member.disablesAuth { return state }
        guard let users = try machine.directory?.passwords.users() else {
            throw OperatorError(.process, "the file of root users is missing")
        }
        state.roles["root"] = []
        for account in users.accounts.map(machine.aliased) {
            state.users[account.name] = AuthState.User(password: account.password, roles: ["root"])
        }
        return state
    }

    private func users(at path: String) throws(OperatorError) -> SeedUsers {
        do {
            return try JSON.decode(SeedUsers.self, from: try machine.disk.read(path))
        } catch {
            throw OperatorError(.process, "cannot read the file of users: \(error)")
        }
    }

    private func write(_ wanted: SeedUsers, to state: inout AuthState) {
        if bug != .restoresDeletedUsers {
            for name in wanted.deletedUsers { state.users[name] = nil }
            for role in wanted.deletedRoles { state.roles[role] = nil }
        }
        for user in wanted.users where bug != .restoresOldUsers {
            let roles = state.users[user.name]?.roles ?? []
            if user.sparesAdministrator, roles.contains("root"), !roles.contains(user.role) {
                continue
            }
            let new = user.password.map { machine.aliased(Account(name: user.name, password: $0)) }
            guard let password = new?.password ?? state.users[user.name]?.password else { continue }
            state.roles[user.role] = user.permissions.map(AuthState.Permission.init)
            state.users[user.name] = AuthState.User(password: password, roles: [user.role])
        }
    }
}
