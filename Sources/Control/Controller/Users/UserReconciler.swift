import ClusterAPI
import ClusterModel

/// Makes a cluster's users as they are declared. It remembers what it has checked, because each
/// request is a log entry and each login a bcrypt hash.
struct UserReconciler: Sendable {
    typealias Problem = (reason: Reason, message: String)

    /// A change of any of these makes all users due for a check.
    private struct Baseline: Equatable {
        let clusterID: String
        var revision: UInt64?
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

    /// The recheck interval for etcd 3.4, which reports no auth revision.
    private static let blindInterval = Duration.seconds(300)

    private static let withheld =
        "no certificate is issued while authentication is off, because it would open every key; "
        + "add `auth: {enabled: true}` to the cluster's spec, or `auth: {enabled: false}` to "
        + "issue it anyway, as in a migration"

    private let ports: UserPorts
    private let writer: CredentialsWriter
    private let clocks: Clocks
    private var baseline: (value: Baseline, at: Duration)?
    private var checked: [String: Checked] = [:]
    /// Like `checked`, for the permissions alone, which are applied first.
    private var checkedAccess: [String: [Permission]] = [:]
    /// The passwords that were set while no login could confirm them.
    private var assumed: [String: String] = [:]
    /// Since when each user has been undeclared; nil for those that the last pass saw declared.
    private var vanishedAt: [String: Duration?] = [:]
    private var hasSwept = false

    /// By username. One that is absent is as declared.
    private(set) var problems: [String: Problem] = [:]
    /// About passwords that take effect, but may not be meant.
    private(set) var warnings: [String] = []
    /// The undeclared users that came with restored or promoted data, and so are kept. Sorted.
    private(set) var inherited: [String] = []
    /// The declared users that are not an administrator's, for the record to remember.
    private(set) var claimed: Set<String> = []
    /// For events; the caller empties it.
    var messages: [String] = []
    /// One for each user that was changed; the caller empties it.
    var entries: [JournalEntry] = []
    /// Work is left that should be retried without new input.
    private(set) var isUnfinished = false

    init(_ ports: UserPorts, _ executor: Executor) {
        self.ports = ports
        clocks = executor.clocks
        writer = CredentialsWriter(store: ports.store, certificates: executor.certificates)
    }

    mutating func reconcile(_ seen: Observation, _ record: ClusterRecord, at url: String) async {
        (problems, warnings, isUnfinished) = ([:], [], false)
        noteDeclarations(seen.users)
        // The ledger also has the users that a rebuild or an earlier operator deleted.
        let deleted = Set(record.ledger?.deleted ?? []).subtracting(seen.users.all.map(\.name))
        let due = dueForDeletion.filter(seen.users.isSurelyUndeclared)
        await revokeCertificates(of: deleted.union(due).sorted())
        let isEnabled = seen.auth?.isEnabled == true
        do throws(MemberError) {
            try await renewBaseline(seen, record, isEnabled: isEnabled, at: url)
        } catch {
            return fail(seen.users, error)
        }
        do throws(MemberError) {
            try await sweep(seen.users, record, at: url)
        } catch {
            fail(seen.users, error)
        }
        let first = CredentialsWriter.FirstCertificate(
            isWanted: seen.spec.auth.enabled,
            isEnabled: isEnabled
        )
        for user in seen.users.valid {
            let problem = await reconcile(user, record, first: first, isEnabled: isEnabled, at: url)
            problems[user.name] = problem ?? problems[user.name]
        }
    }

    private mutating func fail(_ users: DeclaredUsers, _ error: MemberError) {
        // A cluster without declared users may well deny the operator this.
        isUnfinished = !vanishedAt.isEmpty || error.kind != .refused
        for user in users.valid { problems[user.name] = (.stepFailed, error.description) }
    }

    /// Writes a standby's credentials ahead of its promotion, without a request to etcd. A user
    /// whose credentials are ready gets the reason `Standby`.
    mutating func prepare(_ seen: Observation, _ record: ClusterRecord) async {
        let users = seen.users
        (problems, warnings, isUnfinished) = ([:], [], false)
        noteDeclarations(users)
        for user in users.valid {
            let state = await writeInAdvance(user, record, spec: seen.spec)
            problems[user.name] = state
        }
        for name in dueForDeletion where users.isSurelyUndeclared(name) {
            await removeCredentials(of: name)
            vanishedAt[name] = nil
        }
        if awaitsDeletion(users) { isUnfinished = true }
    }

