import ClusterAPI
import Planning

/// Makes a cluster's users as they are declared. It remembers what it has checked, because each
/// request is a log entry and each login a bcrypt hash.
struct UserReconciler: Sendable {
    typealias Problem = (reason: Reason, message: String)

    /// A change of any of these makes all users due for a check.
    private struct Baseline: Equatable {
        let clusterID: String
        let revision: UInt64?
        let isEnabled: Bool
    }

    private struct Checked: Equatable {
        let permissions: [Permission]
        let password: String
    }

    private enum Operation: String {
        case create = "Create"
        case update = "Update"
        case delete = "Delete"

        var reason: String {
            switch self {
            case .create: "declared, but missing in etcd"
            case .update: "not known to be as declared"
            case .delete: "not declared; the keys are kept"
            }
        }
    }

    /// A file that an editor replaces is absent for a moment.
    private static let deletionDelay = Duration.seconds(3)
    /// For etcd 3.4, which does not say whether anything has changed.
    private static let blindInterval = Duration.seconds(300)

    private let ports: UserPorts
    private let writer: CredentialsWriter
    private let clocks: Clocks
    private var baseline: (value: Baseline, at: Duration)?
    private var checked: [String: Checked] = [:]
    /// The passwords that were set while no login could confirm them.
    private var assumed: [String: String] = [:]
    /// The users that were declared in the last pass, and those that have vanished since.
    private var vanishedAt: [String: Duration?] = [:]
    private var hasSwept = false

    /// By username. One that is absent is as declared.
    private(set) var problems: [String: Problem] = [:]
    /// The undeclared users that came with a promotion, and so are not deleted. Sorted.
    private(set) var inherited: [String] = []
    /// For events; the caller empties it.
    var messages: [String] = []
    /// One for each user that was changed; the caller empties it.
    var entries: [JournalEntry] = []
    /// Something is left that needs no new input.
    private(set) var isUnfinished = false

    init(_ ports: UserPorts, certificates: (any Certificates)?, clocks: Clocks) {
        self.ports = ports
        self.clocks = clocks
        writer = CredentialsWriter(store: ports.store, certificates: certificates)
    }

    mutating func reconcile(_ seen: Observation, _ record: ClusterRecord, at url: String) async {
        (problems, isUnfinished) = ([:], false)
        noteDeclarations(seen.users)
        let isEnabled = seen.auth?.isEnabled == true
        do throws(MemberError) {
            try await renewBaseline(seen, record, isEnabled: isEnabled, at: url)
            try await sweep(seen.users, record, at: url)
        } catch {
            // A cluster without declared users may well deny the operator this.
            isUnfinished = !vanishedAt.isEmpty || error.kind != .refused
            for user in seen.users.valid { problems[user.name] = (.stepFailed, error.description) }
            return
        }
        for user in seen.users.valid {
            problems[user.name] = await reconcile(user, record, isEnabled: isEnabled, at: url)
        }
    }

    /// Writes a standby's credentials ahead of its promotion, without a request to etcd. Every
    /// valid user gets a problem, because none can log in yet.
    mutating func prepare(_ users: DeclaredUsers, _ record: ClusterRecord) async {
        (problems, isUnfinished) = ([:], false)
        noteDeclarations(users)
        for user in users.valid {
            let message = await writeInAdvance(user, record)
            problems[user.name] = (reason: Reason.notServing, message: message)
        }
        guard users.isComplete else { return }
        for name in dueForDeletion {
            await removeCredentials(of: name)
            vanishedAt[name] = nil
        }
        if vanishedAt.values.contains(where: { $0 != nil }) { isUnfinished = true }
    }

    /// Returns the message for the user's status.
    private mutating func writeInAdvance(_ user: UserResource, _ record: ClusterRecord) async
        -> String
    {
        if let conflict = UserObservation().conflict(over: user.name) { return conflict }
        // Any other name may be an administrator's, whose certificate would grant root.
        let isManaged = record.sourceManages(user: user.name)
        do throws(OperatorError) {
            let now = clocks.wallNow()
            _ = try await writer.update(user, in: record, withCertificate: isManaged, at: now)
        } catch {
            isUnfinished = true
            return "cannot write the credentials ahead of the standby's promotion: \(error)"
        }
        let ready = "the credentials are ready, and take effect with the standby's promotion"
        if isManaged || record.tlsSpec?.mode != .auto { return ready }
        return "\(ready); the client certificate follows then, because the source's last backup "
            + "does not list \(user.name) as a declared user"
    }

    /// The users whose declarations have been gone for long enough. Sorted.
    private var dueForDeletion: [String] {
        let now = clocks.monotonicNow()
        let vanished: [String: Duration] = vanishedAt.compactMapValues { $0 }
        return vanished.filter { now - $0.value >= Self.deletionDelay }.keys.sorted()
    }

    private mutating func removeCredentials(of name: String) async {
        do throws(OperatorError) {
            try await ports.store.removeCredentials(of: name)
        } catch {
            messages.append("cannot remove the credentials of \(name): \(error)")
        }
    }

    private mutating func noteDeclarations(_ users: DeclaredUsers) {
        let now = clocks.monotonicNow()
        for (name, since) in vanishedAt where since == nil { vanishedAt[name] = now }
        for user in users.all { vanishedAt[user.name] = .some(nil) }
        let declared = Set(users.all.map(\.name))
        inherited.removeAll { declared.contains($0) }
        if vanishedAt.values.contains(where: { $0 != nil }) { hasSwept = false }
    }

