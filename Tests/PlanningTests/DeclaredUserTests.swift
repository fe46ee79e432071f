import ClusterAPI
import ClusterModel
import Rules
import Testing

@Suite struct DeclaredUserTests {
    private static let role = "etcd-operator.dev/shop"

    private func user(_ name: String, _ permissions: Permission...) -> UserResource {
        var user = UserResource(metadata: Metadata(name: name))
        user.spec.permissions = permissions
        return user
    }

    private func grant(_ key: String, _ end: String, _ access: Permission.Access) -> Grant {
        Grant(key: Array(key.utf8), rangeEnd: Array(end.utf8), access: access)
    }

    private func record(of cluster: EtcdCluster) -> ClusterRecord {
        let slot = ClusterRecord.Slot(member: "db-0", domain: "db-peers.shop.svc")
        return ClusterRecord(cluster: cluster, uid: "u", token: "t", slots: [slot], source: "")
    }

    @Test func `a new etcd user is granted its role last, after the role has its permissions`() {
        let shop = user("shop", Permission(.prefix("/a/"), .read), Permission(.key("k"), .write))
        let expected: [UserChange] = [
            .addRole, .grant(grant("/a/", "/a0", .read)), .grant(grant("k", "", .write)), .addUser,
            .grantRole,
        ]
        #expect(UserObservation().changes(toward: shop) == expected)
    }

    @Test func `drift in a user's permissions is undone, with grants before revocations`() {
        let shop = user("shop", Permission(.prefix("/a/"), .read))
        let (wanted, extra) = (grant("/a/", "/a0", .read), grant("/", "0", .readWrite))
        var found = UserObservation(roles: ["root", Self.role], grants: [extra])
        #expect(found.conflict(over: "shop") == nil)
        #expect(
            found.changes(toward: shop) == [
                .grant(wanted), .revoke(extra), .revokeRole("root"), .setPassword,
            ]
        )
        found = UserObservation(roles: [Self.role], grants: [wanted])
        found.password = .accepted
        #expect(found.changes(toward: shop).isEmpty)
    }

    @Test func `existing admin users are neither taken over nor deleted`() {
        let admin = UserObservation(roles: ["root"], grants: [])
        #expect(admin.conflict(over: "shop") != nil)
        #expect(admin.changes(toRemove: "shop") == [.deleteRole])
        for name in ["root", "etcd-operator"] {
            let marked = UserObservation(roles: [UserObservation.rolePrefix + name], grants: [])
            #expect(marked.conflict(over: name) != nil)
            #expect(marked.changes(toRemove: name) == [.deleteRole])
        }
    }

    @Test
    func `a managed user that has the root role after a restore loses it, but keeps its password`()
    {
        let restored = UserObservation(roles: ["root"], grants: nil)
        #expect(restored.conflict(over: "shop", isManaged: true) == nil)
        let expected: [UserChange] = [.addRole, .grantRole, .revokeRole("root")]
        #expect(restored.accessChanges(toward: user("shop")) == expected)
        #expect(UserObservation().accessChanges(toward: user("shop")).isEmpty)
    }

    @Test func `a key in two of a user's ranges counts once in the user's total usage`() {
        let shop = user(
            "shop",
            Permission(.prefix("/a/"), .write),
            Permission(.range(from: "/a/m", to: "/b"), .readWrite),
            Permission(.prefix("/"), .read)
        )
        var tally = UsageTally(of: shop, at: Timestamp(seconds: 0))
        #expect(tally.spans == [KeySpan(key: Array("/a/".utf8), rangeEnd: Array("/b".utf8))])
        for key in ["/a/b", "/a/z"] { tally.add(key: key.utf8, valueSize: 6) }
        #expect(tally.usage.bytes == 20)
        #expect(tally.usage.ranges.map(\.keys) == [2, 1])
    }

    @Test func `restoring a user's keys waits while another user may write the same keys`() {
        var cluster = EtcdCluster(metadata: Metadata(name: "db"))
        cluster.spec.replicas = 1
        cluster.spec.backup.store.folder = "/backups"
        var record = record(of: cluster)
        var shop = user("shop", Permission(.prefix("/a/"), .readWrite))
        func observe(_ users: UserResource...) -> Observation {
            var seen = DryRun(of: record, ledBy: "db-0", at: Timestamp(seconds: 0)).seen
            seen.users = DeclaredUsers(users, isComplete: true)
            return seen
        }
        record.users = ["shop": UserRecord()]
        shop.spec.restore = ClusterSpec.Restore()
        shop.spec.restore?.id = "undo"
        shop.spec.restore?.backup = "b"
        let reader = user("reader", Permission(.prefix("/"), .read))
        #expect(observe(shop, reader).rewindStatus(of: shop)?.message == "waiting to start")
        let writer = user("writer", Permission(.key("/a/k"), .write))
        let blocked = observe(shop, writer).rewindStatus(of: shop)
        #expect(blocked?.message == "user writer may write some of the same keys")
        var invalid = user("writer")
        invalid.rejection = "a typo"
        let doubt = observe(shop, invalid).rewindStatus(of: shop)
        #expect(doubt?.message.hasPrefix("user writer has no valid declaration") == true)
        // It must not wait until a future time has passed.
        shop.spec.restore?.time = Timestamp(seconds: 3600)
        record.activity = .serving
        let facts = plan(observe(shop, writer)).facts
        record.apply(facts)
        #expect(observe(shop).rewindStatus(of: shop)?.phase == .failed)
    }

    @Test
    func `a duplicate username goes to the EtcdUser of that name, else the first alphabetically`() {
        func declaring(_ name: String) -> UserResource {
            var resource = user(name)
            resource.spec.username = "shop"
            return resource
        }
        func winners(_ users: [UserResource]) -> [String] {
            DeclaredUsers(users, isComplete: true).valid.map(\.metadata.name)
        }
        #expect(winners([declaring("b"), declaring("a"), user("cart")]) == ["cart", "a"])
        #expect(winners([declaring("a"), user("shop")]) == ["shop"])
        var invalid = user("shop")
        invalid.rejection = "a typo"
        #expect(winners([declaring("a"), invalid]).isEmpty)
    }
}