    private mutating func writeInAdvance(
        _ user: UserResource,
        _ record: ClusterRecord,
        spec: ClusterSpec
    ) async -> Problem {
        if let conflict = UserObservation().conflict(over: user.name) {
            return (.userConflict, conflict)
        }
        // Any other name may be an administrator's, whose certificate would grant root.
        let isManaged = record.sourceManages(user: user.name)
        let written = await writer.update(
            user,
            in: record,
            first: .init(beforeRebuildWith: spec),
            withCertificate: isManaged,
            at: clocks.wallNow()
        )
        guard written.failures.isEmpty else {
            isUnfinished = true
            let what = "the credentials are not ready for the standby's promotion"
            return (.notServing, "\(what): \(written.failures.joined(separator: "; "))")
        }
        if written.isWithheld { return (.authenticationDisabled, Self.withheld) }
        let ready = "the credentials are ready, and take effect with the standby's promotion"
        if isManaged || record.tlsSpec?.mode != .auto { return (.standby, ready) }
        let delay =
            "the client certificate follows then, because the source's backups do not list "
            + "\(user.name) as a declared user"
        return (.standby, "\(ready); \(delay)")
    }

    /// The users whose declarations have been gone for long enough. Sorted.
    private var dueForDeletion: [String] {
        let now = clocks.monotonicNow()
        let vanished: [String: Duration] = vanishedAt.compactMapValues { $0 }
        return vanished.filter { now - $0.value >= UserRecord.deletionDelay }.keys.sorted()
    }

    private func awaitsDeletion(_ users: DeclaredUsers) -> Bool {
        vanishedAt.contains { $0.value != nil && users.isSurelyUndeclared($0.key) }
    }

    private mutating func revokeCertificates(of names: [String]) async {
        guard let certificates = writer.certificates else { return }
        do throws(OperatorError) {
            try await certificates.revoke(users: names, at: clocks.wallNow())
        } catch {
            messages.append("cannot save the list of revoked certificates: \(error)")
        }
    }

    private mutating func removeCredentials(of name: String) async {
        await revokeCertificates(of: [name])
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
        claimed.formIntersection(declared)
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
        (baseline, checked, checkedAccess, hasSwept) = ((current, now), [:], [:], false)
    }

    /// Deletes the operator's users that nothing declares, unless they are another site's.
    private mutating func sweep(
        _ users: DeclaredUsers,
        _ record: ClusterRecord,
        at url: String
    ) async throws(MemberError) {
        guard users.isComplete || awaitsDeletion(users), !hasSwept else { return }
        let due = dueForDeletion.filter(users.isSurelyUndeclared)
        let kept = Set(vanishedAt.keys).subtracting(due)
        var spared: [String] = []
        for name in try await ports.requests.managedUsers(at: url)
        where !kept.contains(name) && users.isSurelyUndeclared(name) {
            let found = try await ports.requests.observe(user: name, password: nil, at: url)
            guard record.mayDelete(user: name) else {
                // The role outlasts a user that was deleted with etcdctl.
                let role = UserObservation.rolePrefix + name
                if found.roles?.contains(role) == true { spared.append(name) }
                continue
            }
            // No pass has seen it declared, but its file may have vanished only just now.
            guard due.contains(name) else {
                vanishedAt[name] = clocks.monotonicNow()
                continue
            }
            let account = Account(name: name, password: "")
            try await perform(found.changes(toRemove: name), .delete, account, at: url)
            messages.append("deleted user \(name), which is not declared; its keys are kept")
        }
        if users.isComplete { inherited = spared.sorted() }
        for name in due {
            // A rebuild may have deleted the user already.
            await removeCredentials(of: name)
            (vanishedAt[name], assumed[name]) = (nil, nil)
            (checked[name], checkedAccess[name]) = (nil, nil)
        }
        isUnfinished = awaitsDeletion(users)
        hasSwept = users.isComplete && !isUnfinished
    }

