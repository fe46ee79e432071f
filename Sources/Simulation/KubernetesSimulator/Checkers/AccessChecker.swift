import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import OperatorSimulator
import SimulationKit

/// Checks that every user has its declared access and password from the start of a rebuilt cluster.
/// Access changes only at a rebuild and through the operator's requests, so each of those is
/// checked.
final class AccessChecker {
    private struct Version {
        /// Nil if the user is deleted.
        let user: SimulatedTenants.Declaration?
        /// When the planner first saw it.
        var seenAt: Int?
    }

    private unowned let world: KubernetesWorld
    /// Each user's declarations, from the oldest that may still be in effect.
    private var versions: [String: [Version]] = [:]
    /// The password that each user last had in a cluster that ran.
    private var passwords: [String: String] = [:]
    /// The users that were checked at the last rebuild.
    private var guarded: Set<String> = []
    /// The users that each cluster was built from.
    private var seeds: [UInt64: AuthState] = [:]
    /// The oldest versions that the last seeds may have.
    private var dueVersions: [String: Version] = [:]
    /// The users whose account a rebuild created.
    private var createdByRebuild: Set<String> = []
    private var wasEnabled = false
    /// All states so far, for the snapshots of restores.
    private(set) var history: [AuthState] = []

    init(_ world: KubernetesWorld) { self.world = world }

    private func report(_ text: String) { world.checker.report(KubernetesChecker.access, text) }

    func declare(_ user: SimulatedTenants.Declaration?, as name: String) {
        versions[name, default: [Version(user: nil)]].append(Version(user: user))
    }

    /// Records which declarations the planner has observed, since seeds must include them. A
    /// deletion counts only after its delay.
    func operatorPlanned(_ plan: Plan, _ seen: Observation) {
        let now = world.stage.now
        for (name, all) in versions {
            let own = seen.users.all.first { $0.name == name }?.metadata
            // A deletion that the watch has not delivered yet looks like the previous one.
            let start = own == nil ? all.lastIndex { $0.seenAt != nil } ?? 0 : 0
            let index = all[start...].firstIndex { version in
                version.user?.uid == own?.uid && version.user?.generation == own?.generation
            }
            if let index, all[index].seenAt == nil { versions[name]?[index].seenAt = now }
        }
        guard plan.steps.contains(where: \.choosesSeedUsers) else { return }
        dueVersions = versions.compactMapValues { all in
            all.last { $0.seenAt != nil && ($0.user != nil || now - ($0.seenAt ?? 0) > 60_000_000) }
        }
    }

    func seedBuilt(_ clusterID: UInt64, from users: AuthState) { seeds[clusterID] = users }

    func clusterOpened(_ replica: Replica) {
        guard let data = seeds[replica.clusterID], world.options.hasUsers else { return }
        let state = replica.story.auth
        if wasEnabled {
            world.stage.count(.rebuiltWithAuthentication)
            if !state.isEnabled { report("a cluster was rebuilt without authentication") }
        }
        guarded = []
        for (name, all) in versions.sorted(by: { $0.key < $1.key }) {
            let due = all.firstIndex { $0.seenAt != nil && $0.seenAt == dueVersions[name]?.seenAt }
            if !awaitsSweep(name) {
                check(name, ofRebuilt: state, all[(due ?? 0)...].map(\.user))
            }
            let (before, after) = (data.prefixes(of: name), state.prefixes(of: name))
            if before.isEmpty, !after.isEmpty { createdByRebuild.insert(name) }
            if before != after {
                world.stage.count(after.isEmpty ? .deletedUserLeftOut : .declaredUserWritten)
            }
            passwords[name] = state.password(of: name)
        }
    }

    /// A known limit: the ledger learns of a user only from a serving cluster. If one rebuild
    /// creates the account and it is deleted before then, the next rebuild keeps it. `difference`
    /// checks that the operator deletes it afterwards.
    private func awaitsSweep(_ name: String) -> Bool {
        createdByRebuild.contains(name) && versions[name]?.last?.user == nil
            && world.record?.ledger?.names.contains(name) != true
    }

