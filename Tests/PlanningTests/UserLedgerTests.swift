import ClusterAPI
import ClusterModel
import Rules
import Testing

@Suite struct UserLedgerTests {
    private var record = Orders.record(.serving)
    private var declared = DeclaredUsers([], isComplete: true)
    private var seconds: Int64 = 0

    private func user(_ name: String, _ prefix: String = "/") -> UserResource {
        var user = UserResource(metadata: Metadata(name: name))
        user.spec.permissions = [Permission(.prefix(prefix), .read)]
        return user
    }

    private var seen: Observation {
        var seen = Orders.cluster(record, running: true)
        seen.users = declared
        seen.now.wall = Orders.now.wall.advanced(by: .seconds(seconds))
        return seen
    }

    /// Declares exactly these users, and reconciles after each of the pauses.
    private mutating func declare(_ users: UserResource..., pauses: [Int64] = [0]) {
        declared = DeclaredUsers(users, isComplete: true)
        declared.claimed = Set(declared.valid.map(\.name))
        for pause in pauses {
            seconds += pause
            record.apply(plan(seen).facts)
        }
    }

    /// Each user that a rebuild writes with its first key, and each that it deletes after a dash.
    private func rebuilt(inheriting ledger: UserLedger? = nil) -> [String] {
        let result = seen.rebuiltUsers(in: record, inheriting: ledger)
        let written = result.users.map { user in
            "\(user.resource.name) \(String(decoding: user.grants[0].key, as: UTF8.self))"
        }
        return written + result.deleted.map { "-\($0)" }
    }

    @Test
    mutating func
        `an etcd user whose declaration was removed stays deleted when the cluster is rebuilt`()
    {
        declare(user("shop"), user("cart"))
        declare(user("cart", "/c/"), pauses: [0, 2])
        #expect(rebuilt() == ["cart /c/", "shop /"], "an editor may be replacing its file")
        declare(user("cart", "/c/"), pauses: [1, 60, 60])
        #expect(record.users?["shop"] == nil && record.ownUsers == ["cart"])
        #expect(rebuilt() == ["cart /c/", "-shop"])
        declare(user("shop", "/s/"), pauses: [0, 3])
        #expect(rebuilt() == ["shop /s/", "-cart"])
        #expect(plan(seen).facts.isEmpty)
    }

    @Test mutating func `a user whose declaration is invalid keeps its last applied permissions`() {
        declare(user("shop", "/s/"), user("cart", "/c/"))
        var invalid = user("shop")
        invalid.rejection = "a typo"
        declared = DeclaredUsers([invalid], isComplete: false)
        seconds += 600
        record.apply(plan(seen).facts)
        #expect(rebuilt() == ["cart /c/", "shop /s/"])
    }

    @Test
    mutating func `a restore does not delete an etcd user that the operator never managed`() {
        declared = DeclaredUsers([user("admin"), user("root")], isComplete: true)
        record.apply(plan(seen).facts)
        #expect(seen.rebuiltUsers(in: record, inheriting: nil).users.map(\.isManaged) == [false])
        declare(pauses: [0, 60])
        #expect(rebuilt().isEmpty && record.ledger == nil)
    }

    @Test
    mutating func
        `restoring another site's backup keeps its etcd users, and its deleted ones stay gone`()
    {
        var source = UserLedger(names: ["gone", "back", "unknown"])
        source.set(["kept": .init(permissions: [Permission(.prefix("/k/"), .read)])])
        source.delete(["gone", "back"])
        declare(user("back", "/b/"))
        #expect(rebuilt(inheriting: source) == ["back /b/", "kept /k/", "-gone"])
        record.inherit(source)
        let written = seen.rebuiltUsers(in: record, inheriting: source).users
        #expect(written.map(\.isInherited) == [false, true])
        declare(user("back", "/b/"), pauses: [60, 60])
        #expect(rebuilt() == ["back /b/"] && !record.mayDelete(user: "kept"))
    }

    @Test
    mutating func
        `a restore gives an etcd user without a declaration its most recently saved permissions`()
    {
        func ledger(_ prefixes: [String: String]) -> UserLedger {
            var ledger = UserLedger()
            ledger.set(prefixes.mapValues { .init(permissions: [Permission(.prefix($0), .read)]) })
            return ledger
        }
        var monday = ledger(["shop": "/", "again": "/", "own": "/"])
        monday.delete(["again"])
        record.inherit(monday)
        declare(user("own", "/o/"))
        let tuesday = ledger(["shop": "/shop/", "again": "/a/", "own": "/"])
        #expect(rebuilt(inheriting: tuesday) == ["again /a/", "own /o/", "shop /shop/"])
        // An earlier release kept the inherited permissions in the record.
        record.apply([.ledger(record.ownLedger.inheriting(ledger(["shop": "/"])))])
        #expect(rebuilt(inheriting: tuesday).last == "shop /shop/" && rebuilt() == ["own /o/"])
    }

    @Test mutating func `a restore reports the users that it removes`() {
        declare(user("tool"), user("old"))
        declare(pauses: [0, 60, 60])
        let users = seen.rebuiltUsers(in: record, inheriting: nil)
        #expect(users.removals(from: ["root", "tool"])?.hasSuffix(": tool") == true)
        #expect(users.removals(from: ["root"]) == nil)
        #expect(users.removals(from: nil)?.hasSuffix(": old, tool") == true)
    }

    @Test
    mutating func
        `a user managed by an earlier operator release is deleted once no longer declared`()
    {
        var earlier = self
        earlier.declare(user("shop"))
        (record.users, record.defaults.ownsAllUsers) = (earlier.record.users, true)
        declare(pauses: [0, 3])
        // The backup's managed users count as its own, even if the record has forgotten them.
        #expect(rebuilt(inheriting: UserLedger(names: ["old"])) == ["-old", "-shop"])
    }

    @Test
    func `an oversized list of managed users drops its oldest deletions and longest permissions`() {
        let names = (0...UserLedger.maxDeleted).map { "u\($0)" }
        var ledger = UserLedger(names: names)
        ledger.delete(names)
        let long = Permission(.key(String(repeating: "k", count: 1024)), .read)
        for name in ["a", "b", "c"] {
            ledger.set([name: .init(permissions: Array(repeating: long, count: 64))])
        }
        ledger.set(["short": .init(permissions: [long])])
        let bounded = ledger.bounded
        #expect(bounded.deleted == Array(names.dropFirst()))
        #expect(bounded.users.filter { $0.value.permissions == nil }.map(\.key) == ["c"])
    }

    @Test
    mutating func `the backup store is checked when its list of managed users is out of date`() {
        declare(user("shop"))
        var seen = seen
        seen.spec.backup.store.folder = "/backups"
        seen.backups = BackupObservation(store: "/backups")
        seen.backups?.looked = Orders.now.wall.advanced(by: .seconds(-5))
        seen.backups?.claimed = record.timelineName
        for (stored, isDue) in [(0, true), (1, false), (nil, false)] as [(Int?, Bool)] {
            seen.backups?.ledgerVersion = stored
            #expect(plan(seen).jobs.contains(.checkStore) == isDue)
        }
    }
}
