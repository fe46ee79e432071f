import Adapters
import ClusterAPI
import Controller
import DiskIO
import MachineOperator
import ProcessesAndFiles
import StorageDoubles
import TestKit
import Testing

/// The edits that `apply` and `delete -f` make to watched spec files.
@Suite final class SpecChangesTests {
    private let folder: TemporaryDirectory
    private let state: StateDirectory
    private let specs: String

    init() throws {
        let folder = try TemporaryDirectory("spec-changes")
        self.folder = folder
        state = try StateDirectory(creating: folder.path + "/state")
        specs = folder.path + "/specs"
        try FileDisk().createDirectory(folder.path + "/specs")
    }

    deinit { folder.remove() }

    private func cluster(_ name: String, _ spec: String = "replicas: 1") -> String {
        """
        apiVersion: etcd-operator.dev/v1alpha1
        kind: EtcdCluster
        metadata: { name: \(name) }
        spec: { \(spec) }

        """
    }

    private func write(_ name: String, _ text: String) throws {
        try FileDisk().replace("\(specs)/\(name)", with: Array(text.utf8))
    }

    private func text(_ path: String) throws -> String {
        String(decoding: try readFile(path), as: UTF8.self)
    }

    private func clusters(_ name: String) throws -> [EtcdCluster] {
        SpecFile(path: "\(specs)/\(name)", bytes: try readFile("\(specs)/\(name)")).clusters
    }

    /// Returns the contents of the saved copies.
    @discardableResult
    private func apply(_ text: String, watching path: String? = nil) throws -> [String] {
        var changes = SpecChanges(watching: [path ?? specs], in: state)
        for manifest in try Manifest.objects(in: "/home/a/in.yaml", bytes: Array(text.utf8)) {
            _ = try changes.apply(manifest)
        }
        return try commit(changes)
    }

    private func remove(_ name: String) throws -> [String] {
        var changes = SpecChanges(watching: [specs], in: state)
        try changes.remove(ObjectReference(cluster: ClusterName(name: name)))
        return try commit(changes)
    }

    private func commit(_ changes: SpecChanges) throws -> [String] {
        var copies: [String] = []
        try changes.commit { _, copy in copies.append(copy) }
        return try copies.map { try text($0) }
    }

    @Test func `apply keeps a spec file's other documents and saves the previous version`() throws {
        let first = "# first\n\(cluster("a"))--- \n# second\n"
        let last = "---\n\(cluster("c"))# end\n"
        let original = first + cluster("b") + last
        try write("all.yaml", original)
        #expect(try apply(cluster("b", "replicas: 3")) == [original])
        #expect(try clusters("all.yaml").map { $0.spec.replicas } == [1, 3, 1])
        let edited = try text(specs + "/all.yaml")
        #expect(edited.hasPrefix("# first\n\(cluster("a"))---\n# second\n"))
        #expect(edited.hasSuffix(last))
        #expect(try apply(cluster("b", "replicas: 3")).isEmpty)
    }

    @Test func `apply replaces one item of a JSON list and keeps the others`() throws {
        let list = """
            {"apiVersion": "etcd-operator.dev/v1alpha1", "kind": "EtcdClusterList",
             "items": [{"metadata": {"name": "a"}}, {"metadata": {"name": "b"}}]}
            """
        try write("all.json", list)
        try apply(cluster("b", "replicas: 5"))
        #expect(try text(specs + "/all.json").hasPrefix("{"))
        #expect(try clusters("all.json").map { $0.name.name } == ["a", "b"])
        #expect(try clusters("all.json").last?.spec.replicas == 5)
    }

    @Test func `applying a new cluster does not overwrite a spec file that has its name`() throws {
        try write("a.yaml", cluster("other"))
        try apply(cluster("a"))
        #expect(try text(specs + "/a.yaml") == cluster("other"))
        #expect(try clusters("a.2.yaml").map { $0.name.name } == ["a"])
    }

    @Test
    func `apply keeps spec.restore and spec.restartedAt unless the manifest sets them to null`()
        throws
    {
        let restore = "restore: { id: back, from: { file: /old.db } }"
        try write("a.yaml", cluster("a", "replicas: 1, restartedAt: noon, \(restore)"))
        #expect(try apply(cluster("a")).isEmpty)
        try apply(cluster("a", "replicas: 3"))
        #expect(try clusters("a.yaml").first?.spec.restore?.id == "back")
        try apply(cluster("a", "replicas: 3, restore: null"))
        let spec = try #require(try clusters("a.yaml").first).spec
        #expect(spec.restore == nil)
        #expect(spec.restartedAt == "noon")
    }

    @Test func `apply resolves only new relative paths against the manifest's directory`()
        throws
    {
        try write("a.yaml", cluster("a", "replicas: 1, storage: { paths: [old] }"))
        try apply(cluster("a", "replicas: 3, storage: { paths: [old, new] }"))
        let expected: [String] = [specs + "/old", "/home/a/new"]
        #expect(try clusters("a.yaml").first?.spec.storage.paths == expected)
    }

    @Test func `deleting a spec file's last document removes the file`() throws {
        let second = "---\n" + cluster("b")
        try write("all.yaml", cluster("a") + second)
        _ = try remove("a")
        #expect(try remove("b") == [second])
        #expect(fileNames(in: specs).isEmpty)
    }

    @Test func `apply refuses unsafe edits before it writes any file`() throws {
        try write("one.yaml", cluster("twice"))
        try write("two.yaml", cluster("twice"))
        try write("bad.yaml", cluster("a") + "---\n" + cluster("b", "replica: 1"))
        let new = cluster("new") + "---\n"
        for name in ["twice", "a"] {
            let manifests = new + cluster(name, "replicas: 3")
            #expect(throws: OperatorError.self) { try self.apply(manifests) }
        }
        let file = specs + "/one.yaml"
        #expect(throws: OperatorError.self) { try self.apply(new, watching: file) }
        #expect(fileNames(in: specs).sorted() == ["bad.yaml", "one.yaml", "two.yaml"])
    }

    @Test func `the namespace option sets a missing namespace, and rejects a conflicting one`()
        throws
    {
        let plain = Array(cluster("a").utf8)
        let objects = try Manifest.objects(in: "-", bytes: plain, namespace: "shop")
        #expect(objects.first?.reference.name == ClusterName(namespace: "shop", name: "a"))
        let other = Array(cluster("a, namespace: bank").utf8)
        #expect(throws: OperatorError.self) {
            try Manifest.objects(in: "-", bytes: other, namespace: "shop")
        }
    }
}