    private mutating func reconcile(
        _ user: UserResource,
        _ record: ClusterRecord,
        first: CredentialsWriter.FirstCertificate,
        isEnabled: Bool,
        at url: String
    ) async -> Problem? {
        var failures: [String] = []
        var isWithheld = false
        let isManaged = claimed.contains(user.name) || record.users?[user.name]?.isManaged == true
        do throws(MemberError) {
            if let conflict = try await applyAccess(of: user, isManaged: isManaged, at: url) {
                return (.userConflict, conflict)
            }
        } catch {
            failures.append("cannot apply the permissions: \(error)")
        }
        // A certificate with an administrator's name would grant root.
        if isManaged || claimed.contains(user.name) {
            let written = await writer.update(user, in: record, first: first, at: clocks.wallNow())
            failures += written.failures
            isWithheld = written.isWithheld
            do throws(MemberError) {
                if let password = written.password {
                    if let warning = Account.warning(about: password, of: user.name) {
                        warnings.append(warning)
                    }
                    try await apply(user, password: password, isEnabled: isEnabled, at: url)
                }
            } catch {
                failures.append("cannot apply the password: \(error)")
            }
        }
        guard failures.isEmpty else {
            isUnfinished = true
            return (.stepFailed, failures.joined(separator: "; "))
        }
        if isWithheld {
            guard first == .postpone else { return (.authenticationDisabled, Self.withheld) }
            return (.authenticationPending, "the certificate is issued once authentication is on")
        }
        guard isEnabled else {
            let message = "the permissions are not enforced; set the cluster's spec.auth.enabled"
            return (.authenticationDisabled, message)
        }
        return nil
    }

    /// Applies an existing user's declared permissions. Returns why the operator may not manage the
    /// name.
    private mutating func applyAccess(
        of user: UserResource,
        isManaged: Bool,
        at url: String
    ) async throws(MemberError) -> String? {
        let name = user.name
        if checkedAccess[name] == user.spec.permissions, isManaged { return nil }
        let found = try await ports.requests.observe(user: name, password: nil, at: url)
        if let conflict = found.conflict(over: name, isManaged: isManaged) { return conflict }
        claimed.insert(name)
        let changes = found.accessChanges(toward: user)
        try await perform(changes, .update, Account(name: name, password: ""), at: url)
        checkedAccess[name] = user.spec.permissions
        if !changes.isEmpty { messages.append("updated user \(name) as declared") }
        return nil
    }

    private mutating func apply(
        _ user: UserResource,
        password: String,
        isEnabled: Bool,
        at url: String
    ) async throws(MemberError) {
        let name = user.name
        let wanted = Checked(permissions: user.spec.permissions, password: password)
        if checked[name] == wanted { return }
        let login = isEnabled ? password : nil
        var found = try await ports.requests.observe(user: name, password: login, at: url)
        if !isEnabled, assumed[name] == password { found.password = .accepted }
        let changes = found.changes(toward: user)
        let account = Account(name: name, password: password)
        try await perform(changes, found.roles == nil ? .create : .update, account, at: url)
        (assumed[name], checked[name]) = (password, wanted)
        let message = "\(found.roles == nil ? "created" : "updated") user \(name) as declared"
        if !changes.isEmpty, messages.last != message { messages.append(message) }
    }

    /// Sends one user's requests, and lists those that succeeded in one entry. After a refusal, it
    /// sends only those that revoke access.
    private mutating func perform(
        _ changes: [UserChange],
        _ operation: Operation,
        _ account: Account,
        at url: String
    ) async throws(MemberError) {
        if changes.isEmpty { return }
        var done: [String] = []
        var failure: MemberError?
        for change in changes where failure == nil || failure?.kind == .refused && change.revokes {
            do throws(MemberError) {
                try await ports.requests.perform(change, on: account, at: url)
                done.append(change.journalPhrase)
                // Otherwise each new user would cost a login of every other.
                baseline?.value.revision? += 1
            } catch {
                failure = failure ?? error
            }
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
    fileprivate var revokes: Bool {
        switch self {
        case .revoke, .revokeRole: true
        default: false
        }
    }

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
