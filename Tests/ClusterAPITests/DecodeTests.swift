import ClusterAPI
import Foundation
import TestKit
import Testing
import YAML

@Suite struct DecodeTests {
    @Test func `decoding reports the first 50 problems of a spec and counts the rest`() {
        let fields = (0..<5000).map { FieldTree.Field("field\($0)", FieldTree(.integer(1))) }
        let decoded = EtcdCluster.decode(
            FieldTree(
                .map([
                    .init("apiVersion", FieldTree(.string(EtcdCluster.apiVersion))),
                    .init("kind", FieldTree(.string(EtcdCluster.kind))),
                    .init("metadata", FieldTree(.map([.init("name", FieldTree(.string("a")))]))),
                    .init("spec", FieldTree(.map(fields))),
                ])
            )
        )
        #expect(decoded.resource == nil)
        #expect(decoded.problems.count == 51)
        #expect(decoded.problems.last?.message == "4950 more problems not shown")
    }

    @Test(arguments: [
        "auth: {enabled: true, rootPassword: Tr0ub4dor}", "auth: Tr0ub4dor",
        "auth: {rootPassword: 4711}", "auth: {rootPassword: {file: 4711}}",
        "auth: {rootPassword: {secretKeyRef: Tr0ub4dor}}",
        "auth: {credentialsSecretRef: {name: 'root:Tr0ub4dor', key: a}}",
        "backup: {encryption: Tr0ub4dor}", "pod: {env: TOKEN=Tr0ub4dor}",
        "restore: {id: a, from: {url: 'ftp://me:Tr0ub4dor@example.com/a'}}",
        "restore: {id: a, from: 'https://example.com/a?key=Tr0ub4dor'}",
    ])
    func `a secret in the wrong spec field is not echoed in the error`(field: String) throws {
        let text = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: a}
            spec: {\(field)}
            """
        let decoded = EtcdCluster.decode(try #require(try Node.parse(text).first).tree)
        #expect(decoded.resource == nil)
        for problem in decoded.problems {
            #expect(!problem.message.contains(/Tr0ub4dor|4711/), "\(problem)")
        }
    }

    @Test(arguments: Script.all(in: "decode"))
    func `each sample manifest decodes to its expected cluster or problems`(script: Script) throws {
        try script.run { command in
            let prefix =
                command.name == "spec"
                ? [
                    "apiVersion: etcd-operator.dev/v1alpha1", "kind: EtcdCluster",
                    "metadata: {name: orders}", "spec:",
                ] : []
            let text = (prefix + command.input).joined(separator: "\n")
            let tree = try #require(try Node.parse(text).first).tree
            let decoded = EtcdCluster.decode(tree, in: command.value("directory"))
            var lines = decoded.problems.map { $0.described(in: "f.yaml") }
            if let cluster = decoded.resource, command.has("show") {
                lines.append(Node.yaml([Node(cluster.tree)]))
            }
            return lines.joined(separator: "\n")
        }
    }

    @Test func `a resource without a spec decodes to the current defaults`() throws {
        let text = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: orders}
            """
        let decoded = EtcdCluster.decode(try #require(try Node.parse(text).first).tree)
        #expect(decoded.problems.isEmpty)
        var expected = EtcdCluster(metadata: Metadata(name: "orders"))
        expected.spec = ClusterDefaults.current.spec
        // The default backups need a store.
        expected.spec.backup = ClusterSpec.Backup()
        #expect(decoded.resource == expected)
    }

    @Test func `rule 35: decoding can fill omitted spec fields with an earlier release's defaults`()
        throws
    {
        var old = EtcdCluster(metadata: Metadata(name: "old"))
        old.spec.settings.heartbeatInterval = .milliseconds(50)
        old.spec.engine = .embedded(compatibility: "3.4")
        func read(_ spec: String) throws -> Decoded<EtcdCluster> {
            let text = """
                apiVersion: etcd-operator.dev/v1alpha1
                kind: EtcdCluster
                metadata: {name: orders}
                spec: \(spec)
                """
            let tree = try #require(try Node.parse(text).first).tree
            return EtcdCluster.decode(tree, defaults: old)
        }
        let silent = try #require(try read("{engine: {type: embedded}}").resource)
        #expect(silent.metadata == Metadata(name: "orders") && silent.spec == old.spec)
        let said = try read("{settings: {heartbeatInterval: 100ms}}").resource
        #expect(said?.spec.settings == ClusterSpec.Settings())
        // Validation applies to the values after defaulting.
        old.spec.settings.heartbeatInterval = .milliseconds(500)
        #expect(try read("{}").errors.first?.path == "spec.settings.electionTimeout")
    }

