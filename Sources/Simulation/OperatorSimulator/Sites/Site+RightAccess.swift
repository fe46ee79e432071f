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

    /// A restore brings back no user as it was before the operator changed it.
    func checkUsers(ofRestored state: AuthState) {
        // What a file that cannot be read may declare is left alone.
        guard brokenUsers.isEmpty, stage.now - mendedAt > 10_000_000 else { return }
        for (name, applied) in appliedUsers.sorted(by: { $0.key < $1.key }) {
            let restored = state.access(of: name)
            if restored.user == nil { stage.count(.outdatedUserLeftOut) }
            // A user without roles has no access.
            guard restored.user?.roles.isEmpty == false, restored != applied else { continue }
            report(SiteChecker.access, "a restore brought back an outdated account of \(name)")
        }
    }

    func operatorChanges(_ name: String, _ change: UserChange, to state: AuthState) {
        appliedUsers[name] = state.access(of: name)
        guard change == .deleteUser, let since = declaredAt[name], spec.users[name] != nil,
            stage.now - since > 30_000_000
        else { return }
        report(SiteChecker.access, "user \(name) was deleted, although it is declared")
    }

    /// A generated password changes only when its user asks.
    func checkPasswords() {
        for resource in userResources {
            guard let rotation = spec.users[resource.name]?.rotation,
                let stored = try? machine.directory?.users.credentials(of: resource),
                stored.rotation == "\(rotation)", let password = stored.files["password"],
                stage.now - declaredAt[resource.name, default: 0] > 30_000_000
            else { continue }
            if let seen = seenPasswords[resource.name], seen.rotation == rotation,
                seen.password != password
            {
                report(SiteChecker.access, "the password of \(resource.name) changed unasked")
            }
            seenPasswords[resource.name] = (password, rotation)
        }
    }

    /// The access that a serving cluster still grants, although it is not declared.
    var excessAccess: [String] {
        guard !isStandby, machine.status?.condition(.ready)?.status == .true,
            let state = leader?.story.auth
        else { return [] }
        return declaredUsers.sorted().compactMap { name in
            let held = state.access(of: name)
            guard let user = held.user, brokenUsers.isDisjoint(with: [name]) else { return nil }
            guard let declared = spec.users[name] else {
                // A new operator cannot tell whom a broken file declares.
                let isOwn = appliedUsers[name] != nil && brokenUsers.isEmpty
                return isOwn ? "user \(name) existed, and was not declared" : nil
            }
            let isWithin = held.permissions.isSubset(of: declared.permissions(name: name))
            return isWithin && !user.roles.contains("root")
                ? nil : "user \(name) had more than the declared permissions"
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
