package import EtcdProto
internal import FoundationEssentials
internal import SwiftProtobuf

/// Users, roles and the enabled flag, decoded from the rows that etcd keeps in the `auth`,
/// `authUsers` and `authRoles` buckets.
///
/// Every change is also recorded as a row write, which the owner commits with its log entry. Names
/// are compared as bytes, because `String` treats different Unicode encodings of a name as equal.
package struct AuthStore: Sendable {
    package typealias Rows = [(key: [UInt8], value: [UInt8])]

    package static let buckets: [Bucket] = [.auth, .authUsers, .authRoles]
    package static let enabledKey = Array("authEnabled".utf8)
    package static let revisionKey = Array("authRevision".utf8)
    /// The name of the administrator and of the role that permits everything.
    package static let root = "root"

    package private(set) var isEnabled = false
    /// Counts changes. A request that was authenticated at a lower revision is rejected.
    package private(set) var revision: UInt64 = 1
    private(set) var users: [Data: AuthpbUser] = [:]
    private(set) var roles: [Data: AuthpbRole] = [:]
    /// What each user's roles permit, merged.
    private(set) var grants: [Data: Grants] = [:]
    private var writes: [WriteBatch.Write] = []

    package init(rows: [Bucket: Rows]) throws(KeyspaceError) {
        for row in rows[.auth] ?? [] {
            if row.key == Self.enabledKey { isEnabled = row.value == [1] }
            guard row.key == Self.revisionKey else { continue }
            guard row.value.count == 8 else {
                throw .corrupt(bucket: .auth, key: row.key, reason: "not an 8-byte revision")
            }
            revision = max(1, row.value.span.bigEndian(at: 0))
        }
        for row in rows[.authRoles] ?? [] {
            guard let role = try? AuthpbRole(serializedBytes: row.value) else {
                throw .corrupt(bucket: .authRoles, key: row.key, reason: "not a role record")
            }
            roles[Data(row.key)] = role
        }
        for row in rows[.authUsers] ?? [] {
            guard let user = try? AuthpbUser(serializedBytes: row.value) else {
                throw .corrupt(bucket: .authUsers, key: row.key, reason: "not a user record")
            }
            users[Data(row.key)] = user
            grants[Data(row.key)] = mergedGrants(of: user)
        }
    }

    package func user(_ name: String) -> AuthpbUser? { users[Data(name.utf8)] }

    func role(_ name: String) -> AuthpbRole? { roles[Data(name.utf8)] }

    /// Returns the row writes of all changes since the last call.
    package mutating func takeWrites() -> [WriteBatch.Write] {
        defer { writes = [] }
        return writes
    }

    // MARK: Changes

    mutating func setEnabled(_ isEnabled: Bool) {
        self.isEnabled = isEnabled
        write(.auth, Self.enabledKey, [isEnabled ? 1 : 0])
    }

    mutating func raiseRevision() {
        revision &+= 1
        write(.auth, Self.revisionKey, [UInt8](bigEndian: revision))
    }

    /// Nil deletes the user.
    mutating func setUser(_ name: Data, _ user: AuthpbUser?) {
        users[name] = user
        let merged = user.map { mergedGrants(of: $0) }
        grants[name] = merged
        write(.authUsers, Array(name), user?.row("a user or role"))
    }

    /// Nil deletes the role.
    mutating func setRole(_ name: Data, _ role: AuthpbRole?) {
        roles[name] = role
        write(.authRoles, Array(name), role?.row("a user or role"))
        for (key, user) in users where user.hasRole(name) {
            let merged = mergedGrants(of: user)
            grants[key] = merged
        }
    }

    private mutating func write(_ bucket: Bucket, _ key: [UInt8], _ value: [UInt8]?) {
        writes.append(WriteBatch.Write(bucket: bucket, key: key, value: value))
    }

    private func mergedGrants(of user: AuthpbUser) -> Grants {
        let permissions = user.roles.flatMap { role($0)?.keyPermission ?? [] }
        return Grants(isRoot: user.hasRole(Self.root.utf8), permissions)
    }
}

