package import EtcdProto
internal import FoundationEssentials
internal import SwiftProtobuf

package enum AuthResponse: Hashable, Sendable {
    case done
    case status(isEnabled: Bool, revision: UInt64)
    /// User names or role names.
    case names([String])
    case permissions([AuthpbPermission])
    /// A login was recorded at this log index.
    case authenticated(index: UInt64)
}

// The order of the checks, and which commands raise the revision, must match etcd: members of both
// kinds apply the same log.
extension AuthStore {
    /// Names are LMDB keys, which cannot be longer.
    package static let maximumNameBytes = 511

    /// Applies an auth command; one that fails changes nothing. Nil if the entry holds none.
    mutating func perform(
        _ request: InternalRaftRequest,
        index: UInt64
    ) throws(EtcdError) -> AuthResponse? {
        let identity = request.identity
        if request.changesAuth {
            try checkRoot(identity)
            try change(request)
            return .done
        }
        if request.hasAuthenticate {
            guard isEnabled else { throw .authNotEnabled }
            // The proposing member has checked the password, which is not in the log.
            guard let user = user(request.authenticate.name), !user.options.noPassword else {
                throw .authFailed
            }
            return .authenticated(index: index)
        }
        if request.hasAuthUserGet {
            let name = request.authUserGet.name
            if !name.utf8.elementsEqual(identity.name.utf8) { try checkRoot(identity) }
            return .names(try existingUser(name).roles)
        }
        if request.hasAuthRoleGet {
            let name = request.authRoleGet.role
            if user(identity.name)?.hasRole(name.utf8) != true { try checkRoot(identity) }
            return .permissions(try existingRole(name).keyPermission)
        }
        if request.hasAuthStatus {
            try checkRoot(identity)
            return .status(isEnabled: isEnabled, revision: revision)
        }
        guard request.hasAuthUserList || request.hasAuthRoleList else { return nil }
        try checkRoot(identity)
        let names = request.hasAuthUserList ? users.sortedNames : roles.sortedNames
        return .names(names.map { String(decoding: $0, as: UTF8.self) })
    }

    private mutating func change(_ request: InternalRaftRequest) throws(EtcdError) {
        if request.hasAuthEnable { return try enable() }
        if request.hasAuthDisable { return disable() }
        if request.hasAuthUserAdd { return try add(request.authUserAdd) }
        if request.hasAuthUserDelete { return try deleteUser(request.authUserDelete.name) }
        if request.hasAuthUserChangePassword {
            return try changePassword(request.authUserChangePassword)
        }
        if request.hasAuthUserGrantRole { return try grantRole(request.authUserGrantRole) }
        if request.hasAuthUserRevokeRole { return try revokeRole(request.authUserRevokeRole) }
        if request.hasAuthRoleAdd { return try addRole(request.authRoleAdd.name) }
        if request.hasAuthRoleDelete { return try deleteRole(request.authRoleDelete.role) }
        if request.hasAuthRoleGrantPermission {
            return try grantPermission(request.authRoleGrantPermission)
        }
        try revokePermission(request.authRoleRevokePermission)
    }

    private mutating func enable() throws(EtcdError) {
        guard !isEnabled else { return }
        guard let root = user(Self.root) else { throw .rootUserNotExist }
        guard root.hasRole(Self.root.utf8) else { throw .rootRoleNotExist }
        setEnabled(true)
    }

    private mutating func disable() {
        guard isEnabled else { return }
        setEnabled(false)
        raiseRevision()
    }

    // MARK: Users

    private func existingUser(_ name: String) throws(EtcdError) -> AuthpbUser {
        guard let user = user(name) else { throw .userNotFound }
        return user
    }

    private mutating func save(_ user: AuthpbUser) {
        setUser(user.name, user)
        raiseRevision()
    }

    private mutating func add(_ request: AuthUserAddRequest) throws(EtcdError) {
        guard !request.name.isEmpty else { throw .userEmpty }
        try Self.checkLength(of: request.name)
        guard self.user(request.name) == nil else { throw .userAlreadyExist }
        var user = AuthpbUser()
        user.name = Data(request.name.utf8)
        user.options = request.options
        if !user.options.noPassword { user.password = try Self.hash(request.hashedPassword) }
        save(user)
    }

    private mutating func deleteUser(_ name: String) throws(EtcdError) {
        if isEnabled, name == Self.root { throw .invalidAuthManagement }
        let user = try existingUser(name)
        setUser(user.name, nil)
        raiseRevision()
    }

