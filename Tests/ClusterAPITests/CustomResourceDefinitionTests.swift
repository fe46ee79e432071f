import ClusterAPI
import TestKit
import Testing
import YAML

@Suite struct CustomResourceDefinitionTests {
    private let schema = EtcdCluster.schema
    private let tree = CustomResourceDefinition<EtcdCluster>().tree

    private var version: FieldTree? {
        guard case .list(let versions)? = tree["spec"]?["versions"]?.value else { return nil }
        return versions.first
    }

    private func root() throws -> FieldTree {
        try #require(version?["schema"]?["openAPIV3Schema"])
    }

    /// The schema of a field, through the properties of its groups and the items of lists.
    private func node(_ path: FieldPath) throws -> FieldTree {
        try path.names.reduce(try root()) { tree, name in
            let group = tree["items"] ?? tree
            return try #require(group["properties"]?[name], "\(path)")
        }
    }

    @Test func `the CRDs in Manifests match the output of the crd command`() throws {
        let trees = [
            EtcdCluster.plural: tree,
            EtcdBackup.plural: CustomResourceDefinition<EtcdBackup>().tree,
            UserResource.plural: CustomResourceDefinition<UserResource>().tree,
        ]
        for (kind, tree) in trees {
            try expectGenerated("Manifests/crds/\(kind).yaml", toBe: Node.yaml([Node(tree)]))
        }
    }

    /// An API server rejects a CRD whose defaults do not pass its own validation.
    @Test func `a CRD object with a required field has no default`() {
        let definition = CustomResourceDefinition<EtcdBackup>().tree
        guard case .list(let versions)? = definition["spec"]?["versions"]?.value else {
            Issue.record("there are no versions")
            return
        }
        let root = versions.first?["schema"]?["openAPIV3Schema"]
        #expect(root?["required"] == ["spec"])
        #expect(root?["properties"]?["spec"]?["required"] == ["cluster"])
        #expect(root?["properties"]?["spec"] != nil)
        #expect(root?["properties"]?["spec"]?["default"] == nil)
    }

    @Test func `the CRD has every field with its description and its default`() throws {
        for field in schema.fields where field.path.names[0] == "spec" {
            let node = try node(field.path)
            #expect(node["description"] == .text(field.summary), "\(field.path)")
            #expect(node["default"] == field.crdDefault, "\(field.path)")
        }
        for group in schema.groups where group.path.names[0] == "spec" {
            #expect(try node(group.path)["description"] == .text(group.summary), "\(group.path)")
        }
        for field in schema.status {
            #expect(try node(field.path)["description"] == .text(field.summary), "\(field.path)")
        }
    }

    /// The operator's default depends on the store and on the cluster's past.
    @Test(arguments: [EtcdCluster.schedulePath, EtcdCluster.continuousPath])
    func `the API server does not decide which backups are taken`(path: String) throws {
        let field = FieldPath(parsing: path)
        #expect(try node(field)["default"] == nil)
        #expect(try node(field.parent)["default"]?.fields.isEmpty == true)
    }

    @Test func `every CEL rule is well formed and attached to the field that it validates`() throws
    {
        #expect(!schema.celRules.isEmpty)
        for rule in schema.celRules where rule.place.names[0] == "spec" {
            let rules = try #require(try node(rule.place)["x-kubernetes-validations"])
            guard case .list(let items) = rules.value else {
                Issue.record("\(rule.place) has no list of rules")
                continue
            }
            #expect(items.contains { $0["rule"] == .text(rule.expression) }, "\(rule.place)")
            #expect(!rule.message.isEmpty && !rule.message.hasSuffix("."), "\(rule.message)")
            #expect(rule.expression.contains("self"), "\(rule.expression)")
            #expect(isBalanced(rule.expression), "\(rule.expression)")
        }
    }

    /// CEL rules validate a default as written, so it must contain the fields that they read.
    @Test func `the default of an object with CEL rules has every field that the rules read`()
        throws
    {
        for group in schema.groups where !group.isAlternative {
            guard schema.celRules.contains(where: { $0.place == group.path }) else { continue }
            let defaults = try #require(try node(group.path)["default"], "\(group.path)")
            for rule in schema.celRules where rule.place == group.path {
                for name in schema.names(below: group.path)
                where rule.expression.contains("self.\(name)")
                    && !rule.expression.contains("has(self.\(name))")
                {
                    #expect(defaults[name] != nil, "\(group.path).\(name)")
                }
            }
        }
    }

