import EtcdProto
import Foundation
import Keyspace
import KeyspaceDoubles
import SwiftProtobuf
import TestKit
import Testing

/// Auth commands and permission checks, as every member applies them from the log.
@Suite struct AuthTests {
    /// Applies a command in protobuf's text format, at the current auth revision by default.
    private func apply(
        _ text: String,
        as user: String = "root",
        revision: UInt64? = nil,
        _ driver: inout Driver
    ) throws -> EtcdError? {
        var request = try InternalRaftRequest(textFormatString: text)
        let current = driver.keyspace.auth.revision
        request.identity = AuthIdentity(name: user, revision: revision ?? current)
        return driver.apply(request).error
    }

    /// Authentication is enabled at revision 7. User `u` may read and write [b, d).
    private func enabled() throws -> Driver {
        var driver = try Driver(MemoryBackend())
        for text in [
            #"auth_user_add{name:"root" hashedPassword:"aGFzaA=="}"#,
            #"auth_user_add{name:"u"}"#,
            #"auth_role_add{name:"r"}"#,
            #"auth_user_grant_role{user:"root" role:"root"}"#,
            #"auth_user_grant_role{user:"u" role:"r"}"#,
            grant(#"permType:READWRITE key:"b" range_end:"d""#),
            "auth_enable{}",
        ] {
            let error = try apply(text, &driver)
            try #require(error == nil, "\(text)")
        }
        try #require(driver.keyspace.auth.revision == 7)
        return driver
    }

    private func grant(_ permission: String) -> String {
        #"auth_role_grant_permission{name:"r" perm{\#(permission)}}"#
    }

    @Test func `auth records have etcd's encoding and survive a restart`() throws {
        var driver = try enabled()
        try driver.flush()
        var reopened = try Driver(driver.backend)
        let keyspace = reopened.keyspace
        #expect(keyspace.bucketValue(.auth, Array("authEnabled".utf8)) == [1])
        #expect(
            keyspace.bucketValue(.auth, Array("authRevision".utf8)) == [0, 0, 0, 0, 0, 0, 0, 7]
        )
        let root = "\u{0A}\u{04}root\u{12}\u{04}hash\u{1A}\u{04}root\u{22}\u{00}"
        #expect(keyspace.bucketValue(.authUsers, Array("root".utf8)) == Array(root.utf8))
        let role = "\u{0A}\u{01}r\u{12}\u{08}\u{08}\u{02}\u{12}\u{01}b\u{1A}\u{01}d"
        #expect(keyspace.bucketValue(.authRoles, Array("r".utf8)) == Array(role.utf8))
        let inside = try apply(#"put{key:"c"}"#, as: "u", &reopened)
        let outside = try apply(#"put{key:"d"}"#, as: "u", &reopened)
        #expect(inside == nil)
        #expect(outside == .permissionDenied)
    }

    @Test func `a rejected auth command changes nothing`() throws {
        var driver = try enabled()
        let long = String(repeating: "n", count: 512)
        let nested = #"txn{success{request_put{key:"b"}} failure{request_txn{compare{key:"a"}}}}"#
        let errors: [EtcdError?] = [
            try apply(#"put{key:"b"}"#, as: "", revision: 0, &driver),
            try apply(#"put{key:"b"}"#, as: "u", revision: 6, &driver),
            try apply(#"put{key:"b"}"#, as: "missing", &driver),
            try apply(nested, as: "u", &driver),
            try apply("auth_disable{}", as: "u", &driver),
            try apply("auth_disable{}", as: "missing", &driver),
            try apply(#"auth_role_add{name:"\#(long)"}"#, &driver),
            try apply(grant(#"key:"b" range_end:"b""#), &driver),
        ]
        let expected: [EtcdError?] = [
            .userEmpty, .authOldRevision, .permissionDenied, .permissionDenied, .permissionDenied,
            .userNotFound, .nameTooLong, .invalidAuthManagement,
        ]
        #expect(errors == expected)
        #expect(driver.keyspace.revision == 1)
        #expect(driver.keyspace.auth.revision == 7)
    }

    @Test func `names that differ only in Unicode normalization are different users`() throws {
        var driver = try enabled()
        _ = try apply("auth_user_add{name:\"\u{E9}\"}", &driver)
        #expect(driver.keyspace.auth.user("\u{E9}") != nil)
        #expect(driver.keyspace.auth.user("e\u{301}") == nil)
    }

    @Test
    func `Raft entries from a release that had no auth support are replayed without auth checks`()
        throws
    {
        var driver = try enabled()
        driver.keyspace.ignoresAuth = true
        let put = try apply(#"put{key:"a"}"#, as: "", revision: 0, &driver)
        _ = try apply("auth_disable{}", &driver)
        #expect(put == nil)
        #expect(driver.keyspace.auth.isEnabled)
    }

    @Test func `a restore can clear all users, or set a root user`() throws {
        var auth = try enabled().keyspace.auth
        auth.setRootUser("u", passwordHash: [1])
        #expect(auth.user("u")?.roles == ["r", "root"])
        #expect(auth.user("u")?.password == Data([1]))
        #expect(auth.isEnabled && auth.revision == 8)
        _ = auth.takeWrites()
        auth.clear()
        let deleted = auth.takeWrites().filter { $0.value == nil }
        #expect(
            deleted.map { String(decoding: $0.key, as: UTF8.self) } == ["root", "u", "r", "root"]
        )
        #expect(!auth.isEnabled && auth.revision == 9)
    }

    @Test
    func `a restore can limit a user to one role, and does not create a user without a password`()
        throws
    {
        var auth = try enabled().keyspace.auth
        let password = auth.user("u")?.password
        var (first, second) = (AuthpbPermission(), AuthpbPermission())
        (first.key, second.key) = (Data("x".utf8), Data("y".utf8))
        for name in ["u", "absent"] {
            auth.confineUser(name, toRole: "own", with: [second, first], passwordHash: nil)
        }
        #expect(auth.user("u")?.roles == ["own"] && auth.user("u")?.password == password)
        #expect(auth.user("absent") == nil)
        let row = try #require(auth.takeWrites().last { $0.bucket == .authRoles }?.value)
        #expect(try AuthpbRole(serializedBytes: row).keyPermission == [first, second])
        auth.removeRole("own")
        #expect(auth.user("u")?.roles == [])
    }

    // MARK: Against a model

    /// Every key of one to `length` bytes from 0 to 2.
    private static func keys(upTo length: Int) -> [[UInt8]] {
        guard length > 0 else { return [] }
        let prefixes: [[UInt8]] = [[]] + keys(upTo: length - 1)
        let last: [UInt8] = [0, 1, 2]
        return prefixes.flatMap { prefix in last.map { prefix + [$0] } }
    }

    private static func holds(_ range: AuthpbPermission, _ key: [UInt8]) -> Bool {
        let (from, end) = (Array(range.key), Array(range.rangeEnd))
        if end.isEmpty { return key == from }
        if key.lexicographicallyPrecedes(from) { return false }
        return end == [0] || key.lexicographicallyPrecedes(end)
    }

    /// Bounds have at most two bytes, so any gap between them holds a key of at most three.
    @Test(arguments: Seed.batch(20))
    func `a key range is permitted exactly if each of its keys is`(seed: Seed) throws {
        var random = seed.generator()
        var driver = try enabled()
        _ = try apply(#"auth_role_add{name:"s"}"#, &driver)
        _ = try apply(#"auth_user_grant_role{user:"u" role:"s"}"#, &driver)
        _ = try apply(#"auth_role_revoke_permission{role:"r" key:"b" range_end:"d"}"#, &driver)
        let (bounds, keys) = (Self.keys(upTo: 2), Self.keys(upTo: 3))
        func draw() -> AuthpbPermission {
            var range = AuthpbPermission()
            range.permType = random.pick([.read, .write, .readwrite])
            range.key = Data(random.pick(bounds))
            let end = random.pick(bounds)
            if end == [0] || range.key.lexicographicallyPrecedes(end) { range.rangeEnd = Data(end) }
            return range
        }
        var granted: [(role: String, range: AuthpbPermission)] = []
        for _ in 0..<30 {
            let (role, range) = (random.pick(["r", "s"]), draw())
            var request = InternalRaftRequest()
            request.identity = AuthIdentity(name: "root", revision: 1)
            let known = granted.firstIndex { $0.role == role && $0.range.key == range.key }
            if let known {
                let revoked = granted.remove(at: known).range
                request.authRoleRevokePermission.role = role
                request.authRoleRevokePermission.key = revoked.key
                request.authRoleRevokePermission.rangeEnd = revoked.rangeEnd
            } else {
                granted.append((role, range))
                request.authRoleGrantPermission.name = role
                request.authRoleGrantPermission.perm = range
            }
            let error = driver.apply(request).error
            try #require(error == nil)
            for _ in 0..<20 { compare(draw(), granted.map(\.range), keys, driver.keyspace.auth) }
        }
    }

    private func compare(
        _ wanted: AuthpbPermission,
        _ granted: [AuthpbPermission],
        _ keys: [[UInt8]],
        _ auth: AuthStore
    ) {
        let isRead = wanted.permType == .read
        let other: AuthpbPermission.TypeEnum = isRead ? .write : .read
        let relevant = granted.filter { $0.permType != other }
        let expected = keys.allSatisfy { key in
            !Self.holds(wanted, key) || relevant.contains { Self.holds($0, key) }
        }
        let range = KeyRange(key: wanted.key, rangeEnd: wanted.rangeEnd)
        let user = AuthIdentity(name: "u", revision: auth.revision)
        let isPermitted = (try? auth.check(isRead ? .read : .write, range, by: user)) != nil
        #expect(isPermitted == expected, "\(wanted) with \(granted)")
    }
}
