import ClusterAPI
import MachineOperator
import Testing
import YAML

/// Clusters that were written for other operators.
@Suite struct ConversionTests {
    /// A conversion leaves the defaults of a new cluster to the operator.
    private static let initial = EtcdCluster(metadata: Metadata(name: ""))

    private func convert(_ text: String, binary: String? = nil) throws -> Conversion? {
        Conversion(FieldTree(try Node.parse(Array(text.utf8))[0]), binary: binary)
    }

    private static let modern = """
        apiVersion: operator.etcd.io/v1alpha1
        kind: EtcdCluster
        metadata:
          name: orders
          labels: { team: shop }
        spec:
          version: v3.5.21
          size: 5
          etcdOptions:
            - --quota-backend-bytes=1073741824
            - --auto-compaction-retention=2
            - --max-txn-ops
            - "256"
            - --pre-vote
            - --name=mine
          storageSpec:
            volumeSizeRequest: 1Gi
          tls:
            provider: cert-manager
        """

    @Test func `converting an etcd-io operator cluster keeps the fields that have an equivalent`()
        throws
    {
        let conversion = try #require(try convert(Self.modern))
        let cluster = try #require(conversion.cluster)
        #expect(cluster.name == ClusterName(name: "orders"))
        #expect(cluster.metadata.labels == ["team": "shop"])
        #expect(cluster.spec.replicas == 5)
        #expect(cluster.spec.storage.quota == Quantity(bytes: 1 << 30))
        #expect(cluster.spec.settings.autoCompaction.mode == .periodic)
        #expect(cluster.spec.settings.autoCompaction.retention == .seconds(7200))
        #expect(
            cluster.spec.settings.extraArgs == [
                .init(name: "max-txn-ops", value: "256"), .init(name: "pre-vote", value: "true"),
            ]
        )
        let told = conversion.problems.map { $0.described(in: "a.yaml") }
        #expect(told.count == 3, "\(told)")
        #expect(told[0].hasPrefix("a.yaml:15:7: warning: dropped flag --name:"))
        #expect(told[1].hasPrefix("a.yaml:16:3: warning: spec.storageSpec: has no equivalent"))
        #expect(told[2].contains("warning: spec.tls: mode Auto issues"))
    }

    @Test func `a converted manifest omits defaults and decodes to the same cluster`() throws {
        let cluster = try #require(try convert(Self.modern)?.cluster)
        let again = EtcdCluster.decode(cluster.brief, defaults: Self.initial)
        #expect(again.resource == cluster, "\(again.problems)")
        #expect(cluster.brief["spec"]?["healing"] == nil)
        #expect(cluster.brief["spec"]?["replicas"] == 5)
    }

    @Test func `conversion keeps the etcd version if given a binary, and otherwise warns`() throws {
        let kept = try #require(try convert(Self.modern, binary: "/usr/bin/etcd")?.cluster)
        #expect(kept.spec.engine == .etcd(version: "3.5.21", binary: "/usr/bin/etcd"))
        let old = Self.modern.replacing("v3.5.21", with: "v3.4.3")
        let told = try #require(try convert(old)).problems.first?.description
        #expect(told?.contains("spec.version: v3.4.3 was dropped") == true)
    }

    @Test func `converting a CoreOS operator cluster turns etcdEnv into settings`() throws {
        let text = """
            apiVersion: etcd.database.coreos.com/v1beta2
            kind: EtcdCluster
            metadata: { name: old, namespace: shop, uid: x }
            spec:
              size: 3
              paused: true
              repository: quay.io/coreos/etcd
              pod:
                antiAffinity: true
                etcdEnv:
                  - { name: ETCD_HEARTBEAT_INTERVAL, value: "200" }
                  - { name: ETCD_ELECTION_TIMEOUT, value: "2000" }
                  - { name: GOGC, value: "50" }
            status: { size: 3 }
            """
        let conversion = try #require(try convert(text))
        let cluster = try #require(conversion.cluster)
        #expect(cluster.spec.paused)
        #expect(cluster.spec.settings.heartbeatInterval == .milliseconds(200))
        #expect(cluster.spec.settings.electionTimeout == .seconds(2))
        #expect(
            conversion.problems.map(\.path) == [
                "spec.repository", "spec.pod.antiAffinity", "spec.pod.etcdEnv",
            ]
        )
    }

    @Test func `conversion reports invalid values and ignores unrelated resources`() throws {
        let eleven = try #require(try convert(Self.modern.replacing("size: 5", with: "size: 11")))
        #expect(eleven.cluster == nil)
        #expect(eleven.problems.first?.path == "spec.replicas")
        let slow = Self.modern.replacing("--pre-vote", with: "--heartbeat-interval=900")
        let timing = try #require(try convert(slow))
        #expect(timing.cluster == nil)
        #expect(timing.problems.last?.path == "spec.settings.electionTimeout")
        #expect(try convert(Self.modern.replacing("operator.etcd.io", with: "apps")) == nil)
        #expect(try convert("[1]") == nil)
    }

    /// Converts a valid resource, and checks that the printed manifest is valid and equivalent.
    private func converted(_ text: String) throws -> (spec: ClusterSpec, result: Conversion) {
        let conversion = try #require(try convert(text))
        let cluster = try #require(conversion.cluster, "\(conversion.problems)")
        let decoded = EtcdCluster.decode(cluster.brief, defaults: Self.initial)
        #expect(decoded.resource == cluster, "\(decoded.problems)")
        return (cluster.spec, conversion)
    }

    private static func resource(_ version: String, _ kind: String, spec: String) -> String {
        "apiVersion: \(version)\nkind: \(kind)\nmetadata: { name: a }\nspec: { \(spec) }"
    }

    private static func druid(backup: String) -> String {
        resource("druid.gardener.cloud/v1alpha1", "Etcd", spec: "backup: { \(backup) }")
    }

    private static let s3Store = "store: { provider: aws, container: vault, prefix: a }"

    @Test func `converting an etcd-druid Etcd keeps its settings and reports each dropped field`()
        throws
    {
        let (spec, result) = try converted(
            """
            apiVersion: druid.gardener.cloud/v1alpha1
            kind: Etcd
            metadata:
              name: ledger
              namespace: shoot--shop--live
              labels: { role: main }
              annotations: { kubectl.kubernetes.io/last-applied-configuration: "{}" }
              managedFields: [{ manager: druid }]
            spec:
              replicas: 5
              etcd:
                quota: 2Gi
                snapshotCount: 5000
                metrics: basic
                defragmentationSchedule: "0 */24 * * *"
                heartbeatDuration: 10s
                peerUrlTls: { serverTLSSecretRef: { name: peer } }
                authSecretRef: { name: root }
              sharedConfig: { autoCompactionMode: periodic, autoCompactionRetention: 45m }
              backup:
                fullSnapshotSchedule: "15 3 * * *"
                deltaSnapshotPeriod: 5m0s
                deltaSnapshotMemoryLimit: 100Mi
                deltaSnapshotRetentionPeriod: 48h
                garbageCollectionPolicy: LimitBased
                maxBackupsLimitBasedGC: 2
                compression: { enabled: true }
                store:
                  provider: S3
                  container: vault
                  prefix: shop/ledger
                  endpointOverride: https://s3.example.com
                  secretRef: { name: vault }
              storageCapacity: 25Gi
            status: { ready: true }
            """
        )
        let metadata = Metadata(
            name: "ledger",
            namespace: "shoot--shop--live",
            labels: ["role": "main"]
        )
        #expect(result.cluster?.metadata == metadata)
        #expect(spec.replicas == 5)
        #expect(spec.storage.quota == Quantity(bytes: 2 << 30))
        #expect(spec.settings.snapshotCount == 5000)
        #expect(spec.settings.autoCompaction.retention == .seconds(2700))
        #expect(spec.maintenance.defragment.schedule?.text == "0 */24 * * *")
        #expect(spec.backup.schedule?.text == "15 3 * * *")
        #expect(spec.backup.continuous.flushInterval == .seconds(300))
        #expect(spec.backup.continuous.flushSize == Quantity(bytes: 64 << 20))
        #expect(spec.backup.retention.keepLast == 3)
        #expect(spec.backup.retention.window == .seconds(172_800))
        #expect(spec.backup.store.s3?.bucket == "vault")
        #expect(spec.backup.store.s3?.prefix == "shop/ledger")
        #expect(spec.backup.store.s3?.endpoint == "https://s3.example.com")
        #expect(spec.tls.mode == .auto && spec.auth.enabled == true)
        let expected: [String] = [
            "spec.etcd.heartbeatDuration", "spec.backup.store", "spec.backup.store.secretRef",
            "spec.backup.deltaSnapshotMemoryLimit", "spec.backup.maxBackupsLimitBasedGC",
            "spec.backup.compression", "spec.storageCapacity", "spec.tls", "spec.auth",
        ]
        #expect(result.problems.map(\.path) == expected)
    }

    @Test func `converting an etcd-druid Etcd fills omitted fields with druid's defaults`() throws {
        let spec = try converted(Self.druid(backup: Self.s3Store)).spec
        #expect(spec.settings.autoCompaction.mode == .periodic)
        #expect(spec.settings.autoCompaction.retention == .seconds(1800))
        #expect(spec.backup.schedule?.text == "0 * * * *")
        #expect(spec.backup.retention.policy == .keepLast)
        #expect(spec.backup.continuous.isEnabled)
    }

    @Test func `conversion keeps etcd-druid delta snapshots disabled, or retained for 30 days`()
        throws
    {
        let off = try converted(Self.druid(backup: "\(Self.s3Store), deltaSnapshotPeriod: 0s"))
        #expect(!off.spec.backup.continuous.isEnabled)
        let month = Self.druid(backup: "\(Self.s3Store), deltaSnapshotRetentionPeriod: 720h")
        #expect(try converted(month).spec.backup.retention.policy == .window)
    }

    @Test(arguments: ["gcp", "GCS"])
    func `converting an etcd-druid GCS store keeps its bucket and its Secret`(provider: String)
        throws
    {
        let store = """
            store: { provider: \(provider), container: vault, prefix: a, secretRef: { name: key },
              endpointOverride: 'https://gcs.example.com/storage/v1/' }
            """
        let (spec, result) = try converted(Self.druid(backup: store.replacing("\n", with: "")))
        let gcs = try #require(spec.backup.store.gcs)
        #expect(gcs.bucket == "vault")
        #expect(gcs.prefix == "a")
        #expect(gcs.endpoint == "https://gcs.example.com")
        #expect(gcs.credentialsSecretRef?.name == "key")
        #expect(gcs.credentialsSecretRef?.key == "serviceaccount.json")
        #expect(spec.backup.continuous.isEnabled)
        #expect(!result.losesBackups)
    }

    @Test(arguments: ["azure", "ABS"])
    func `converting an etcd-druid Azure store sets a placeholder endpoint and warns`(
        provider: String
    ) throws {
        let store = "store: { provider: \(provider), container: vault, secretRef: { name: key } }"
        let (spec, result) = try converted(Self.druid(backup: store))
        let azure = try #require(spec.backup.store.azure)
        #expect(azure.container == "vault")
        #expect(azure.endpoint == "https://placeholder.invalid")
        #expect(azure.credentialsSecretRef?.name == "key")
        #expect(azure.credentialsSecretRef?.key == nil)
        let warning = try #require(result.problems.first { $0.path == "spec.backup.store" })
        #expect(warning.message.contains("storageAccount"))
    }

    @Test(arguments: [
        "provider: Swift, container: b", "provider: ECS, container: b", "provider: S3",
        "provider: gcp",
    ])
    func `an etcd-druid store that cannot be converted is reported as a loss of backups`(
        store: String
    ) throws {
        let text = Self.druid(backup: "fullSnapshotSchedule: '0 1 * * *', store: { \(store) }")
        let (spec, result) = try converted(text)
        #expect(spec.backup == ClusterSpec.Backup())
        #expect(result.losesBackups)
        #expect(result.problems.last?.path == "spec.backup.fullSnapshotSchedule")
    }

    @Test func `converting an Aenix operator cluster keeps its options and container flags`() throws
    {
        let (spec, result) = try converted(
            """
            apiVersion: etcd.aenix.io/v1alpha1
            kind: EtcdCluster
            metadata: { name: tenant }
            spec:
              replicas: 5
              options: { snapshot-count: "500", max-txn-ops: "64", pre-vote: "" }
              security: { enableAuth: false, tls: {} }
              podTemplate:
                spec:
                  containers:
                    - name: etcd
                      args: [--max-txn-ops, 256, --peer-auto-tls]
                      env: [{ name: ETCD_ELECTION_TIMEOUT, value: "2000" }]
                    - name: exporter
            """
        )
        #expect(spec.replicas == 5)
        #expect(spec.settings.snapshotCount == 500)
        #expect(spec.settings.electionTimeout == .seconds(2))
        #expect(spec.settings.extraArgs.map(\.value) == ["256", "true"])
        #expect(spec.tls.mode == .auto && spec.auth.enabled == nil)
        let expected: [String] = ["", "spec.podTemplate.spec.containers.exporter", "spec.tls"]
        #expect(result.problems.map(\.path) == expected)
    }

    @Test func `a Cozystack operator cluster is converted from a typed JSON list`() throws {
        let text = """
            {"kind": "EtcdClusterList", "items": [
              {"apiVersion": "v1", "kind": "Secret"},
              {"apiVersion": "etcd-operator.cozystack.io/v1alpha2", "kind": "EtcdCluster",
               "metadata": {"name": "tenant"},
               "spec": {"replicas": 1, "version": "3.5.21", "auth": {"enabled": true},
                 "tls": {"peer": {"secretRef": {"name": "peer"}}},
                 "options": {"quotaBackendBytes": 0, "autoCompactionMode": "revision",
                   "autoCompactionRetention": "900", "newOption": 1}}}]}
            """
        let list = FieldTree(try Node.parse(Array(text.utf8))[0])
        let items = ManifestObject.all(in: list).map(\.tree)
        let conversions = items.compactMap { Conversion($0) }
        #expect(conversions.count == 1)
        let result = try #require(conversions.first)
        let spec = try #require(result.cluster).spec
        #expect(spec.replicas == 1)
        #expect(spec.settings.autoCompaction.mode == .revision)
        #expect(spec.settings.autoCompaction.revisions == 900)
        #expect(spec.tls.mode == .auto && spec.auth.enabled == true)
        #expect(result.problems.first?.path == "spec.options.newOption")
    }

    @Test(arguments: [
        "etcd: 5", "etcd: { quota: [] }", "etcd: { defragmentationSchedule: often }",
        "sharedConfig: { autoCompactionMode: hourly, autoCompactionRetention: '1' }",
    ])
    func `a malformed field in an etcd-druid Etcd fails the conversion`(spec: String) throws {
        let text = Self.resource("druid.gardener.cloud/v1alpha1", "Etcd", spec: spec)
        let conversion = try #require(try convert(text))
        #expect(conversion.cluster == nil)
    }
}