    @Test func `a stored spec stays readable with unknown fields or under stricter validation`()
        throws
    {
        let text = """
            {"apiVersion": "etcd-operator.dev/v1alpha1", "kind": "EtcdCluster",
             "metadata": {"name": "orders", "owner": "nobody"},
             "spec": {"replicas": 5, "color": "red", "storage": {"medium": "x"},
               "settings": {"heartbeatInterval": "500ms"}}}
            """
        let stored = try JSONDecoder().decode(EtcdCluster.self, from: Data(text.utf8))
        #expect(stored.spec.replicas == 5)
        #expect(stored.spec.settings.heartbeatInterval == .milliseconds(500))
        let wrong = text.replacing("\"replicas\": 5", with: "\"replicas\": \"many\"")
        #expect(throws: DecodingError.self) {
            try JSONDecoder().decode(EtcdCluster.self, from: Data(wrong.utf8))
        }
    }

    @Test func `a cluster resource survives a YAML round trip`() throws {
        var cluster = EtcdCluster(metadata: Metadata(name: "orders", namespace: "shop"))
        cluster.metadata.labels = ["team": "a", "example.com/tier": "1"]
        cluster.metadata.annotations = ["note": "two\nlines"]
        cluster.spec.replicas = 5
        cluster.spec.engine = .etcd(version: nil, binary: "/usr/bin/etcd")
        cluster.spec.storage.quota = Quantity(bytes: 2 << 30)
        cluster.spec.settings.heartbeatInterval = .milliseconds(50)
        cluster.spec.settings.extraArgs = [.init(name: "max-txn-ops", value: "256")]
        cluster.spec.settings.separateMetricsPort = false
        cluster.spec.network.basePort = 23790
        cluster.spec.tls.mode = .auto
        cluster.spec.paused = true
        cluster.spec.deletionPolicy = .delete
        let written = Node.yaml([Node(cluster.tree)])
        let decoded = EtcdCluster.decode(try #require(try Node.parse(written).first).tree)
        #expect(decoded.problems.isEmpty)
        #expect(decoded.resource == cluster)
    }

    /// Any input gives a cluster or an error with a location, never a crash.
    @Test(arguments: Seed.batch(20))
    func `random resources are accepted or rejected without a crash`(seed: Seed) {
        var random = seed.generator()
        let names =
            EtcdCluster.schema.paths.flatMap(\.names) + ["apiVersion", "kind", "x", "", "a.b"]
        var accepted = 0
        for _ in 0..<200 {
            var fields = [
                FieldTree.Field("apiVersion", FieldTree(.string(EtcdCluster.apiVersion))),
                FieldTree.Field("kind", FieldTree(.string(EtcdCluster.kind))),
                FieldTree.Field(
                    "metadata",
                    FieldTree(.map([FieldTree.Field("name", FieldTree(.string("a")))]))
                ),
            ]
            if random.chance(0.8) {
                fields.append(FieldTree.Field("spec", randomTree(&random, names, depth: 3)))
            } else {
                fields = [FieldTree.Field(random.pick(names), randomTree(&random, names, depth: 3))]
            }
            let decoded = EtcdCluster.decode(FieldTree(.map(fields)))
            #expect((decoded.resource == nil) == !decoded.errors.isEmpty)
            if let cluster = decoded.resource {
                accepted += 1
                #expect(EtcdCluster.decode(cluster.tree).resource == cluster)
            }
        }
        #expect(accepted > 0)
    }
}

private func randomTree(_ random: inout Generator, _ names: [String], depth: Int) -> FieldTree {
    switch random.below(depth > 0 ? 9 : 6) {
    case 0: FieldTree(.null)
    case 1: FieldTree(.bool(random.chance(0.5)))
    case 2: FieldTree(.integer(Int64(random.below(12)) - 2))
    case 3: FieldTree(.number(random.pick(["1.5", "1e99", ".inf", "99999999999999999999"])))
    case 4: FieldTree(.string(random.pick(["", "1s", "8Gi", "etcd", "Retain", "127.0.0.1", "é"])))
    case 5: FieldTree(.integer(random.chance(0.5) ? .max : .min))
    case 6: FieldTree(.list([randomTree(&random, names, depth: depth - 1)]))
    default:
        FieldTree(
            .map(
                (0..<random.below(3)).map { _ in
                    FieldTree.Field(
                        random.pick(names),
                        randomTree(&random, names, depth: depth - 1)
                    )
                }
            )
        )
    }
}

extension Node {
    /// This node as a format-neutral tree, with its source positions.
    var tree: FieldTree {
        let place = mark.map { SourceMark(line: $0.line, column: $0.column) }
        let value: FieldTree.Value =
            switch content {
            case .sequence(let items): .list(items.map(\.tree))
            case .mapping(let pairs):
                .map(
                    pairs.map { pair in
                        let mark = pair.keyMark.map { SourceMark(line: $0.line, column: $0.column) }
                        return FieldTree.Field(pair.key, pair.value.tree, keyMark: mark)
                    }
                )
            case .scalar:
                switch resolved {
                case .null, nil: .null
                case .boolean(let flag): .bool(flag)
                case .integer(let number): .integer(number)
                case .float(let text): .number(text)
                case .string(let text): .string(text)
                }
            }
        return FieldTree(value, mark: place)
    }

    init(_ tree: FieldTree) {
        switch tree.value {
        case .null: self.init(.scalar(Scalar("null")))
        case .bool(let flag): self.init(.scalar(Scalar("\(flag)")))
        case .integer(let number): self.init(.scalar(Scalar("\(number)")))
        case .number(let text): self.init(.scalar(Scalar(text)))
        case .string(let text):
            self.init(.scalar(Scalar(text, style: CoreSchema.style(forText: text))))
        case .list(let items): self.init(.sequence(items.map { Node($0) }))
        case .map(let fields):
            self.init(.mapping(fields.map { Pair($0.key, Node($0.value)) }))
        }
    }
}
