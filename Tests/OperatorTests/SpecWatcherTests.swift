import Adapters
import ClusterAPI
import ClusterModel
import DiskIO
import MachineOperator
import ProcessesAndFiles
import StorageDoubles
import TestKit
import Testing

/// Real files and inotify.
@Suite struct SpecWatcherTests {
    private struct Desk {
        let folder: TemporaryDirectory
        let watcher: SpecWatcher
        let disk = FileDisk()

        init(_ paths: [String] = ["specs"], after earlier: Desk? = nil) throws {
            folder = try earlier?.folder ?? TemporaryDirectory("specs")
            try disk.createDirectory(folder.path + "/specs")
            let root = folder.path
            var catalog = SpecCatalog()
            for known in earlier?.watcher.current.clusters ?? [] {
                catalog.remember(known.cluster, from: known.file, in: known.folder, at: .zero)
            }
            watcher = try SpecWatcher(
                paths: paths.map { "\(root)/\($0)" },
                catalog: catalog,
                events: try FileEvents(),
                disk: disk
            )
        }

        func write(_ name: String, replicas: Int) throws {
            let text = """
                apiVersion: etcd-operator.dev/v1alpha1
                kind: EtcdCluster
                metadata: { name: alpha }
                spec: { replicas: \(replicas) }
                """
            try disk.replace("\(folder.path)/\(name)", with: Array(text.utf8))
        }

        /// Whether the spec's absence could cause the cluster's deletion.
        func isSeenToBeAbsent() throws -> Bool {
            for _ in 0..<2 { watcher.look() }
            let missing = watcher.current.missing(ClusterName(name: "alpha"), at: monotonicNow())
            return try #require(missing).sourceReadable
        }

        /// Accepts the current files, as an earlier operator did.
        func accept() async throws {
            try await eventually("it is read") {
                watcher.look()
                return replicas == [3]
            }
        }

        var replicas: [Int] { watcher.current.clusters.map(\.cluster.spec.replicas) }

        func watching(_ body: () async throws -> Void) async throws {
            let task = Task { await watcher.run() }
            do {
                try await body()
            } catch {
                task.cancel()
                throw error
            }
            task.cancel()
            await task.value
            folder.remove()
        }
    }

    @Test func `rule 10: a dangling symlink does not count as a removed spec file`() async throws {
        let desk = try Desk()
        try desk.write("real.yaml", replicas: 3)
        let link = desk.folder.path + "/specs/a.yaml"
        try desk.disk.link(link, to: desk.folder.path + "/real.yaml")
        try await desk.accept()
        try desk.disk.remove(desk.folder.path + "/real.yaml")
        for _ in 0..<2 { desk.watcher.look() }
        let watcher = desk.watcher.current
        #expect(watcher.missing(ClusterName(name: "alpha"), at: monotonicNow()) == nil)
        #expect(watcher.problems.contains { $0.contains("dangling link to") })
        // Once the link is removed, the spec does count as absent.
        try desk.disk.remove(link)
        #expect(try desk.isSeenToBeAbsent())
        desk.folder.remove()
    }

    @Test(arguments: ["removed", "moved away", "renamed", "replaced"])
    func `after catching up, the catalog knows whether an edited file still declares a cluster`(
        edit: String
    ) async throws {
        let desk = try Desk()
        defer { desk.folder.remove() }
        let file = desk.folder.path + "/specs/a.yaml"
        try desk.write("specs/a.yaml", replicas: 3)
        await desk.watcher.catchUp()
        #expect(desk.replicas == [3])
        switch edit {
        case "removed": try desk.disk.remove(file)
        case "moved away": try desk.disk.rename(file, to: desk.folder.path + "/a.yaml")
        case "renamed": try desk.disk.rename(file, to: desk.folder.path + "/specs/b.yaml")
        default:
            let other = """
                apiVersion: etcd-operator.dev/v1alpha1
                kind: EtcdCluster
                metadata: { name: beta }
                spec: { replicas: 1 }
                """
            try desk.disk.replace(file, with: Array(other.utf8))
        }
        await desk.watcher.catchUp()
        let missing: [ClusterName] = edit == "renamed" ? [] : [ClusterName(name: "alpha")]
        #expect(desk.watcher.current.missingNames == missing)
    }

    @Test func `a file gets a warning only if the operator reads it under none of its names`()
        throws
    {
        let desk = try Desk()
        defer { desk.folder.remove() }
        let root = desk.folder.path
        let files = ["specs/a.yaml", "specs/a.txt", "named.yaml", "linked.yaml", "other.yaml"]
        for file in files { try desk.write(file, replicas: 1) }
        try desk.disk.link(root + "/specs/link.yaml", to: root + "/linked.yaml")
        let paths = [root + "/specs", root + "/specs/../named.yaml"]
        let specs = WatchedSpecs(paths: paths, catalog: SpecCatalog())
        let unwatched = files.filter { specs.warning(ifUnwatched: "\(root)/\($0)") != nil }
        #expect(unwatched == ["specs/a.txt", "other.yaml"])
        #expect(specs.warning(ifUnwatched: root + "/removed.yaml") == nil)
    }

