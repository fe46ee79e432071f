import ClusterAPI
import Controller
import DiskIO
import Glibc
import MachineOperator
import StorageDoubles
import TestKit
import Testing

@Suite struct SpecEditTests {
    private static let one = """
        apiVersion: etcd-operator.dev/v1alpha1
        kind: EtcdCluster
        metadata: { name: one }
        """
    private static let two = """
        # the shop's
        apiVersion: etcd-operator.dev/v1alpha1
        kind: EtcdCluster
        metadata:
          name: one
          namespace: shop
        spec:
          replicas: 1 # for now
        """

    private func edit(
        _ text: String,
        _ namespace: String = "default",
        to replicas: Int
    ) throws(OperatorError) -> SpecEdit {
        try SpecEdit(
            file: "/specs/a.yaml",
            text: Array(text.utf8),
            cluster: ClusterName(namespace: namespace, name: "one"),
            setting: .replicas(replicas)
        )
    }

    @Test func `a spec edit changes only the document with the cluster's name and namespace`()
        throws
    {
        let text = "\(Self.one)\n---\n\(Self.two)\n"
        let shop = try edit(text, "shop", to: 5)
        #expect(
            String(decoding: shop.bytes, as: UTF8.self)
                == text.replacing("replicas: 1 #", with: "replicas: 5 #")
        )
        #expect(shop.before.replicas == 1)
        #expect(shop.place == "/specs/a.yaml:12:13")
        let ours = try edit(text, to: 5)
        #expect(
            String(decoding: ours.bytes, as: UTF8.self)
                == text.replacing("name: one }", with: "name: one }\nspec:\n  replicas: 5")
        )
        #expect(ours.before.replicas == 3)
    }

    @Test func `setting replicas to its current value leaves the spec file unchanged`() throws {
        #expect(try edit(Self.two, "shop", to: 1).bytes == Array(Self.two.utf8))
        #expect(try edit(Self.one, to: 3).bytes == Array(Self.one.utf8))
    }

    @Test func `setting an even number of replicas gives one warning`() throws {
        #expect(try edit(Self.two, "shop", to: 4).warnings.count == 1)
        #expect(try edit(Self.two, "shop", to: 5).warnings.isEmpty)
    }

    @Test func `an impossible spec edit is refused with its file, line and column`() throws {
        let tooMany = #expect(throws: OperatorError.self) { try edit(Self.two, "shop", to: 11) }
        #expect(tooMany?.code == .usage && tooMany?.what.contains("a.yaml:8:13") == true)
        let absent = #expect(throws: OperatorError.self) { try edit(Self.two, to: 5) }
        #expect(absent?.code == .notFound)
        let broken = #expect(throws: OperatorError.self) {
            try edit(Self.two.replacing("replicas", with: "replica"), "shop", to: 5)
        }
        #expect(broken?.code == .refused && broken?.what.contains("a.yaml:8:3") == true)
        let alias = #expect(throws: OperatorError.self) {
            try edit(Self.two.replacing("replicas: 1", with: "replicas: &n 1"), "shop", to: 5)
        }
        #expect(alias?.code == .refused && alias?.place == "/specs/a.yaml:8:13")
    }

    @Test func `writing a new spec.restore leaves no field of the previous one`() throws {
        let two = "\(Self.two)\n  backup: { store: { file: { path: /backups } } }"
        let old = """
            \(two)
              restore:
                id: a
                to:
                  revision: 5
                from:
                  backup: latest # of the other
                  cluster: other
                  timeline: 1f2e3d4c-1
            """
        var wanted = ClusterSpec.Restore()
        wanted.id = "b"
        wanted.file = "/saved.db"
        let edit = try SpecEdit(
            file: "/specs/a.yaml",
            text: Array(old.utf8),
            cluster: ClusterName(namespace: "shop", name: "one"),
            setting: .restore(wanted)
        )
        let new = """
            \(two)
              restore:
                id: "b"
                from:
                  file: "/saved.db"

            """
        #expect(String(decoding: edit.bytes, as: UTF8.self) == new)
        (wanted.file, wanted.backup, wanted.timeline) = (nil, "latest", "1f2e3d4c-2")
        let next = try SpecEdit(
            file: "/specs/a.yaml",
            text: edit.bytes,
            cluster: ClusterName(namespace: "shop", name: "one"),
            setting: .restore(wanted)
        )
        #expect(String(decoding: next.bytes, as: UTF8.self).contains(#"timeline: "1f2e3d4c-2""#))
    }

    @Test func `the approval of a recovery is written as an annotation`() throws {
        let edit = try SpecEdit(
            file: "/specs/a.yaml",
            text: Array(Self.one.utf8),
            cluster: ClusterName(name: "one"),
            setting: .approvedRecovery(clusterID: "1e3")
        )
        let metadata = #"{ name: one, annotations: {etcd-operator.dev/recover-cluster: "1e3"} }"#
        #expect(String(decoding: edit.bytes, as: UTF8.self).hasSuffix(metadata))
    }

    @Test(arguments: ["quickstart", "tuned"])
    func `scaling a sample manifest changes only one line`(name: String) throws {
        let path = "\(repositoryRoot())/Manifests/samples/\(name).yaml"
        let text = try readFile(path)
        let cluster = try #require(SpecFile(path: path, bytes: text).clusters.first)
        let edit = try SpecEdit(
            file: path,
            text: text,
            cluster: cluster.name,
            setting: .replicas(7)
        )
        let old = String(decoding: text, as: UTF8.self)
        let new = String(decoding: edit.bytes, as: UTF8.self)
        #expect(new == old.replacing("replicas: \(cluster.spec.replicas)", with: "replicas: 7"))
    }
}

