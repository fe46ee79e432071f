import ClusterAPI
import Foundation
import Testing
import YAML

@Suite struct StoreSpecTests {
    typealias Slot = ClusterSpec.StoreSlot

    private static let first = "store: {s3: {bucket: first, region: r}}"
    private static let azure = "account: shop, container: etcd"

    private func decode(_ spec: String) throws -> Decoded<EtcdCluster> {
        let text = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: orders}
            spec: {\(spec)}
            """
        let nodes = try Node.parse(text)
        return EtcdCluster.decode(try #require(nodes.first).tree, in: "/specs")
    }

    private func cluster(_ spec: String) throws -> EtcdCluster {
        let decoded = try decode(spec)
        #expect(decoded.problems.isEmpty, "\(decoded.problems)")
        let cluster = try #require(decoded.resource)
        let stored = try JSONEncoder().encode(cluster)
        #expect(try JSONDecoder().decode(EtcdCluster.self, from: stored) == cluster)
        return cluster
    }

    private func spec(_ store: String, at slot: Slot) -> String {
        switch slot {
        case .primary: "backup: {store: {\(store)}}"
        case .secondary: "backup: {\(Self.first), secondary: {store: {\(store)}}}"
        case .standby: "standby: {cluster: source, store: {\(store)}}"
        case .standbySecondary:
            "standby: {cluster: source, \(Self.first), secondary: {store: {\(store)}}}"
        }
    }

    @Test(arguments: Slot.allCases)
    func `an invalid backup store is rejected in every spec field that takes a store`(slot: Slot)
        throws
    {
        let cases: KeyValuePairs<String, String> = [
            "azure: {account: shop}": "azure",
            "azure: {account: Shop, container: etcd}": "azure.account",
            "azure: {account: '', container: etcd}": "azure.account",
            "azure: {account: shop, container: a--b}": "azure.container",
            "azure: {account: shop, container: etcd/a}": "azure.container",
            "azure: {\(Self.azure), prefix: a/../b}": "azure.prefix",
            "azure: {\(Self.azure), caSecretRef: {name: a}}": "azure.caSecretRef",
            "azure: {\(Self.azure)}, file: {path: /a}": "azure",
            "gcs: {}": "gcs",
            "gcs: {bucket: 'gs://etcd'}": "gcs.bucket",
            "gcs: {bucket: etcd, prefix: ./a}": "gcs.prefix",
            "gcs: {bucket: etcd, credentialsSecretRef: {name: a}}": "gcs.credentialsSecretRef",
            "gcs: {bucket: etcd}, azure: {\(Self.azure)}": "gcs",
            "s3: {bucket: b}": "s3",
            "pvc: {claimName: a, path: ..}": "pvc.path",
        ]
        for (store, field) in cases {
            let paths: [String] = try decode(spec(store, at: slot)).errors.map(\.path)
            #expect(paths == ["\(slot.path).\(field)"], "\(store)")
        }
    }

    @Test(arguments: Slot.allCases)
    func `a store's credential paths are relative to the spec file, and rejected on Kubernetes`(
        slot: Slot
    )
        throws
    {
        let store = "azure: {\(Self.azure), prefix: p, caFile: ca, credentialsFile: key}"
        let declared = try cluster(spec(store, at: slot))
        let azure = try #require(declared.spec[store: slot].azure)
        #expect([azure.account, azure.container, azure.prefix] == ["shop", "etcd", "p"])
        #expect([azure.caFile, azure.credentialsFile] == ["/specs/ca", "/specs/key"])
        #expect(declared.problems(on: .machine).isEmpty)
        let paths: [String] = declared.problems(on: .kubernetes).map(\.path)
        #expect(paths == ["\(slot.path).azure.caFile", "\(slot.path).azure.credentialsFile"])
    }

    @Test(arguments: Slot.allCases)
    func `a backup store's Secret reference is valid only on Kubernetes`(slot: Slot) throws {
        let store = "gcs: {bucket: etcd, credentialsSecretRef: {name: a, key: b}}"
        let declared = try cluster(spec(store, at: slot))
        #expect(declared.problems(on: .kubernetes).isEmpty)
        let paths: [String] = declared.problems(on: .machine).map(\.path)
        #expect(paths == ["\(slot.path).gcs.credentialsSecretRef"])
    }

    @Test(arguments: Slot.allCases)
    func `a backup store's caFile with an http endpoint, or a ~ in a path, gets a warning`(
        slot: Slot
    ) throws {
        let store = "gcs: {bucket: etcd, endpoint: 'http://a', caFile: /a, credentialsFile: ~/b}"
        let paths: [String] = try decode(spec(store, at: slot)).problems.map(\.path)
        #expect(paths == ["\(slot.path).gcs.caFile", "\(slot.path).gcs.credentialsFile"])
    }

    @Test(arguments: ["azure: {account: shop, container: etcd}", "gcs: {bucket: etcd}"])
    func `schedules, continuous backup and restores are accepted with an Azure or GCS store`(
        store: String
    )
        throws
    {
        let declared = try cluster(
            "backup: {store: {\(store)}, schedule: '@daily', continuous: {enabled: true}, "
                + "verify: {schedule: '@daily'}}, restore: {id: a, from: {backup: latest}}"
        )
        #expect(declared.spec.backup.store.isThere)
        for rule in EtcdCluster.schema.celRules where rule.expression.contains(".store.pvc) || has")
        {
            #expect(rule.expression.contains(".store.azure)"), "\(rule.message)")
            #expect(rule.expression.contains(".store.gcs)"), "\(rule.message)")
        }
    }

    @Test func `spec.standby and spec.backup.secondary are not serialized when they are unset`()
        throws
    {
        let declared = try cluster("backup: {\(Self.first)}")
        #expect(declared.spec.standby == nil)
        #expect(declared.spec.standbySource == nil)
        #expect(declared.tree["spec"]?["standby"] == nil)
        #expect(declared.tree["spec"]?["backup"]?["secondary"] == nil)
    }

    @Test func `the second backup store has its own retention`() throws {
        let second = "secondary: {store: {gcs: {bucket: etcd}}, retention: {window: 30d}}"
        let backup = try cluster("backup: {\(Self.first), retention: {keepLast: 9}, \(second)}")
            .spec.backup
        #expect(backup.retention.policy == .exponential)
        #expect(backup.secondary.retention.policy == .window)
        #expect(backup.secondary.retention.keepLast == 7)
    }

    @Test func `the second backup store must differ from the first`() throws {
        let cases: KeyValuePairs<String, String> = [
            "file": "path: /a", "pvc": "claimName: a, path: a",
            "s3": "bucket: b, region: r, prefix: a", "azure": "\(Self.azure), prefix: a",
            "gcs": "bucket: etcd, prefix: a",
        ]
        for (kind, fields) in cases {
            func errors(_ suffix: String) throws -> [String] {
                let second = "secondary: {store: {\(kind): {\(fields)\(suffix)}}}"
                let decoded = try decode("backup: {store: {\(kind): {\(fields)}}, \(second)}")
                return decoded.errors.map(\.path)
            }
            #expect(try errors("/") == ["spec.backup.secondary.store.\(kind)"])
            #expect(try errors("2") == [])
        }
    }

    @Test
    func `an incomplete or conflicting spec.backup.secondary or spec.standby is rejected`() throws {
        let backup = "backup: {\(Self.first)}"
        let cases: KeyValuePairs<String, String> = [
            "backup: {secondary: {store: {gcs: {bucket: etcd}}}}": "spec.backup.secondary",
            "backup: {\(Self.first), secondary: {retention: {keepLast: 9}}}":
                "spec.backup.secondary",
            "\(backup), standby: {promote: true}": "spec.standby",
            "\(backup), standby: {cluster: a/b/c}": "spec.standby.cluster",
            "standby: {cluster: a}": "spec.standby.store",
            "\(backup), standby: {cluster: a}, adopt: {endpoint: 'http://a:1'}": "spec.standby",
            "\(backup), standby: {cluster: a, encryption: {keySecretRef: {name: a}}}":
                "spec.standby.encryption.keySecretRef",
        ]
        for (spec, path) in cases {
            let paths: [String] = try decode(spec).errors.map(\.path)
            #expect(paths == [path], "\(spec)")
        }
    }

    @Test
    func `a standby cluster's source store and encryption key default to those of spec.backup`()
        throws
    {
        let backup = "backup: {\(Self.first), schedule: '@daily', encryption: {keyFile: own}}"
        let inherited = try cluster("\(backup), standby: {cluster: shop/a}").spec
        var expected = ClusterSpec.Backup()
        expected.store = inherited.backup.store
        expected.keyFile = "/specs/own"
        #expect(inherited.standbySource == expected)
        #expect(inherited.standby?.promote == false)

        let fields = "store: {file: {path: a}}, encryption: {keyFile: b}, promote: true"
        let own = try cluster("\(backup), standby: {cluster: a, \(fields)}").spec
        #expect(own.standbySource?.store.folder == "/specs/a")
        #expect(own.standbySource?.store.s3 == nil)
        #expect(own.standbySource?.keyFile == "/specs/b")
        #expect(own.standbySource?.slots == [.standby, .standbySecondary])
        #expect(own.standbySource?.keyField == "spec.standby.encryption.key")
        #expect(own.standby?.promote == true)
    }

    /// `kubectl apply` keeps a copy in an annotation, which may have 256 KiB.
    @Test
    func `the CRD fits in the last-applied-configuration annotation of kubectl apply`() throws {
        let json = try JSONEncoder().encode(CustomResourceDefinition<EtcdCluster>().tree)
        #expect(json.count < 192 << 10)
    }
}
