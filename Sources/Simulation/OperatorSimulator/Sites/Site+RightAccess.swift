import ClusterAPI
import Controller
import DiskIO
import Machine
import Planning
import SimulationKit
import StorageDoubles

/// etcd's users and permissions become the declared ones, and a rebuild opens no data.
extension Site {
    func checkAuthentication(ofRebuilt replica: Replica) {
        guard seedNeedsAuthentication else { return }
        stage.count(.rebuiltWithAuthentication)
        if !replica.story.auth.isEnabled {
            report(
                SiteChecker.access,
                "a cluster with spec.auth.enabled was rebuilt without authentication"
            )
        }
    }

    /// How the cluster's users differ from the declared ones; nil if they do not.
    func accessDifference(in state: AuthState) -> String? {
        guard state.isEnabled == spec.hasAuthentication else {
            return "authentication is \(state.isEnabled ? "on" : "off")"
        }
        let allowed = Set(spec.users.keys).union([Account.rootName, Account.operatorName])
            .union(inheritedUsers.subtracting(readyUsers))
        if let name = Set(state.users.keys).subtracting(allowed).min() {
            return "user \(name) exists, and is not declared"
        }
        let kept = inheritedUsers.subtracting(declaredUsers).intersection(SiteWorld.userNames)
        if let name = kept.subtracting(state.users.keys).min() {
            return "the promotion deleted user \(name)"
        }
        if !kept.isEmpty { stage.count(.userKept) }
        return spec.users.keys.sorted().lazy.compactMap { self.difference(of: $0, in: state) }.first
    }

    func difference(of name: String, in state: AuthState) -> String? {
        let role = UserObservation.rolePrefix + name
        guard let user = state.users[name] else { return "user \(name) is missing" }
        guard user.roles == [role] else { return "user \(name) has the roles \(user.roles)" }
        let held = state.roles[role] ?? []
        guard Set(held) == spec.users[name]?.permissions(name: name) else {
            return "user \(name) has permissions for \(held.map(\.key))"
        }
        guard state.isEnabled else { return nil }
        let resource = userResources.first { $0.name == name }
        let stored = resource.flatMap { try? machine.directory?.users.credentials(of: $0) }
        let account = Account(name: name, password: stored?.files["password"] ?? "")
        return state.accepts(machine.aliased(account))
            ? nil : "the stored password of \(name) is rejected"
    }

    /// The declared users, as the operator last published them.
    var userResources: [UserResource] {
        let bytes = try? machine.disk.read(machine.root + "/users/resources.json")
        return lastUsers.value(in: bytes) { _ in try? machine.directory?.users.resources() } ?? []
    }
}