    @Test func `mutually exclusive CRD fields have no default, so that they can be omitted`() throws
    {
        #expect(try node(FieldPath(parsing: "spec.engine.embedded"))["default"] == nil)
        #expect(try node(FieldPath(parsing: "spec.engine.etcd"))["default"] == nil)
        #expect(try node(FieldPath(parsing: "spec"))["default"] == .map(["replicas": 3]))
    }

    @Test func `the CRD has a structural schema, as an API server requires`() throws {
        var count = 0
        try check(try root(), at: "") { count += 1 }
        #expect(count > 60)
    }

    @Test func `every numeric bound in the CRDs is exact as a float, as an API server stores it`()
        throws
    {
        let text = Node.yaml([
            Node(tree), Node(CustomResourceDefinition<EtcdBackup>().tree),
            Node(CustomResourceDefinition<UserResource>().tree),
        ])
        let bounds = text.matches(of: #/(?:minimum|maximum): -?(\d+)/#)
        let limit: UInt64 = 1 << 53
        #expect(bounds.count > 10)
        for bound in bounds {
            let size = try #require(UInt64(bound.output.1))
            #expect(size < limit)
        }
    }

    /// Checks that a schema is structural, and uses only the keywords allowed in one.
    private func check(_ node: FieldTree, at path: String, count: () -> Void) throws {
        count()
        let keywords = [
            "type", "format", "description", "default", "properties", "required", "items", "enum",
            "minimum", "maximum", "pattern", "minLength", "maxLength", "maxProperties", "maxItems",
            "additionalProperties", "anyOf", "x-kubernetes-int-or-string",
            "x-kubernetes-validations", "x-kubernetes-list-type", "x-kubernetes-list-map-keys",
            "x-kubernetes-preserve-unknown-fields", "x-kubernetes-map-type",
        ]
        for field in node.fields { #expect(keywords.contains(field.key), "\(path): \(field.key)") }
        #expect(Set(node.fields.map(\.key)).count == node.fields.count, "\(path)")
        if node["x-kubernetes-int-or-string"] == true {
            #expect(node["type"] == nil, "\(path)")
            #expect(
                node["anyOf"] == [.map(["type": "integer"]), .map(["type": "string"])],
                "\(path)"
            )
        } else {
            #expect(node["type"] != nil && node["anyOf"] == nil, "\(path)")
        }
        #expect((node["type"] == "array") == (node["items"] != nil), "\(path)")
        #expect(node["properties"] == nil || node["additionalProperties"] == nil, "\(path)")
        if node["x-kubernetes-validations"] != nil, node["type"] == "string" {
            #expect(node["maxLength"] != nil, "\(path): the cost of its rules has no bound")
        }
        for property in node["properties"]?.fields ?? [] {
            try check(property.value, at: "\(path).\(property.key)", count: count)
        }
        for inner in ["items", "additionalProperties"] {
            if let node = node[inner] { try check(node, at: "\(path)[]", count: count) }
        }
    }

    @Test func `the EtcdUser CRD keeps its JSONPath filter and defaults observedGeneration to -1`()
    {
        let text = Node.yaml([Node(CustomResourceDefinition<UserResource>().tree)])
        #expect(text.contains(#".status.conditions[?(@.type=="Ready")].status"#))
        #expect(text.contains("observedGeneration: -1"))
    }

    @Test func `printer columns and the scale subresource refer to existing fields`() throws {
        for column in schema.columns where !column.path.hasPrefix("metadata") {
            _ = try node(FieldPath(parsing: String(column.path.prefix { $0 != "[" })))
        }
        let scale = try #require(version?["subresources"]?["scale"])
        #expect(scale.fields.count == 3)
        for field in scale.fields {
            guard case .string(let path) = field.value.value else { continue }
            _ = try node(FieldPath(parsing: path))
        }
    }

    @Test func `the CRD has the expected name, short name, scope and status subresource`() {
        #expect(tree["metadata"]?["name"] == "etcdclusters.etcd-operator.dev")
        #expect(tree["spec"]?["names"]?["shortNames"] == ["ec"])
        #expect(tree["spec"]?["scope"] == "Namespaced")
        #expect(version?["subresources"]?["status"] == .map([:]))
    }

    private func isBalanced(_ text: String) -> Bool {
        var open: [Character] = []
        let pairs: [Character: Character] = [")": "(", "]": "[", "}": "{"]
        var quoted = false
        for character in text {
            if character == "'" { quoted.toggle() }
            if quoted { continue }
            if "([{".contains(character) { open.append(character) }
            if let opening = pairs[character], open.popLast() != opening { return false }
        }
        return open.isEmpty && !quoted
    }
}

/// The CRD's patterns, compared with what the operator itself accepts.
@Suite struct PatternTests {
    private static let rules: [(TextRule, [String])] = [
        (.label(maxLength: 52), ["a", "a-b", "0", "-a", "a-", "A", "", "a.b", "é"]),
        (.flagName, ["max-txn-ops", "--x", "x_y", "9"]),
        (.qualifiedName, ["team", "example.com/team", "/a", "a/", "a/b/c", "A.b/c", "a_b.c", "-"]),
        (.labelValue, ["", "a", "A_b-c.9", "-a", "a b"]),
        (.className, ["", "fast", "ebs.csi-1", "Fast", "a..b", "a.", "-a"]),
        (.objectName, ["", "s3.keys-1", "Keys", "a/b"]),
        (.secretKey, ["", "ca.crt", "AWS_KEY", ".keys", ".", "..", "..data", "a/b"]),
        (
            .address,
            [
                "127.0.0.1", "0.0.0.0", "224.0.0.1", "223.255.255.255", "10.0.0", "256.1.1.1",
                "01.2.3.4", "1.2.3.04", "1.2.3.4.5", "10.20.30.256", "localhost", "1.2.3.4 ",
            ]
        ),
        (
            .endpoint,
            [
                "http://127.0.0.1:2379", "https://a:1", "http://a", "http://:1", "http://a:b",
                "http://a/b:1", "http://A:1", "http://a:123456", "a_b:1", " HTTP://a:1/\n",
                "http://[::1]:2379", "http://a:1,http://b:1",
            ]
        ),
        (
            .version,
            [
                "3.5", "3.5.1", "3", "3.5.1.2", "3..1", "v3.5", "3.5.12345", "v3.5.16-0", "3.5-a",
                "3.5.1-",
            ]
        ),
        (.webAddress, ["HTTPS://a_b:9000/c/\n", "a:9000", "https://a/../b", "https://"]),
        (.url, [" Http://a/b?c=d\n", "http://a b", "s3://a"]),
        (.path, ["/usr/bin/etcd", "bin/etcd", "", "a\u{0}b", "ä ö"]),
    ]