    private mutating func renewBaseline(
        _ seen: Observation,
        _ record: ClusterRecord,
        isEnabled: Bool,
        at url: String
    ) async throws(MemberError) {
        let isIdle = seen.users.all.isEmpty && inherited.isEmpty
        let revision = isIdle ? nil : try await ports.requests.authRevision(at: url)
        let current = Baseline(
            clusterID: record.clusterID,
            revision: revision,
            isEnabled: isEnabled
        )
        let now = clocks.monotonicNow()
        if let baseline, baseline.value == current,
            revision != nil || isIdle || now - baseline.at < Self.blindInterval
        {
            return
        }
        if baseline?.value.clusterID != record.clusterID { assumed = [:] }
        (baseline, checked, hasSwept) = ((current, now), [:], false)
    }

    /// Deletes the operator's users that nothing declares, unless they came with a promotion.
    private mutating func sweep(
        _ users: DeclaredUsers,
        _ record: ClusterRecord,
        at url: String
    ) async throws(MemberError) {
        guard users.isComplete, !hasSwept else { return }
        let due = dueForDeletion
        let kept = Set(vanishedAt.keys).subtracting(due)
        var spared: [String] = []
        for name in try await ports.requests.managedUsers(at: url) where !kept.contains(name) {
            let found = try await ports.requests.observe(user: name, password: nil, at: url)
            guard record.mayDelete(user: name) else {
                // The role outlasts a user that was deleted with etcdctl.
                let role = UserObservation.rolePrefix + name
                if found.roles?.contains(role) == true { spared.append(name) }
                continue
            }
            let account = Account(name: name, password: "")
            try await perform(found.changes(toRemove: name), .delete, account, at: url)
            messages.append("deleted user \(name), which is not declared; its keys are kept")
            await removeCredentials(of: name)
        }
        inherited = spared.sorted()
        for name in due { (vanishedAt[name], checked[name], assumed[name]) = (nil, nil, nil) }
        hasSwept = kept.count == Set(users.all.map(\.name)).count
        isUnfinished = !hasSwept
    }

    private mutating func reconcile(
        _ user: UserResource,
        _ record: ClusterRecord,
        isEnabled: Bool,
        at url: String
    ) async -> Problem? {
        do {
            // Check first: a certificate with an administrator's name would grant root.
            if checked[user.name] == nil {
                let found = try await ports.requests.observe(
                    user: user.name,
                    password: nil,
                    at: url
                )
                if let conflict = found.conflict(over: user.name) {
                    return (.userConflict, conflict)
                }
            }
            let password = try await writer.update(user, in: record, at: clocks.wallNow())
            let wanted = Checked(permissions: user.spec.permissions, password: password)
            if checked[user.name] != wanted {
                try await apply(user, password: password, isEnabled: isEnabled, at: url)
                checked[user.name] = wanted
            }
        } catch {
            isUnfinished = true
            return (.stepFailed, "\(error)")
        }
        guard isEnabled else {
            let message = "the permissions are not enforced; set the cluster's spec.auth.enabled"
            return (.authenticationDisabled, message)
        }
        return nil
    }

    private mutating func apply(
        _ user: UserResource,
        password: String,
        isEnabled: Bool,
        at url: String
    ) async throws(MemberError) {
        let name = user.name
        let login = isEnabled ? password : nil
        var found = try await ports.requests.observe(user: name, password: login, at: url)
        if !isEnabled, assumed[name] == password { found.password = .accepted }
        let changes = found.changes(toward: user)
        let account = Account(name: name, password: password)
        try await perform(changes, found.roles == nil ? .create : .update, account, at: url)
        assumed[name] = password
        if changes.isEmpty { return }
        messages.append("\(found.roles == nil ? "created" : "updated") user \(name) as declared")
    }

    /// Sends one user's requests until one fails, and lists those that succeeded in one entry.
    private mutating func perform(
        _ changes: [UserChange],
        _ operation: Operation,
        _ account: Account,
        at url: String
    ) async throws(MemberError) {
        if changes.isEmpty { return }
        var done: [String] = []
        var failure: MemberError?
        do throws(MemberError) {
            for change in changes {
                try await ports.requests.perform(change, on: account, at: url)
                done.append(change.journalPhrase)
            }
        } catch {
            failure = error
        }
        var entry = JournalEntry(
            time: clocks.wallNow(),
            change: "\(operation.rawValue.lowercased()) user \(account.name)",
            kind: "\(operation.rawValue)User",
            target: account.name,
            reason: operation.reason
        )
        if !done.isEmpty { entry.after = done.joined(separator: "; ") }
        if let failure { entry.result = failure.description }
        entries.append(entry)
        if let failure { throw failure }
    }
}

extension UserChange {
    fileprivate var journalPhrase: String {
        switch self {
        case .addRole: "role added"
        case .deleteRole: "role deleted"
        case .grant(let grant): "\(grant.access.rawValue) granted on \(grant.quotedKeys)"
        case .revoke(let grant): "\(grant.access.rawValue) revoked on \(grant.quotedKeys)"
        case .addUser: "user added"
        case .deleteUser: "user deleted"
        case .setPassword: "password set"
        case .grantRole: "role granted"
        case .revokeRole(let role): "role \(role) revoked"
        }
    }
}

extension Grant {
    fileprivate var quotedKeys: String {
        let start = String(decoding: key, as: UTF8.self).debugDescription
        let end = String(decoding: rangeEnd, as: UTF8.self).debugDescription
        return rangeEnd.isEmpty ? start : "[\(start), \(end))"
    }
}