    @Test func `the spec watcher notices an edit, a rename and a removal`() async throws {
        let desk = try Desk()
        try await desk.watching {
            try desk.write("specs/a.yaml", replicas: 3)
            try await eventually("it is read") { desk.replicas == [3] }
            try desk.write("specs/a.yaml", replicas: 5)
            try await eventually("the edit is read") { desk.replicas == [5] }
            try desk.write("elsewhere", replicas: 7)
            try desk.disk.rename(
                desk.folder.path + "/elsewhere",
                to: desk.folder.path + "/specs/a.yaml"
            )
            try await eventually("the rename is seen") { desk.replicas == [7] }
            try desk.disk.remove(desk.folder.path + "/specs/a.yaml")
            try await eventually("the removal is seen") {
                desk.watcher.current.missingNames.count == 1
            }
            #expect(desk.replicas == [7])
        }
    }

    @Test func `the spec watcher skips hidden and non-spec files, and reports a skipped .txt file`()
        async throws
    {
        let desk = try Desk()
        try await desk.watching {
            for name in [".a.yaml", "a.yaml.swp", "a.txt"] {
                try desk.write("specs/\(name)", replicas: 1)
            }
            try desk.write("specs/b.yml", replicas: 3)
            try await eventually("the one is read") { desk.replicas == [3] }
            let notes = desk.watcher.current.notes
            #expect(notes.contains { $0.contains("/a.txt: note: skipped") })
            #expect(desk.watcher.current.problems.isEmpty)
        }
    }

    @Test func `rule 37: the spec watcher follows a symlink that is switched to a new target`()
        async throws
    {
        let desk = try Desk(["specs"])
        try await desk.watching {
            try desk.disk.createDirectory(desk.folder.path + "/v1")
            try desk.disk.createDirectory(desk.folder.path + "/v2")
            try desk.write("v1/a.yaml", replicas: 3)
            try desk.write("v2/a.yaml", replicas: 5)
            try link(desk.folder.path + "/v1/a.yaml", desk.folder.path + "/specs/a.yaml")
            try await eventually("the first is read") { desk.replicas == [3] }
            try link(desk.folder.path + "/v2/a.yaml", desk.folder.path + "/specs/next")
            try desk.disk.rename(
                desk.folder.path + "/specs/next",
                to: desk.folder.path + "/specs/a.yaml"
            )
            try await eventually("the second is read") { desk.replicas == [5] }
        }
    }

    @Test(arguments: ["specs", "specs/a.yaml"])
    func `rule 10: a spec file that was removed from its directory is treated as deleted`(
        path: String
    )
        async throws
    {
        let desk = try Desk([path])
        try desk.write("specs/a.yaml", replicas: 3)
        try await desk.accept()
        try desk.disk.remove(desk.folder.path + "/specs/a.yaml")
        let next = try Desk([path], after: desk)
        #expect(try next.isSeenToBeAbsent())
        desk.folder.remove()
    }

    @Test(arguments: ["specs", "specs/a.yaml"], ["another folder", "none"])
    func `rule 10: a spec file is not treated as deleted if its directory is gone or replaced`(
        path: String,
        there: String
    ) async throws {
        let desk = try Desk([path])
        try desk.write("specs/a.yaml", replicas: 3)
        try await desk.accept()
        let next = try Desk([path], after: desk)
        // As when its disk is no longer mounted.
        try desk.disk.rename(desk.folder.path + "/specs", to: desk.folder.path + "/away")
        if there == "another folder" { try desk.disk.createDirectory(desk.folder.path + "/specs") }
        #expect(try !next.isSeenToBeAbsent())
        desk.folder.remove()
    }

    @Test func `rule 10: a spec file that is no longer watched is not treated as deleted`()
        async throws
    {
        let desk = try Desk(["specs/a.yaml"])
        try desk.write("specs/a.yaml", replicas: 3)
        try await desk.accept()
        let next = try Desk(["specs/b.yaml"], after: desk)
        #expect(try !next.isSeenToBeAbsent())
        desk.folder.remove()
    }

    @Test func `a spec directory that is watched under two paths declares its clusters once`()
        async throws
    {
        let desk = try Desk(["specs", "specs/../specs"])
        try desk.write("specs/a.yaml", replicas: 3)
        try await desk.accept()
        #expect(desk.watcher.current.problems.isEmpty)
        desk.folder.remove()
    }

    @Test
    func `rule 10: a spec directory that vanishes briefly marks no cluster's spec as deleted`()
        async throws
    {
        let desk = try Desk()
        try await desk.watching {
            try desk.write("specs/a.yaml", replicas: 3)
            try await eventually("it is read") { desk.replicas == [3] }
            try desk.disk.rename(desk.folder.path + "/specs", to: desk.folder.path + "/away")
            try await eventually("it is told") {
                !desk.watcher.current.problems.isEmpty
            }
            #expect(desk.watcher.current.missingNames.isEmpty)
            try desk.disk.rename(desk.folder.path + "/away", to: desk.folder.path + "/specs")
            try desk.write("specs/a.yaml", replicas: 5)
            try await eventually("it is read again") { desk.replicas == [5] }
        }
    }
}
