import ClusterAPI
import ClusterModel
import Libc
import MachineOperator
import ProcessesAndFiles
import Testing

@Suite struct SpecCatalogTests {
    private static func text(_ names: [String], replicas: Int = 3) -> [UInt8] {
        let documents = names.map { name in
            """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: { name: \(name) }
            spec: { replicas: \(replicas) }
            """
        }
        return Array(documents.joined(separator: "\n---\n").utf8)
    }

    /// A catalog with a moving clock.
    private struct Desk {
        var catalog = SpecCatalog()
        var now = Duration.seconds(100)

        /// Reads the files twice, with the settling time in between.
        mutating func show(
            _ files: [String: [UInt8]],
            in folder: UInt64 = 1,
            unreadable: [String: String] = [:]
        ) {
            for _ in 0..<2 {
                look(files, in: folder, unreadable: unreadable)
                now += .milliseconds(600)
            }
        }

        mutating func look(
            _ files: [String: [UInt8]],
            age: Duration = .zero,
            in folder: UInt64 = 1,
            unreadable: [String: String] = [:]
        ) {
            let readings = files.mapValues { SpecCatalog.FileReadResult.content($0, age: age) }
            let folders = ["/s": FileIdentity(device: 1, inode: folder)]
            catalog.look(
                readings,
                in: unreadable.isEmpty ? folders : [:],
                unreadable: unreadable,
                at: now
            )
        }

        var names: [String] { catalog.clusters.map(\.cluster.metadata.name) }
        var missing: [String] { catalog.missingNames.map(\.name) }
    }

    @Test func `a spec file is accepted only after it is unchanged for half a second`() {
        var desk = Desk()
        desk.look(["/s/a.yaml": Self.text(["a"])])
        #expect(desk.names.isEmpty && desk.catalog.isSettling)
        desk.now += .milliseconds(400)
        desk.look(["/s/a.yaml": Self.text(["a"])])
        #expect(desk.names.isEmpty)
        desk.now += .milliseconds(100)
        desk.look(["/s/a.yaml": Self.text(["a"])])
        #expect(desk.names == ["a"] && !desk.catalog.isSettling)
    }

    @Test func `the next scan is due when the first of the changed files can be accepted`() {
        var desk = Desk()
        let start = desk.now
        let first = ["/s/b.yaml": Self.text(["b"])]
        let both = ["/s/a.yaml": Self.text(["a"]), "/s/b.yaml": Self.text(["b"])]
        desk.look(first, age: .milliseconds(100))
        #expect(desk.catalog.settlesAt == start + .milliseconds(400))
        desk.now += .milliseconds(200)
        desk.look(both)
        #expect(desk.catalog.settlesAt == start + .milliseconds(400))
        desk.now += .milliseconds(200)
        desk.look(both)
        #expect(desk.names == ["b"])
        #expect(desk.catalog.settlesAt == start + .milliseconds(700))
        desk.now += .milliseconds(300)
        desk.look(both)
        #expect(desk.names == ["a", "b"])
        #expect(desk.catalog.settlesAt == nil)
    }

    @Test func `a spec file modified a minute ago is accepted on its second read, without a delay`()
    {
        var desk = Desk()
        desk.look(["/s/a.yaml": Self.text(["a"])], age: .seconds(60))
        #expect(desk.names.isEmpty)
        desk.look(["/s/a.yaml": Self.text(["a"])], age: .seconds(60))
        #expect(desk.names == ["a"])
    }

    @Test func `a spec file that keeps changing is not accepted yet`() {
        var desk = Desk()
        desk.show(["/s/a.yaml": Self.text(["a"])])
        for replicas in 1...8 {
            desk.look(["/s/a.yaml": Self.text(["a"], replicas: replicas)])
            desk.now += .milliseconds(300)
        }
        #expect(desk.catalog.clusters.map(\.cluster.spec.replicas) == [3])
        #expect(desk.missing.isEmpty)
    }

    @Test
    func `rule 37: a half-written or broken spec file leaves the last accepted spec in effect`() {
        var desk = Desk()
        desk.show(["/s/a.yaml": Self.text(["a"])])
        for broken in ["spec: [", "kind: EtcdCluster", "\u{0}"] {
            desk.show(["/s/a.yaml": Array(broken.utf8)])
            #expect(desk.names == ["a"])
            #expect(desk.catalog.clusters[0].cluster.spec.replicas == 3)
        }
        #expect(desk.catalog.problems.count == 1)
        #expect(desk.catalog.problems[0].hasPrefix("/s/a.yaml:"))
        #expect(desk.missing.isEmpty)
    }