extension SwiftProtobuf.Message {
    /// - Parameter name: Describes the message if it cannot be encoded, which is fatal.
    func row(_ name: String) -> [UInt8] {
        do {
            return try serializedBytes()
        } catch {
            fatalError("cannot encode \(name): \(error)")
        }
    }
}

// Offline changes for `snapshot restore`.
extension AuthStore {
    /// Deletes all users and roles, and disables authentication.
    package mutating func clear() {
        for name in users.sortedNames { setUser(name, nil) }
        for name in roles.sortedNames { setRole(name, nil) }
        setEnabled(false)
        raiseRevision()
    }

    package var userNames: [String] {
        users.sortedNames.map { String(decoding: $0, as: UTF8.self) }
    }

    /// The sorted names of the users that have a role named `prefix` followed by the user name.
    package func names(withOwnRole prefix: String) -> [String] {
        let names = users.sortedNames.filter { users[$0]?.hasRole(Data(prefix.utf8) + $0) == true }
        return names.map { String(decoding: $0, as: UTF8.self) }
    }

    /// Deletes a user, if it exists. Its roles stay.
    package mutating func removeUser(_ name: String) {
        guard user(name) != nil else { return }
        setUser(Data(name.utf8), nil)
        raiseRevision()
    }

    /// Deletes a role, if it exists, and takes it from its users.
    package mutating func removeRole(_ name: String) {
        guard let role = role(name) else { return }
        for key in users.sortedNames {
            guard var user = users[key], user.hasRole(role.name) else { continue }
            user.removeRole(name)
            setUser(key, user)
        }
        setRole(role.name, nil)
        raiseRevision()
    }

    /// Gives a user exactly one role, and that role exactly these permissions.
    ///
    /// - Parameter passwordHash: Nil keeps the user's password, and creates no user.
    package mutating func confineUser(
        _ name: String,
        toRole roleName: String,
        with permissions: [AuthpbPermission],
        passwordHash: [UInt8]?
    ) {
        guard var user = self.user(name) ?? passwordHash.map({ _ in AuthpbUser() }) else { return }
        var role = AuthpbRole()
        role.name = Data(roleName.utf8)
        // etcd binary-searches the list.
        role.keyPermission = permissions.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        setRole(role.name, role)
        (user.name, user.roles) = (Data(name.utf8), [roleName])
        if let passwordHash {
            (user.password, user.options) = (Data(passwordHash), AuthpbUserAddOptions())
        }
        setUser(user.name, user)
        raiseRevision()
    }

    /// Creates or updates a user with the root role, and enables authentication.
    package mutating func setRootUser(_ name: String, passwordHash: [UInt8]) {
        if role(Self.root) == nil {
            var role = AuthpbRole()
            role.name = Data(Self.root.utf8)
            setRole(role.name, role)
        }
        var user = self.user(name) ?? AuthpbUser()
        user.name = Data(name.utf8)
        user.password = Data(passwordHash)
        user.options = AuthpbUserAddOptions()
        if !user.hasRole(Self.root.utf8) { user.addRole(Self.root) }
        setUser(user.name, user)
        setEnabled(true)
        raiseRevision()
    }
}

extension AuthpbUser {
    func hasRole(_ name: some Sequence<UInt8>) -> Bool {
        roles.contains { $0.utf8.elementsEqual(name) }
    }

    /// etcd binary-searches the role list, so it must stay in byte order.
    mutating func addRole(_ name: String) {
        roles.append(name)
        roles.sort { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    }

    mutating func removeRole(_ name: String) {
        roles.removeAll { $0.utf8.elementsEqual(name.utf8) }
    }
}

extension Dictionary where Key == Data {
    var sortedNames: [Data] { keys.sorted { $0.lexicographicallyPrecedes($1) } }
}
