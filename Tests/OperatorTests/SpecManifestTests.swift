import ClusterAPI
import ClusterModel
import MachineOperator
import Testing

@Suite struct SpecManifestTests {
    private static let version = "apiVersion: etcd-operator.dev/v1alpha1"
    private static let cluster = "{\(version), kind: EtcdCluster, metadata: {name: a}}"
    private static let namespace = "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}"
    private static let json = """
        {"apiVersion": "etcd-operator.dev/v1alpha1", "kind": "EtcdCluster",
         "metadata": {"name": "a"}, "spec": {"replicas": 1}}
        """

    private func file(_ text: String, _ name: String = "a.yaml") -> SpecFile {
        SpecFile(path: "/s/\(name)", bytes: Array(text.utf8))
    }

    @Test func `an EtcdBackup manifest is accepted when the operator runs on Kubernetes`() {
        let text = "{\(Self.version), kind: EtcdBackup, metadata: {name: b}, spec: {cluster: a}}"
        let file = SpecFile(path: "/s/a.yaml", bytes: Array(text.utf8), runtime: .kubernetes)
        #expect(file.errors.isEmpty)
        #expect(file.backups.count == 1)
    }

    private func read(
        _ files: [String: String],
        after earlier: SpecCatalog = SpecCatalog()
    ) -> SpecCatalog {
        let readings = files.mapValues {
            SpecCatalog.FileReadResult.content(Array($0.utf8), age: .seconds(9))
        }
        var catalog = earlier
        let folders = ["/s": FileIdentity(device: 1, inode: 1)]
        for _ in 0..<2 { catalog.look(readings, in: folders, unreadable: [:], at: .seconds(100)) }
        return catalog
    }

    @Test func `an EtcdBackup in a broken file does not count as removed`() {
        let name = ClusterName(name: "a")
        let whole = read(["/s/a.yaml": Self.cluster])
        #expect(whole.knowsAllDeclarations(of: name))
        let broken = read(["/s/a.yaml": Self.cluster, "/s/b.yaml": "{kind: ["], after: whole)
        #expect(!broken.knowsAllDeclarations(of: name))
        #expect(!read([:], after: whole).knowsAllDeclarations(of: name))
    }

    private static let accepted: [(String, Int)] = [
        ("{apiVersion: v1, kind: List, items: [\(namespace), \(cluster)]}", 1),
        ("{kind: List, items: [{kind: List, items: [\(cluster)]}]}", 0),
        ("{\(version), kind: EtcdClusterList, items: [{metadata: {name: a}}]}", 0),
        ("\(namespace)\n---\nkind: Kustomization\n---\n\(cluster)", 2),
        ("{\(version), kind: EtcdCluster, metadata: {name: a, finalizers: [x], selfLink: y}}", 2),
    ]

    @Test(arguments: accepted)
    func `an EtcdCluster is found in a List, an exported object or among other kinds`(
        text: String,
        warnings: Int
    ) {
        let found = file(text)
        #expect(found.clusters.map(\.metadata.name) == ["a"], "\(found.errors)")
        #expect(found.warnings.count == warnings)
    }

    private static let mistyped: [String] = [
        "{\(version), kind: EtcdClustr}", "{apiVersion: v1, kind: EtcdCluster}",
        "{apiVersion: etcd-operator.io/v1, kind: Etcd}", "{apiVersion: v1, kind: List}",
        "metadata: {name: a}",
    ]

    @Test(arguments: mistyped)
    func `a misspelled kind or apiVersion is an error instead of being skipped`(text: String) {
        #expect(!file(text).errors.isEmpty)
    }

    @Test func `a kustomization without a kind is skipped`() {
        let found = file("resources: [a.yaml]", "kustomization.yaml")
        #expect(found.errors.isEmpty && found.skipped.count == 1)
    }

    @Test func `spec file extensions are case-insensitive, and skipped files are reported`() {
        let names = [".a.yaml", ".git", "a.JSON", "a.YML", "a.txt"]
        #expect(names.filter { SpecFile.isSpec($0) } == ["a.JSON", "a.YML"])
        let notes = SpecFile.skipNotes(for: names, in: "/s")
        #expect(notes.map { String($0.prefix { $0 != ":" }) } == ["/s/.a.yaml", "/s/a.txt"])
    }

    @Test func `unrelated JSON files in the spec directory are reported, but not as errors`() {
        let catalog = read([
            "/s/a.json": Self.json, "/s/package.json": #"{"name": "x"}"#, "/s/broken.json": "{[",
        ])
        #expect(catalog.clusters.count == 1 && catalog.notes.count == 2)
        #expect(catalog.problems.isEmpty && catalog.rejections.isEmpty)
    }

    @Test(arguments: [#"{"api"#, "{}"])
    func `a damaged JSON spec file does not make its cluster count as missing`(text: String) {
        let catalog = read(["/s/a.json": text], after: read(["/s/a.json": Self.json]))
        #expect(catalog.missingNames.isEmpty && catalog.rejections.count == 1)
    }

    @Test func `a cluster's JSON spec file is ignored while its YAML file exists, even if broken`()
    {
        let running = read(["/s/a.yaml": Self.cluster])
        let both = read(["/s/a.yaml": Self.cluster, "/s/a.json": Self.json], after: running)
        #expect(both.problems.isEmpty && both.notes.count == 1)
        let broken = read(["/s/a.yaml": "[", "/s/a.json": Self.json], after: both)
        #expect(broken.clusters.map(\.file) == ["/s/a.yaml"])
        let moved = read(["/s/a.json": Self.json], after: broken)
        #expect(moved.clusters.map(\.file) == ["/s/a.json"])
    }

    @Test func `a spec edit changes only the named item of a List`() throws {
        let head = "apiVersion: v1\nkind: List\nitems:\n- \(Self.namespace)\n"
        let item = "- \(Self.version)\n  kind: EtcdCluster\n  metadata:\n    name: "
        let edit = try SpecEdit(
            file: "/s/a.yaml",
            text: Array("\(head)\(item)a\n\(item)b\n".utf8),
            cluster: ClusterName(name: "a"),
            setting: .replicas(5)
        )
        let expected = "\(head)\(item)a\n  spec:\n    replicas: 5\n\(item)b\n"
        #expect(String(decoding: edit.bytes, as: UTF8.self) == expected)
    }
}
