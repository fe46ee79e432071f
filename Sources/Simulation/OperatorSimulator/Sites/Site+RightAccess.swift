import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import ProcessesAndFiles
import SimulationKit
import StorageDoubles

/// Checks that etcd's users and permissions converge to the declared ones, and that a rebuild
/// exposes no data.
extension Site {
    /// Checks that a cluster's first member admits the clients of the cluster that it succeeds.
    func checkTLS(of process: SimulatedProcess) {
        let hasTLS = process.flags["client-cert-auth"] != nil
        if hasTLS != world.options.usesDefaultTLS {
            report(SiteChecker.access, "\(process.name) started \(hasTLS ? "with" : "without") TLS")
        }
    }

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

    /// Checks that a rebuilt cluster starts with each user as declared. The previous version is
    /// allowed if the operator may not have read the new one, but not once it has applied it.
    ///
    /// - Parameter data: The users that the cluster was built from.
    func checkUsers(ofRebuilt state: AuthState, from data: AuthState) {
        // A promotion may have data from before its source deleted a user.
        let sites = sequence(first: self) { $0.source }
        let withdrawn = sites.dropFirst().flatMap(\.withdrawnUsers)
        inheritedUsers.subtract(withdrawn.filter { state.users[$0] == nil })
        guardedUsers = []
        for (name, versions) in userVersions.sorted(by: { $0.key < $1.key }) {
            let hasRead = brokenUsers.isEmpty && seedsChosenAt - mendedAt > Self.timeToRead
            let known = versions.lastIndex { hasRead && seedsChosenAt - $0.at > Self.timeToRead }
            let allowed = versions[(known ?? 0)...]
            let held = state.access(of: name)
            if held != data.access(of: name) {
                stage.count(held.user == nil ? .deletedUserLeftOut : .declaredUserWritten)
            }
            // Before its first declaration at this site, any state of the user is allowed.
            if allowed.first?.at == Self.never { continue }
            let accounts = allowed.map(\.user)
            guard accounts.contains(where: { isAccount(held, of: name, as: $0) }) else {
                // The user's password may never have been saved.
                if held.user == nil, storedPassword(of: name) == nil { continue }
                let what = held.user == nil ? "lacks the account" : "has an outdated account"
                return report(SiteChecker.access, "a rebuilt cluster \(what) of \(name)")
            }
            if held.user != nil { guardedUsers.insert(name) }
            guard let password = held.user?.password, let stored = storedPassword(of: name),
                password != stored, accounts.count == 1
            else { continue }
            report(SiteChecker.access, "a rebuilt cluster has an outdated password of \(name)")
        }
    }

    /// The time of the version before a user's first declaration.
    static let never = -1_000_000_000
    /// How long the operator may take to read a declaration, in microseconds, including the
    /// deletion delay.
    private static let timeToRead = 20_000_000

    private func isAccount(_ held: AuthState.Access, of name: String, as user: SiteSpec.User?)
        -> Bool
    {
        guard let user else { return held.user == nil }
        return held.user?.roles == [UserObservation.rolePrefix + name]
            && held.permissions == user.permissions(name: name)
    }

    private func storedPassword(of name: String) -> String? {
        let resource = UserResource(metadata: Metadata(name: name))
        let stored = try? machine.directory?.users.credentials(of: resource)
        return stored?.files["password"].map {
            machine.aliased(Account(name: name, password: $0)).password
        }
    }

    /// After a switch to rebuilt data, checks that each of the operator's changes leaves a user's
    /// permissions between the intersection and the union of its outstanding declarations.
    private func checkStep(_ change: UserChange, of name: String, to held: AuthState.Access) {
        guard guardedUsers.contains(name), let versions = userVersions[name] else { return }
        stage.count(.accessCheckedAfterSwitch)
        let declared: [Set<AuthState.Permission>] = versions.map {
            $0.user?.permissions(name: name) ?? []
        }
        let (most, least) = declared.reduce((declared[0], declared[0])) {
            ($0.0.union($1), $0.1.intersection($1))
        }
        if !held.permissions.isSubset(of: most) || !held.permissions.isSuperset(of: least) {
            report(SiteChecker.access, "after a switch, \(change) leaves \(name) with wrong access")
        }
        if change == .setPassword, held.user?.password != storedPassword(of: name) {
            report(SiteChecker.access, "after a switch, \(name) gets a password that is not saved")
        }
    }

    func operatorChanges(_ name: String, _ change: UserChange, to state: AuthState) {
        let held = state.access(of: name)
        checkStep(change, of: name, to: held)
        appliedUsers[name] = held
        // The versions before the one that is now in effect must never return.
        let applied = userVersions[name]?.firstIndex { version in
            version.at != Self.never && isAccount(held, of: name, as: version.user)
        }
        if let applied { userVersions[name]?.removeFirst(applied) }
        guard change == .deleteUser, let since = declaredAt[name], spec.users[name] != nil,
            stage.now - since > 30_000_000
        else { return }
        report(SiteChecker.access, "user \(name) was deleted, although it is declared")
    }

    /// Checks that a generated password changes only on request.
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

    /// The undeclared access that a serving cluster still grants.
    var excessAccess: [String] {
        guard !isStandby, isTrue(.ready), let state = leader?.story.auth else { return [] }
        return declaredUsers.sorted().compactMap { name in
            let held = state.access(of: name)
            guard let user = held.user, brokenUsers.isDisjoint(with: [name]) else { return nil }
            guard let declared = spec.users[name] else {
                // A restarted operator cannot tell which user an invalid file declares.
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