    private mutating func changePassword(
        _ request: AuthUserChangePasswordRequest
    ) throws(EtcdError) {
        var user = try existingUser(request.name)
        user.password = try Self.hash(user.options.noPassword ? "" : request.hashedPassword)
        save(user)
    }

    /// etcd 3.4 logged plain passwords instead. They are dropped: an empty hash matches nothing.
    private static func hash(_ base64: String) throws(EtcdError) -> Data {
        if base64.isEmpty { return Data() }
        guard let hash = Data(base64Encoded: base64) else { throw .noPasswordUser }
        return hash
    }

    private mutating func grantRole(_ request: AuthUserGrantRoleRequest) throws(EtcdError) {
        var user = try existingUser(request.user)
        if request.role != Self.root { _ = try existingRole(request.role) }
        guard !user.hasRole(request.role.utf8) else { return }
        user.addRole(request.role)
        save(user)
    }

    private mutating func revokeRole(_ request: AuthUserRevokeRoleRequest) throws(EtcdError) {
        if isEnabled, request.name == Self.root, request.role == Self.root {
            throw .invalidAuthManagement
        }
        var user = try existingUser(request.name)
        guard user.hasRole(request.role.utf8) else { throw .roleNotGranted }
        user.removeRole(request.role)
        save(user)
    }

    // MARK: Roles

    private func existingRole(_ name: String) throws(EtcdError) -> AuthpbRole {
        guard let role = role(name) else { throw .roleNotFound }
        return role
    }

    private mutating func save(_ role: AuthpbRole) {
        setRole(role.name, role)
        raiseRevision()
    }

    private mutating func addRole(_ name: String) throws(EtcdError) {
        guard !name.isEmpty else { throw .roleEmpty }
        try Self.checkLength(of: name)
        guard self.role(name) == nil else { throw .roleAlreadyExist }
        var role = AuthpbRole()
        role.name = Data(name.utf8)
        save(role)
    }

    private mutating func deleteRole(_ name: String) throws(EtcdError) {
        if isEnabled, name == Self.root { throw .invalidAuthManagement }
        _ = try existingRole(name)
        removeRole(name)
    }

    private mutating func grantPermission(
        _ request: AuthRoleGrantPermissionRequest
    ) throws(EtcdError) {
        guard request.hasPerm else { throw .permissionNotGiven }
        let granted = request.perm
        guard granted.hasValidRange else { throw .invalidAuthManagement }
        var role = try existingRole(request.name)
        let list = role.keyPermission
        // etcd only updates the first permission with this key, and otherwise adds a duplicate.
        if let first = list.firstIndex(where: { $0.key == granted.key }),
            list[first].rangeEnd == granted.rangeEnd
        {
            role.keyPermission[first].permType = granted.permType
        } else {
            let later = list.firstIndex { granted.key.lexicographicallyPrecedes($0.key) }
            role.keyPermission.insert(granted, at: later ?? list.count)
        }
        save(role)
    }

    private mutating func revokePermission(
        _ request: AuthRoleRevokePermissionRequest
    ) throws(EtcdError) {
        var role = try existingRole(request.role)
        let count = role.keyPermission.count
        role.keyPermission.removeAll { $0.key == request.key && $0.rangeEnd == request.rangeEnd }
        guard role.keyPermission.count < count else { throw .permissionNotGranted }
        save(role)
    }

    package static func checkLength(of name: String) throws(EtcdError) {
        guard name.utf8.count <= maximumNameBytes else { throw .nameTooLong }
    }
}

extension InternalRaftRequest {
    /// Whether it is a command that changes users, roles or the enabled flag.
    package var changesAuth: Bool {
        hasAuthEnable || hasAuthDisable || hasAuthUserAdd || hasAuthUserDelete
            || hasAuthUserChangePassword || hasAuthUserGrantRole || hasAuthUserRevokeRole
            || hasAuthRoleAdd || hasAuthRoleDelete || hasAuthRoleGrantPermission
            || hasAuthRoleRevokePermission
    }

    /// The user in its header, whose permissions every member checks when it applies the entry.
    package var identity: AuthIdentity {
        get { AuthIdentity(name: header.username, revision: header.authRevision) }
        set {
            header.username = newValue.name
            header.authRevision = newValue.revision
        }
    }
}

extension EtcdError {
    /// etcd sends this one without a status code of its own.
    package static let noPasswordUser = EtcdError(
        code: 2,
        message: "auth: authentication failed, password was given for no password user"
    )
    package static let nameTooLong = EtcdError(
        code: 3,
        message: "etcdserver: user and role names are limited to "
            + "\(AuthStore.maximumNameBytes) bytes"
    )
}
