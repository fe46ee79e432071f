import ClusterAPI
import Testing
import YAML

/// What the errors and warnings of a spec tell the user to do.
@Suite struct AdviceTests {
    private func decode(_ spec: String) throws -> Decoded<EtcdCluster> {
        let text = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: orders}
            spec: {\(spec)}
            """
        let nodes = try Node.parse(text)
        let node = try #require(nodes.first)
        return EtcdCluster.decode(node.tree)
    }

    private static let secret = "{name: a, key: b}"
    private static let bucket = "bucket: backups, region: us-east-1"

    /// Each row has a spec, and the field to use instead.
    static let counterparts: [[String]] = [
        ["backup: {encryption: {keySecretRef: \(secret)}}", "spec.backup.encryption.keyFile"],
        [
            "standby: {cluster: a, store: {file: {path: /b}}, "
                + "encryption: {keySecretRef: \(secret)}}",
            "spec.standby.encryption.keyFile",
        ],
        [
            "backup: {store: {s3: {\(bucket), credentialsSecretRef: {name: a}}}}",
            "spec.backup.store.s3.credentialsFile",
        ],
        [
            "backup: {store: {s3: {\(bucket), caSecretRef: \(secret)}}}",
            "spec.backup.store.s3.caFile",
        ],
        ["backup: {store: {pvc: {claimName: a}}}", "spec.backup.store.file"],
        ["auth: {rootPassword: {secretKeyRef: \(secret)}}", "spec.auth.rootPassword.file"],
        ["auth: {credentialsSecretRef: \(secret)}", "spec.auth.credentialsFile"],
        ["tls: {provided: {peer: {secretName: a}}}", "spec.tls.provided.peer.directory"],
        ["engine: {type: etcd, etcd: {image: a}}", "spec.engine.etcd.binary"],
        ["storage: {storageClassName: fast}", "spec.storage.paths"],
    ]

    @Test(arguments: counterparts)
    func `on one machine, the error for a Kubernetes field names its counterpart`(
        row: [String]
    ) throws {
        let decoded = try decode(row[0])
        let cluster = try #require(decoded.resource, "\(decoded.problems)")
        let problems = cluster.problems(on: .machine)
        try #require(problems.count == 1, "\(problems)")
        #expect(problems[0].message.hasSuffix("use \(row[1])"))
        #expect(!problems[0].message.contains("remove"))
    }

    @Test(arguments: [
        "backup: {encryption: {keyFile: /keys}}",
        "backup: {encryption: {keySecretRef: {name: a, key: b}}}",
        "adopt: {endpoint: 'http://a:2379'}, "
            + "standby: {cluster: a, store: {file: {path: /b}}, encryption: {keyFile: /keys}}",
    ])
    func `no message advises removing a field that holds encryption keys`(spec: String) throws {
        let messages: [String] = try decode(spec).problems.map(\.message)
        #expect(!messages.isEmpty)
        #expect(!messages.joined().contains("remove"), "\(messages)")
    }

    @Test(arguments: [
        ("size: 3", "spec.replicas"), ("instances: 3", "spec.replicas"),
        ("replicaCount: 3", "spec.replicas"), ("resources: {}", "spec.pod.resources"),
        ("version: v3.5.21", "spec.engine.etcd.version or spec.engine.embedded.compatibility"),
        ("network: {port: 2379}", "spec.network.basePort"),
    ])
    func `a field of another operator or chart gets a pointer to ours`(
        spec: String,
        meant: String
    ) throws {
        let messages: [String] = try decode(spec).errors.map(\.message)
        #expect(messages == ["unknown field; did you mean \(meant)?"])
    }

    @Test func `every synonym is an unknown field, and points to known ones`() {
        let known = Set(EtcdCluster.schema.paths.map(\.description))
        for (synonym, meant) in EtcdCluster.schema.synonyms {
            #expect(!known.contains(synonym) && known.isSuperset(of: meant), "\(synonym)")
        }
    }

    @Test(arguments: [
        ("quay.io/coreos/etcd:v3.5.21", true), ("etcd", true), ("a:5000/etcd@sha256:0f", true),
        ("ghcr.io/a/etcd-operator:1.0.0", false), ("etcd:5000/etcd/operator", false),
    ])
    func `an image of etcd in spec.image is accepted with a warning`(
        image: String,
        warns: Bool
    ) throws {
        let decoded = try decode("image: '\(image)'")
        let paths: [String] = decoded.warnings.map(\.path)
        let expected: [String] = warns ? ["spec.image"] : []
        #expect(decoded.resource != nil && paths == expected)
    }

    private func warnings(forSchedule schedule: String) throws -> [String] {
        let decoded = try decode("backup: {schedule: '\(schedule)', store: {file: {path: /b}}}")
        #expect(decoded.resource != nil)
        return decoded.warnings.map(\.message)
    }

    @Test(arguments: [
        ("* */6 * * *", #"240 backups a day; for 4 a day, use "0 */6 * * *""#),
        ("TZ=UTC * 3 * * SUN", #"60 backups a day; for 1 a day, use "TZ=UTC 0 3 * * SUN""#),
    ])
    func `a schedule for every minute of some hours is accepted with a warning`(
        schedule: String,
        advice: String
    ) throws {
        let found = try warnings(forSchedule: schedule)
        #expect(found == ["matches every minute of its hours, which means \(advice)"])
    }

    @Test(arguments: ["* * * * *", "0 */6 * * *", "*/15 8-17 * * *", "@daily", "@every 1m"])
    func `an ordinary schedule gets no warning`(schedule: String) throws {
        let found = try warnings(forSchedule: schedule)
        #expect(found.isEmpty)
    }
}
