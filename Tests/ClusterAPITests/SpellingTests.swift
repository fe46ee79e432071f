import ClusterAPI
import Testing
import YAML

/// Values as Kubernetes, Go and etcd's tools spell them.
@Suite struct SpellingTests {
    private func decode(_ spec: String) throws -> Decoded<EtcdCluster> {
        let text = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: orders}
            spec: {\(spec)}
            """
        let nodes = try Node.parse(text)
        let document = try #require(nodes.first)
        return EtcdCluster.decode(document.tree)
    }

    private static let version = "engine: {type: etcd, etcd: {binary: /etcd, version: VALUE}}"
    private static let s3 = "backup: {store: {s3: {bucket: b, region: r, endpoint: VALUE}}}"

    private static let equivalents: [[String]] = [
        ["paused: VALUE", "true", "y", "Y"],
        ["paused: VALUE", "false", "n"],
        ["replicas: VALUE", "5", "5.0", "05"],
        ["settings: {snapshotCount: VALUE}", "20000", "2e4", "20_000"],
        ["storage: {quota: VALUE}", "2G", "2e9", "2_000_000_000"],
        ["engine: {embedded: {compatibility: VALUE}}", "'3.5'", "3.5"],
        [version, "3.5.16", "v3.5.16", "3.5.16-0"],
        [version, "'3.10'", "3.10", "v3.10"],
        ["adopt: {endpoint: VALUE}", "'http://a:2379'", "'a:2379'", "'HTTP://A:2379/ '"],
        [s3, "'https://a/B'", "' HTTPS://a/B '"],
    ]

    /// Each row has a spec, the canonical value, and other spellings of it.
    @Test(arguments: equivalents)
    func `equivalent spellings of a value decode to the same spec`(row: [String]) throws {
        let canonical = try decode(row[0].replacing("VALUE", with: row[1]))
        let expected = try #require(canonical.resource)
        for value in row.dropFirst(2) {
            let decoded = try decode(row[0].replacing("VALUE", with: value))
            #expect(decoded.resource == expected, "\(value)")
        }
    }

    private static let ambiguous: [[String]] = [
        ["storage: {quota: VALUE}", "8GB", "write 8Gi for powers of 1024, or 8G"],
        ["storage: {quota: VALUE}", "8 GiB", "write 8Gi"],
        ["maintenance: {defragment: {freeSpaceAbove: VALUE}}", "512m", "thousandths of a byte"],
        ["settings: {snapshotCount: VALUE}", "010", "octal"],
        ["replicas: VALUE", "'3'", "remove the quotes"],
        ["replicas: VALUE", "2.5", "expected an integer"],
        ["settings: {electionTimeout: VALUE}", "'1000'", "needs a unit"],
        ["adopt: {endpoint: VALUE}", "'https://a:2379'", "requires spec.tls.mode Provided"],
        ["adopt: {endpoint: VALUE}", "'a:2379,b:2379'", "give one URL"],
        ["external: {endpoints: VALUE}", "['http://a']", #"found "http://a"; add the port"#],
        ["external: {endpoints: VALUE}", "['http://u:pw@a:1']", "found a string (not shown)"],
        ["restore: {to: {time: VALUE}}", "'2026-11-22 10:15:00'", "add Z for UTC"],
        ["restore: {id: a, to: VALUE}", "{revision: 2}", "requires a backup store"],
        ["restore: {id: a, to: VALUE}", "{}", "either to or exactly one of"],
        [
            "restore: {id: a, to: {revision: 2}, from: VALUE}", "{file: /a}",
            "not apply to from.file",
        ],
        [s3, "'minio:9000'", "start it with https://"],
    ]

    /// Each row has a spec, a value, and part of the error.
    @Test(arguments: ambiguous)
    func `an ambiguous spec value is rejected with advice`(row: [String]) throws {
        let decoded = try decode(row[0].replacing("VALUE", with: row[1]))
        let messages: String = decoded.errors.map { $0.message }.joined(separator: "\n")
        #expect(messages.contains(row[2]))
    }

    @Test(arguments: ["tls: {foo: true}", "maxSize: 3", "restore: {id: a, backup: latest}"])
    func `the error for an unknown field with no close match lists the valid fields`(
        field: String
    ) throws {
        let messages: String = try decode(field).errors.map { $0.message }.joined()
        #expect(messages.contains("expected one of") && !messages.contains("did you mean"))
    }

    @Test func `a time zone that the schedule overrides gives a warning`() throws {
        let fields = "schedule: 'TZ=UTC @daily', timeZone: Asia/Tokyo, store: {file: {path: /b}}"
        let paths: [String] = try decode("backup: {\(fields)}").warnings.map { $0.path }
        #expect(paths.contains("spec.backup.timeZone"))
    }

    @Test(arguments: ["*/5 * * * *", "* * * * *", "@daily", "? * * * *"])
    func `a schedule that YAML cannot read gets the advice to quote it`(schedule: String) {
        let error = #expect(throws: YAMLError.self) { try Node.parse("schedule: \(schedule)") }
        #expect(error?.message.contains("needs quotes") == true)
    }
}