    @Test func `a string matches its CRD pattern exactly when the operator accepts it`() throws {
        var random = Seed(7).generator()
        let pieces = ["a", "Z", "0", "9", "-", "_", ".", "/", "25", "255", "1.2.3.", "é", " "]
        for (rule, examples) in Self.rules {
            let pattern = try Regex(try #require(rule.pattern))
            let texts =
                examples
                + (0..<2000).map { _ in
                    (0..<random.below(8)).map { _ in random.pick(pieces) }.joined()
                }
            #expect(texts.contains(where: rule.accepts))
            for text in texts {
                let matches = text.wholeMatch(of: pattern) != nil && text.count <= rule.maxLength
                #expect(matches == rule.accepts(text), "\(rule) \(text)")
            }
            let long = String(repeating: "a", count: rule.maxLength + 1)
            #expect(!rule.accepts(long), "\(rule)")
        }
    }

    private func pattern(_ path: String) throws -> Regex<AnyRegexOutput> {
        let field = try #require(EtcdCluster.schema.field(FieldPath(parsing: path)))
        guard case .string(let text)? = field.type.openAPI["pattern"]?.value else {
            throw Script.Malformed("\(path) has no pattern")
        }
        return try Regex(text)
    }

    /// The pattern checks the syntax and the resolution. A CEL rule checks the length.
    @Test(arguments: ["spec.settings.electionTimeout", "spec.healing.unhealthyAfter"])
    func `a string that matches a duration pattern parses to a whole number of its unit`(
        path: String
    ) throws {
        let pattern = try pattern(path)
        var random = Seed(8).generator()
        let pieces = ["1", "0", ".5", ".25", ".001", "d", "h", "m", "s", "ms", "us", "60", "-"]
        var matching = 0
        for _ in 0..<20_000 {
            let text = (0..<random.below(7)).map { _ in random.pick(pieces) }.joined()
            guard !text.isEmpty, text.wholeMatch(of: pattern) != nil else { continue }
            matching += 1
            do {
                _ = try Duration(parsing: text)
            } catch {
                // The pattern does not limit the number of digits.
                #expect(error.expected.contains("292 years"), "\(text)")
                continue
            }
            let duration = try Duration(parsing: text)
            let step: Int64 = path.hasPrefix("spec.settings") ? 1 : 1000
            #expect(Duration.milliseconds(duration.milliseconds) == duration, "\(text)")
            if !text.contains("ms") { #expect(duration.milliseconds % step == 0, "\(text)") }
        }
        #expect(matching > 100)
    }

    @Test(arguments: ["100ms", "1s", "1.5s", "1m30s", "0.5m", "7d", "1d12h", "0.5d", "1s500ms"])
    func `common durations match the CRD pattern`(text: String) throws {
        let pattern = try pattern("spec.settings.electionTimeout")
        #expect(text.wholeMatch(of: pattern) != nil)
    }

    @Test(
        arguments: [
            "8Gi", "1.5Mi", "500M", "1e9", "1048576", "64Mi", "2E", "1k", "1Ki", ".5Gi", "8.Gi",
            "2362232012800m",
        ]
    )
    func `common quantities match the CRD pattern`(text: String) throws {
        let pattern = try pattern("spec.storage.quota")
        #expect(text.wholeMatch(of: pattern) != nil)
        _ = try Quantity(parsing: text)
    }

    @Test(arguments: ["", "8 Gi", "8gi", "1m", "-1", "8GiB", "1ki", "1e", "Gi"])
    func `a malformed quantity does not match the CRD pattern`(text: String) throws {
        let pattern = try pattern("spec.storage.quota")
        #expect(text.wholeMatch(of: pattern) == nil)
    }

    /// The exception is a descending range, which a pattern cannot detect.
    @Test func `a string that matches the CRD's schedule pattern parses as a schedule`() throws {
        let pattern = try Regex(Schedule.pattern)
        var random = Seed(9).generator()
        let pieces = [
            "*", "*", "*", "*/2", "1", "07", "5-10", "10-5", "59", "31", "24", "MON", "feb-APR",
            "10/3", "1-", "-1", "/", "*-5", "0", "7-0",
        ]
        var matching = 0
        for _ in 0..<20_000 {
            let fields = (0..<5).map { _ in
                (0..<1 + random.below(2)).map { _ in random.pick(pieces) }.joined(separator: ",")
            }
            let text = fields.joined(separator: " ")
            guard text.wholeMatch(of: pattern) != nil else { continue }
            matching += 1
            do {
                _ = try Schedule(parsing: text)
            } catch {
                #expect(error.hint.contains("backwards"), "\(text)\(error.hint)")
            }
        }
        #expect(matching > 100)
        for text in [
            "", "@daily", "30 4 * * SUN", "*/15 8-17 1,15 jan-mar mon-fri/2", "5/10 0 1 1 0",
            "0 3 ? * *", "@every 1h30m", "CRON_TZ=Europe/Lisbon 0 3 * * *", "TZ=UTC @Daily\n",
        ] {
            #expect(text.wholeMatch(of: pattern) != nil, "\(text)")
        }
        for text in ["@dayly", "* * * *", "60 * * * *", "* 24 * * *", "*/0 * * * *", "* * 0 * *"] {
            #expect(text.wholeMatch(of: pattern) == nil, "\(text)")
        }
    }
}