@Suite struct SpecReplacementTests {
    private struct Desk {
        let folder: TemporaryDirectory
        var path: String { folder.path + "/a.yaml" }

        init(_ text: String = "old\n", mode: mode_t = 0o640) throws {
            folder = try TemporaryDirectory("replace")
            try FileDisk().replace(folder.path + "/a.yaml", with: Array(text.utf8))
            _ = unsafe chmod(path, mode)
        }

        func text() throws -> String { String(decoding: try readFile(path), as: UTF8.self) }

        var info: stat {
            var info = stat()
            _ = unsafe stat(path, &info)
            return info
        }

        var names: [String] { fileNames(in: folder.path).sorted() }
    }

    @Test(arguments: [0o640, 0o444, 0o777] as [mode_t])
    func `replacing a spec file keeps its mode and owner`(mode: mode_t) throws {
        let desk = try Desk(mode: mode)
        defer { desk.folder.remove() }
        if geteuid() == 0 { _ = unsafe chown(desk.path, 1234, 5678) }
        _ = unsafe chmod(desk.path, mode)
        let before = desk.info
        try SpecReplacement(of: desk.path).write(Array("new\n".utf8))
        #expect(try desk.text() == "new\n")
        let after = desk.info
        #expect(after.st_mode == before.st_mode)
        #expect(after.st_uid == before.st_uid)
        #expect(after.st_gid == before.st_gid)
        #expect(after.st_ino != before.st_ino, "in one step")
        #expect(desk.names == ["a.yaml"])
    }

    @Test func `replacing a symlinked spec file changes the target and keeps the link`() throws {
        let desk = try Desk()
        defer { desk.folder.remove() }
        try FileDisk().createDirectory(desk.folder.path + "/links")
        let link = desk.folder.path + "/links/b.yaml"
        _ = unsafe symlink("../a.yaml", link)
        try SpecReplacement(of: link).write(Array("new\n".utf8))
        #expect(try desk.text() == "new\n")
        var info = stat()
        _ = unsafe lstat(link, &info)
        #expect(info.st_mode & S_IFMT == S_IFLNK)
        #expect(fileNames(in: desk.folder.path + "/links") == ["b.yaml"])
    }

    @Test func `a spec file that changed since it was read is not replaced`() throws {
        let desk = try Desk()
        defer { desk.folder.remove() }
        let replacement = try SpecReplacement(of: desk.path)
        try FileDisk().replace(desk.path, with: Array("theirs\n".utf8))
        let error = #expect(throws: OperatorError.self) {
            try replacement.write(Array("new\n".utf8))
        }
        #expect(error?.code == .refused)
        #expect(try desk.text() == "theirs\n")
        #expect(desk.names == ["a.yaml"])
    }

    @Test func `a missing path, a directory or a hard-linked spec file is not replaced`() throws {
        let desk = try Desk()
        defer { desk.folder.remove() }
        let absent = #expect(throws: OperatorError.self) {
            try SpecReplacement(of: desk.folder.path + "/none.yaml")
        }
        #expect(absent?.code == .notFound)
        let folder = #expect(throws: OperatorError.self) {
            try SpecReplacement(of: desk.folder.path)
        }
        #expect(folder?.code == .refused)
        _ = unsafe Glibc.link(desk.path, desk.folder.path + "/b.yaml")
        let linked = #expect(throws: OperatorError.self) { try SpecReplacement(of: desk.path) }
        #expect(linked?.code == .refused)
    }
}
