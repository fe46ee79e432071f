import ClusterAPI
package import ClusterModel
import Logging

/// `RebuiltUsers` with their passwords. As JSON, it is the file of `snapshot restore --set-users`.
package struct SeedUsers: Hashable, Sendable, Codable, CustomStringConvertible, CustomReflectable {
    package struct User: Hashable, Sendable, Codable, CustomReflectable {
        package let name: String
        package let role: String
        package let permissions: [Grant]
        /// Nil keeps the data's password, and creates no user. An empty one matches no login.
        package fileprivate(set) var password: String?
        fileprivate var bcryptCost: Int?
        package let sparesAdministrator: Bool
        /// The operator would create it again if it were missing.
        fileprivate let isDeclared: Bool

        package var customMirror: Mirror { Mirror(self, children: ["name": name]) }
    }

    package fileprivate(set) var users: [User] = []
    package let deletedUsers: [String]
    package let deletedRoles: [String]

    package var description: String { "\(users.count) users" }
    package var customMirror: Mirror { Mirror(self, children: [:]) }
}

/// Finds the passwords for a rebuild. One user's failure must not keep a cluster down, and that
/// user's status reports it.
struct SeedUsersReader {
    /// A generated password is too long to guess, so a slow hash would only prolong the outage.
    private static let generatedCost = 4

    private let executor: Executor
    private let record: ClusterRecord
    /// False while `UserReconciler` may be saving credentials.
    private let savesCredentials: Bool
    /// False once a managed user has needed a new password that was not saved.
    private(set) var isCurrent = true

    init(_ executor: Executor, _ record: ClusterRecord, savesCredentials: Bool) {
        (self.executor, self.record, self.savesCredentials) = (executor, record, savesCredentials)
    }

    /// Nil if the data's users stay as they are.
    ///
    /// - Parameter restore: Nil for a survivor's or a standby's data.
    mutating func read(_ seen: Observation, for restore: PreparedRestore?) async -> SeedUsers? {
        let wanted = seen.rebuiltUsers(in: record, inheriting: restore?.sourceUsers)
        if wanted.users.isEmpty, wanted.deleted.isEmpty { return nil }
        let roles = wanted.deleted.map { UserObservation.rolePrefix + $0 }
        var result = SeedUsers(deletedUsers: wanted.deleted, deletedRoles: roles)
        for user in wanted.users {
            let name = user.resource.name
            var written = SeedUsers.User(
                name: name,
                role: UserObservation.rolePrefix + name,
                permissions: user.grants,
                sparesAdministrator: !user.isManaged,
                isDeclared: user.isDeclared
            )
            do throws(OperatorError) {
                written.password = try await password(of: user)
                // The user has no password now, so the backup's belongs to an earlier user of that
                // name.
                let isOwn = user.isManaged && !user.isInherited && record.activity.hasBootstrapped
                if restore != nil, isOwn, executor.userStore != nil {
                    written.password = written.password ?? ""
                }
            } catch {
                let metadata: Logger.Metadata = ["user": "\(name)", "error": "\(error)"]
                executor.logger.warning("cannot read a user's credentials", metadata: metadata)
                // The backup's password may have been replaced since.
                if restore != nil, user.isManaged, error.code != .foreign { written.password = "" }
            }
            if written.password.map(Account.looksGenerated) == true {
                written.bcryptCost = Self.generatedCost
            }
            result.users.append(written)
        }
        return result
    }

    /// The declared password if it can be read and saved, and otherwise the last one that was.
    private mutating func password(of user: RebuiltUsers.User) async throws(OperatorError)
        -> String?
    {
        guard let store = executor.userStore, !user.isInherited else { return nil }
        let (resource, spec) = (user.resource, user.resource.spec)
        let held: UserCredentials?
        do throws(OperatorError) {
            held = try await store.credentials(of: resource)
        } catch {
            guard error.code != .foreign, let last = store.lastCredentials(of: resource) else {
                throw error
            }
            held = last
        }
        let text = held?.files["username"] == resource.name ? held?.files["password"] : nil
        let stored = text.flatMap { try? Account.password(in: $0, field: "password") }
        guard user.isDeclared else { return stored }
        let writer = CredentialsWriter(store: store, certificates: executor.certificates)
        var declared: String?
        if spec.password != .init() {
            declared = try? await writer.password(of: resource, generated: nil)
            if declared ?? stored == stored { return stored }
        } else if stored != nil, spec.rotatePassword ?? held?.rotation == held?.rotation {
            return stored
        }
        // Any other name may be an administrator's, whose certificate would grant root.
        guard user.isManaged else { return declared ?? stored }
        if savesCredentials {
            let saved = await writer.update(
                resource,
                in: record,
                first: .init(beforeRebuildWith: record.accepted.spec),
                at: executor.clocks.wallNow()
            )
            if let password = saved.password, spec.password != .init() || password != text {
                return password
            }
        }
        isCurrent = false
        return stored ?? declared
    }
}

extension StepRun {
    /// - Parameter savesCredentials: False while the old members serve.
    func seedUsers(for restore: PreparedRestore?, savesCredentials: Bool = true) async -> SeedUsers?
    {
        var reader = SeedUsersReader(executor, record, savesCredentials: savesCredentials)
        return await reader.read(seen, for: restore)
    }
}