    private func check(
        _ name: String,
        ofRebuilt state: AuthState,
        _ allowed: [SimulatedTenants.Declaration?]
    ) {
        guard let password = state.password(of: name) else {
            // A user that has never been created has no login to lose.
            if allowed.contains(where: { $0 == nil }) || passwords[name] == nil { return }
            if storedPassword(of: name) == nil { return }
            if world.isActive(.credentialsOutage) { return world.stage.count(.userLockedOut) }
            return report("a rebuilt cluster lacks the account of \(name)")
        }
        guard allowed.contains(where: { $0?.prefixes(of: name) == state.prefixes(of: name) }) else {
            return report("a rebuilt cluster gives \(name) \(state.prefixes(of: name).sorted())")
        }
        guarded.insert(name)
        if [passwords[name], storedPassword(of: name)].contains(password) { return }
        if passwords[name] == nil || storedPassword(of: name) == nil {
            // An unused account gets the provided password, or none.
            let provided = world.tenants.providedPasswords[name, default: []].suffix(2) + [""]
            if provided.contains(where: { aliased($0, of: name) == password }) { return }
        }
        guard password == aliased("", of: name), world.faultEnds[.credentialsOutage] != nil else {
            // The Secret of a user that has just been deleted is gone.
            if Set(allowed.map { $0?.uid }).count > 1 { return }
            return report("a rebuilt cluster has an outdated password of \(name)")
        }
        world.stage.count(.userLockedOut)
    }

    func usersChanged(to state: AuthState) {
        history.append(state)
        wasEnabled = wasEnabled || state.isEnabled
    }

    func operatorChanged(_ name: String, by change: UserChange, to state: AuthState) {
        // A deposed operator's last request may have left a prefix, which is yet to be revoked.
        let before = history.last?.prefixes(of: name) ?? []
        usersChanged(to: state)
        passwords[name] = state.password(of: name)
        guard let all = versions[name] else { return }
        let held = state.prefixes(of: name)
        let declared: [Set<String>] = all.map { $0.user?.prefixes(of: name) ?? [] }
        if guarded.contains(name) {
            world.stage.count(.accessCheckedAfterSwitch)
            let isWithin = held.isSubset(of: declared.reduce(before) { $0.union($1) })
            let least = declared.reduce(declared[0]) { $0.intersection($1) }
            if !isWithin || !held.isSuperset(of: least) {
                report("after a switch, \(change) leaves \(name) with \(held.sorted())")
            }
        }
        // The versions before the one that is now in effect must never return.
        let isGone = state.password(of: name) == nil
        guard change == .deleteUser || !held.isEmpty,
            let applied = all.indices.first(where: {
                declared[$0] == held && (all[$0].user == nil) == isGone
            })
        else { return }
        versions[name]?.removeFirst(applied)
    }

    /// How a settled cluster's users differ from the declared ones; nil if they do not.
    func difference(in state: AuthState) -> String? {
        guard world.options.hasUsers else { return nil }
        guard state.isEnabled else { return "authentication is off" }
        for name in SimulatedTenants.names {
            guard let user = world.tenants.declared[name] else {
                if state.password(of: name) != nil { return "\(name) exists, and is not declared" }
                continue
            }
            let ready = world.store.get(.etcdUsers, name)?.condition("Ready") ?? .null
            guard ready["status"] == "True" else { return "\(name) is not Ready: \(ready.json)" }
            guard state.prefixes(of: name) == user.prefixes(of: name),
                state.password(of: name) == storedPassword(of: name)
            else { return "\(name) is Ready, but not as declared" }
        }
        return world.teams.difference
    }

    private func storedPassword(of name: String) -> String? {
        world.tenants.storedPassword(of: name).map { aliased($0, of: name) }
    }

    private func aliased(_ password: String, of name: String) -> String {
        world.aliased(Account(name: name, password: password)).password
    }
}

extension Step {
    fileprivate var choosesSeedUsers: Bool {
        switch self {
        case .rebuild(.buildSeed), .rebuild(.usePreparedSeed): true
        default: false
        }
    }
}
