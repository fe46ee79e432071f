package import ClusterAPI

/// The EtcdUsers that name one cluster.
package struct DeclaredUsers: Hashable, Sendable {
    /// Sorted by username. Of those that share one, all but the first have a `rejection`.
    package var all: [UserResource] = []
    /// False while some declarations may be unknown.
    package var isComplete = false
    /// True until a new operator has read the declarations once. It reconciles before that.
    package var isLoading = false
    /// The usernames whose declarations were seen to be removed, and are not among the unknown
    /// ones.
    package var withdrawn: Set<String> = []
    /// Why a resource's latest edit is rejected, by resource name. `all` has its last accepted
    /// version.
    package var invalidEdits: [String: String] = [:]
    /// The usernames that the operator has found free, or taken over, since it started.
    package var claimed: Set<String> = []
    /// The copies whose namespace consented in the last pass.
    package var consentedCopies: Set<CredentialCopy> = []
    /// The copies that the last pass has emptied, or may no longer write.
    package var emptiedCopies: Set<CredentialCopy> = []

    package init() {}

    package init(_ all: [UserResource], isComplete: Bool) {
        self.isComplete = isComplete
        // An invalid resource can win too, so that a typo does not hand its user to another one.
        var winner: UserResource?
        for var user in all.sorted(by: { $0.precedence < $1.precedence }) {
            if let first = winner, first.name == user.name {
                let why =
                    "EtcdUser \(first.metadata.name) already declares user \(user.name) for this "
                    + "cluster; change spec.username, or delete one of the two"
                user.rejection = user.rejection ?? why
            } else {
                winner = user
            }
            self.all.append(user)
        }
    }

    package var valid: [UserResource] { all.filter { $0.rejection == nil } }

    /// Whether a username that is not in `all` certainly has no declaration.
    package func isSurelyUndeclared(_ name: String) -> Bool {
        isComplete || withdrawn.contains(name)
    }
}

/// A permission as etcd has it.
package struct Grant: Hashable, Sendable, Codable {
    package let key: [UInt8]
    package let rangeEnd: [UInt8]
    package var access: Permission.Access

    package init(key: [UInt8], rangeEnd: [UInt8], access: Permission.Access) {
        self.key = key
        self.rangeEnd = rangeEnd
        self.access = access
    }

    fileprivate func hasKeys(of other: Grant) -> Bool {
        key == other.key && rangeEnd == other.rangeEnd
    }
}

/// What etcd has under one user's name.
///
/// The role's name marks the user as the operator's, also after a restore has brought it back. A
/// restore can remove the mark as well, so the record has another: `UserRecord.isManaged`.
package struct UserObservation: Hashable, Sendable {
    package enum Password: Hashable, Sendable {
        case accepted
        /// The password differs, or cannot be checked.
        case unconfirmed
        /// The user was created with `--no-password`, so etcd does not allow setting one.
        case impossible
    }

    package static let rolePrefix = "etcd-operator.dev/"
    static let reservedNames = ["root", "etcd-operator"]

    /// The user's roles; nil if there is no such user.
    package var roles: [String]?
    /// The permissions of the operator's role for the user; nil if there is no such role.
    package var grants: [Grant]?
    package var password = Password.unconfirmed

    package init(roles: [String]? = nil, grants: [Grant]? = nil) {
        self.roles = roles
        self.grants = grants
    }
}

/// One request about a user, or about the operator's role for it.
package enum UserChange: Hashable, Sendable {
    case addRole
    case deleteRole
    case grant(Grant)
    case revoke(Grant)
    case addUser
    case deleteUser
    case setPassword
    case grantRole
    case revokeRole(String)
}

extension UserObservation {
    /// Why the operator must leave a user of this name alone; nil if it may manage it.
    package func conflict(over name: String, isManaged: Bool = false) -> String? {
        if Self.reservedNames.contains(name) {
            return "\(name) is one of the operator's own users; choose another name"
        }
        guard !isManaged, let roles, roles.contains("root"), !roles.contains(Self.rolePrefix + name)
        else {
            return nil
        }
        return "a user \(name) with the root role exists already; revoke that role, or choose "
            + "another name"
    }

    /// The requests that make the user as declared. Grants precede revocations, so that access
    /// that stays is never interrupted.
    package func changes(toward user: UserResource) -> [UserChange] {
        var changes: [UserChange] = grants == nil ? [.addRole] : []
        let (wanted, held) = (Grant.merging(user.spec.permissions), grants ?? [])
        for grant in wanted {
            let same = held.filter(grant.hasKeys)
            if same == [grant] { continue }
            // etcd can hold two entries for the same keys, and revokes them together.
            if same.count > 1 { changes.append(.revoke(grant)) }
            changes.append(.grant(grant))
        }
        for (index, grant) in held.enumerated()
        where !(wanted + held[..<index]).contains(where: grant.hasKeys) {
            changes.append(.revoke(grant))
        }
        guard let roles, password != .impossible else {
            return changes + (roles == nil ? [] : [.deleteUser]) + [.addUser, .grantRole]
        }
        let own = Self.rolePrefix + user.name
        if !roles.contains(own) { changes.append(.grantRole) }
        changes += roles.filter { $0 != own }.map(UserChange.revokeRole)
        return changes + (password == .accepted ? [] : [.setPassword])
    }

    /// The changes that need no password. Empty for a user that does not exist.
    package func accessChanges(toward user: UserResource) -> [UserChange] {
        var existing = self
        existing.password = .accepted
        return roles == nil ? [] : existing.changes(toward: user)
    }

    /// The requests for a user that is no longer declared. The role is deleted last, because it
    /// marks the user as managed.
    package func changes(toRemove name: String) -> [UserChange] {
        // A user without roles was being created.
        let isMarked =
            roles?.contains(Self.rolePrefix + name) == true || roles == [] && grants != nil
        let isOwn = isMarked && conflict(over: name) == nil
        return (isOwn ? [.deleteUser] : []) + (grants == nil ? [] : [.deleteRole])
    }
}

extension UserResource {
    /// For one username, the resource of that name comes first, and then the others by name.
    fileprivate var precedence: (String, String) {
        (name, metadata.name == name ? "" : metadata.name)
    }
}

extension Grant {
    /// One for each range of keys.
    static func merging(_ permissions: [Permission]) -> [Grant] {
        var grants: [Grant] = []
        for permission in permissions {
            let (key, end) = permission.bounds
            let grant = Grant(key: key, rangeEnd: end, access: permission.access)
            guard let index = grants.firstIndex(where: grant.hasKeys) else {
                grants.append(grant)
                continue
            }
            if grants[index].access != grant.access { grants[index].access = .readWrite }
        }
        return grants
    }
}
