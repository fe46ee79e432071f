import Foundation
import TestKit
import Testing

/// The commands that only describe or check resources: `crd`, `explain` and `validate`. They need
/// no state directory and start nothing.
@Suite(.timeLimit(.minutes(2))) struct SchemaCommandTests {
    private func run(_ arguments: String...) async throws -> Program.Outcome {
        try await Program.run("\(builtPrograms())/etcd-operator", arguments)
    }

    private static let samples = "\(repositoryRoot())/Manifests/samples"

    @Test
    func `the crd command prints the repository's CRD manifests, as YAML or JSON`() async throws {
        var files: [String] = []
        for kind in ["etcdclusters", "etcdbackups", "etcdusers"] {
            let path = "\(repositoryRoot())/Manifests/crds/\(kind).yaml"
            files.append(String(decoding: try readFile(path), as: UTF8.self))
            #expect(try await run("crd", kind).output == files.last)
        }
        #expect(try await run("crd").output == files.joined(separator: "---\n"))
        let json = try await run("crd", "-o", "json")
        let object = try JSONSerialization.jsonObject(with: Data(json.output.utf8))
        let root = try #require(object as? [String: Any])
        let items = try #require(root["items"] as? [[String: Any]])
        #expect(
            items.map { $0["kind"] as? String }
                == Array(repeating: "CustomResourceDefinition", count: 3)
        )
        #expect(try await run("crd", "-o", "table").status == 2)
    }

    @Test(arguments: [
        ("etcdcluster.spec.healing", "replaceAfter <duration>, default 5m"),
        ("etcdclusters.spec.healing.replaceAfter", "Accepts a duration from 1s to 1d"),
        ("ec.spec.settings", "Rule: electionTimeout must be at least five times"),
        ("ec.status.members", "name <string>"), ("spec", "replicas <integer>, default 3"),
        ("spec.maintenance.window", "maintenance windows are not supported"),
        ("ec", "status <object>"),
    ])
    func `explain describes a field`(field: String, says: String) async throws {
        let outcome = try await run("explain", field)
        #expect(outcome.status == 0, "\(outcome.errors)")
        #expect(outcome.output.contains(says), "\(outcome.output)")
    }

    @Test
    func `explain lists nested fields on request, and suggests a fix for a typo`() async throws {
        let outcome = try await run("explain", "ec.spec", "--recursive")
        #expect(outcome.output.contains("\n    defragment <object>\n      schedule <schedule>\n"))
        let missing = try await run("explain", "ec.spec.healin")
        #expect(missing.status == 3)
        #expect(missing.errors.contains("did you mean spec.healing?"))
    }

    @Test
    func `validate reads files and directories, and reports and counts every error`() async throws {
        let folder = try TemporaryDirectory("etcd-operator-validate")
        defer { folder.remove() }
        let bad = "\(folder.path)/bad.yaml"
        let text = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: a}
            spec: {replica: 3, paused: 1}
            """
        try Data(text.utf8).write(to: URL(fileURLWithPath: bad))

        let good = try await run("validate", Self.samples)
        #expect(good.status == 0)
        #expect(good.output.contains("\n11 files, 11 clusters, 0 errors, "))
        // The samples name secrets and a binary that only the target machine has.
        #expect(good.errors.split(separator: "\n").allSatisfy { $0.contains("on this machine") })

        let mixed = try await run("validate", bad, Self.samples)
        #expect(mixed.status == 1)
        #expect(mixed.errors.contains("\(bad):4:8: error: spec.replica: unknown field"))
        #expect(mixed.errors.contains("\(bad):4:28: error: spec.paused: expected true or false"))
        #expect(mixed.output.contains("\n12 files, 11 clusters, 2 errors, "))

        let missing = try await run("validate", "\(folder.path)/none", bad)
        #expect(missing.status == 3)
        #expect(missing.errors.contains("\(folder.path)/none: no such file or directory"))
        #expect(missing.errors.contains("spec.replica"), "the others are checked all the same")

        // A file that is named twice is read once. A cluster that is declared twice is an error.
        let twice = try await run("validate", Self.samples, "\(Self.samples)/quickstart.yaml")
        #expect(twice.status == 0)
        let copy = "\(folder.path)/copy.yaml"
        try FileManager.default.copyItem(atPath: "\(Self.samples)/quickstart.yaml", toPath: copy)
        let both = try await run("validate", Self.samples, copy)
        #expect(both.status == 1)
        #expect(both.errors.contains("cluster default/quickstart is also declared in"))

        let nothing = try await run("validate", "-")
        #expect(nothing.status == 0)
        #expect(nothing.output.hasPrefix("-: ok, declares nothing\n"))
        #expect(try await run("validate").status == 2)
    }

    @Test func `backup delete --undo requires a backup name`() async throws {
        let outcome = try await run("backup", "delete", "quickstart", "latest", "--undo")
        #expect(outcome.status == 2 && outcome.errors.contains("requires a backup name"))
    }

    @Test func `a command exits with 1 when its output goes to a full disk`() async throws {
        let command = "exec '\(builtPrograms())/etcd-operator' crd >/dev/full"
        let outcome = try await Program.run("/bin/sh", ["-c", command])
        #expect(outcome.status == 1)
        #expect(outcome.errors.contains("cannot write to standard output"), "\(outcome.errors)")
    }
}