    @Test func `rule 10: a cluster whose spec file is emptied or removed is kept, marked missing`()
    {
        for files in [["/s/a.yaml": []], ["/s/a.yaml": Array("# nothing\n".utf8)], [:]] {
            var desk = Desk()
            desk.show(["/s/a.yaml": Self.text(["a"])])
            desk.show(files)
            #expect(desk.names == ["a"])
            #expect(desk.missing == ["a"])
            let name = ClusterName(name: "a")
            // A completely empty file may be an accident.
            let isMeant = files["/s/a.yaml"] != []
            #expect(desk.catalog.missing(name, at: desk.now)?.sourceReadable == isMeant)
            desk.show(["/s/b.yaml": Self.text(["a"], replicas: 5)])
            #expect(desk.missing.isEmpty)
            #expect(desk.catalog.clusters[0].cluster.spec.replicas == 5)
        }
    }

    @Test func `rule 10: an unreadable spec directory marks no cluster as missing`() {
        var desk = Desk()
        desk.show(["/s/a.yaml": Self.text(["a"])])
        desk.show([:], unreadable: ["/s": "permission denied"])
        #expect(desk.missing.isEmpty && desk.names == ["a"])
        #expect(desk.catalog.problems == ["/s: error: permission denied"])
        let name = ClusterName(name: "a")
        #expect(desk.catalog.outOfReach(name) == "/s: permission denied")
        desk.show(["/s/a.yaml": Self.text(["a"])])
        #expect(desk.catalog.outOfReach(name) == nil)
    }

    @Test func `rule 10: an empty mount point does not prove that a spec file was removed`() {
        var desk = Desk()
        desk.show(["/s/a.yaml": Self.text(["a"])])
        desk.show([:])
        let name = ClusterName(name: "a")
        desk.now += .seconds(400)
        desk.show([:], in: 2)
        #expect(desk.catalog.missing(name, at: desk.now)?.sourceReadable == false)
        desk.show([:])
        // The timer restarts, because the directory's contents in between are unknown.
        let missing = desk.catalog.missing(name, at: desk.now)
        #expect(
            missing?.sourceReadable == true && missing.map { $0.lasting < .seconds(10) } == true
        )
    }

    @Test
    func `rule 10: the timer for a missing spec file resets after a pause in directory scans`() {
        var desk = Desk()
        desk.show(["/s/a.yaml": Self.text(["a"])])
        desk.show([:])
        func missing() -> SpecMissing? {
            desk.catalog.missing(ClusterName(name: "a"), at: desk.now)
        }
        for _ in 0..<20 {
            desk.now += .seconds(30)
            desk.look([:])
        }
        #expect(missing()?.sourceReadable == true)
        #expect(missing().map { $0.lasting > .seconds(600) } == true)
        // The file system hangs, or the machine sleeps.
        desk.now += .seconds(61)
        #expect(missing()?.sourceReadable == false)
        desk.look([:])
        #expect(missing()?.sourceReadable == true)
        #expect(missing()?.lasting == .zero)
    }

    @Test
    func `a cluster with a missing spec reports how many specs vanished at about the same time`() {
        var desk = Desk()
        desk.show(["/s/a.yaml": Self.text(["a"]), "/s/b.yaml": Self.text(["b"])])
        desk.show(["/s/b.yaml": Self.text(["b"])])
        #expect(desk.catalog.missing(ClusterName(name: "a"), at: desk.now)?.vanishedTogether == 1)
        desk.show([:])
        #expect(desk.catalog.missing(ClusterName(name: "a"), at: desk.now)?.vanishedTogether == 2)
    }

    @Test func `rule 37: a cluster declared in two files is rejected and keeps its accepted spec`()
    {
        var desk = Desk()
        desk.show(["/s/a.yaml": Self.text(["a"])])
        desk.show([
            "/s/a.yaml": Self.text(["a"], replicas: 5), "/s/b.yaml": Self.text(["a"], replicas: 7),
        ])
        #expect(desk.catalog.clusters.map(\.cluster.spec.replicas) == [3])
        #expect(desk.catalog.problems.count == 1)
        #expect(desk.catalog.problems[0].contains("/s/a.yaml and /s/b.yaml"))
        var fresh = Desk()
        fresh.show(["/s/a.yaml": Self.text(["a"]), "/s/b.yaml": Self.text(["a"])])
        #expect(fresh.names.isEmpty)
        var twice = Desk()
        twice.show(["/s/a.yaml": Self.text(["b", "b"])])
        #expect(twice.names.isEmpty && twice.catalog.problems.count == 1)
    }

    @Test func `one invalid document rejects the whole spec file`() {
        var desk = Desk()
        desk.show(["/s/a.yaml": Self.text(["a"]) + Array("\n---\nkind: EtcdClutter\n".utf8)])
        #expect(desk.names.isEmpty && !desk.catalog.problems.isEmpty)
    }

    @Test
    func `a cluster loaded from operator state is marked missing until a spec file declares it`() {
        var desk = Desk()
        let cluster = EtcdCluster(metadata: Metadata(name: "a"))
        desk.catalog.remember(cluster, from: "/s/a.yaml", in: nil, at: desk.now)
        #expect(desk.names == ["a"] && desk.missing == ["a"])
        desk.show(["/s/a.yaml": Self.text(["a"])])
        #expect(desk.missing.isEmpty)
    }

    @Test func `a deleted cluster is forgotten until a spec file declares it again`() {
        var desk = Desk()
        desk.show(["/s/a.yaml": Self.text(["a"])])
        desk.show([:])
        desk.catalog.forget(ClusterName(name: "a"))
        desk.show([:])
        #expect(desk.names.isEmpty && desk.missing.isEmpty)
        desk.show(["/s/a.yaml": Self.text(["a"])])
        #expect(desk.names == ["a"] && desk.missing.isEmpty)
    }

    @Test func `forgetting a deleted cluster keeps the users that its file still declares`() {
        let rest = Self.text(["a"]) + Array("\n---\n".utf8) + Self.shop
        var desk = Desk()
        desk.show(["/s/all.yaml": Self.text(["b"]) + Array("\n---\n".utf8) + rest])
        desk.show(["/s/all.yaml": rest])
        desk.catalog.forget(ClusterName(name: "b"))
        let users = desk.catalog.users(of: ClusterName(name: "a"))
        #expect(users.all.count == 1 && users.withdrawn.isEmpty)
        desk.show(["/s/all.yaml": rest])
        #expect(desk.names == ["a"] && desk.missing.isEmpty)
    }

    @Test func `relative paths start at the spec file's directory, even for a bare file name`() {
        let text = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: { name: a }
            spec: { backup: { store: { file: { path: backups } } } }
            """
        let file = SpecFile(path: "a.yaml", bytes: Array(text.utf8))
        #expect(file.errors.isEmpty)
        #expect(file.clusters.first?.spec.backup.store.folder == absolutePath("backups"))
    }

    @Test
    func `the list of EtcdUsers is marked as loading only until the spec files are first read`() {
        let name = ClusterName(namespace: "default", name: "a")
        var desk = Desk()
        desk.look(["/s/a.yaml": Self.text(["a"])])
        #expect(desk.catalog.users(of: name).isLoading)
        desk.show(["/s/a.yaml": Self.text(["a"]), "/s/broken.yaml": Array("{".utf8)])
        #expect(!desk.catalog.users(of: name).isLoading)
        desk.look(["/s/a.yaml": Self.text(["a"], replicas: 5)])
        #expect(desk.catalog.isSettling && !desk.catalog.users(of: name).isLoading)
    }

    @Test func `conflicting definitions of an EtcdUser cause no etcd user to be deleted`() {
        func user(_ username: String) -> [UInt8] {
            let text = """
                apiVersion: etcd-operator.dev/v1alpha1
                kind: EtcdUser
                metadata: { name: app }
                spec: { cluster: a, username: \(username) }
                """
            return Array(text.utf8)
        }
        var desk = Desk()
        desk.show([
            "/s/a.yaml": Self.text(["a"]), "/s/b.yaml": user("shop"), "/s/c.yaml": user("cart"),
        ])
        let users = desk.catalog.users(of: ClusterName(namespace: "default", name: "a"))
        #expect(users.all.count == 1 && users.valid.isEmpty && !users.isComplete)
    }

    private static let shop = Array(
        """
        apiVersion: etcd-operator.dev/v1alpha1
        kind: EtcdUser
        metadata: { name: shop }
        spec: { cluster: a }

        """.utf8
    )

    @Test(arguments: [[], shop + Array("typo: 1\n".utf8)])
    func `an emptied or invalid spec file leaves its EtcdUsers unchanged`(text: [UInt8]) {
        var desk = Desk()
        for version in [Self.shop, text] {
            desk.show(["/s/a.yaml": Self.text(["a"]), "/s/shop.yaml": version])
        }
        let users = desk.catalog.users(of: ClusterName(name: "a"))
        #expect(users.valid.map(\.name) == ["shop"] && users.invalidEdits["shop"] != nil)
    }

    @Test(arguments: [false, true])
    func `a broken spec file delays deleting an EtcdUser only if it names that user`(isMoved: Bool)
    {
        var desk = Desk()
        desk.show(["/s/a.yaml": Self.text(["a"]), "/s/shop.yaml": Self.shop])
        let broken = (isMoved ? Self.shop : Self.text(["b"])) + Array("\ntypo: 1\n".utf8)
        desk.show(["/s/a.yaml": Self.text(["a"]), "/s/b.yaml": broken])
        let users = desk.catalog.users(of: ClusterName(name: "a"))
        #expect(users.all.isEmpty && users.isSurelyUndeclared("shop") == !isMoved)
    }
}
