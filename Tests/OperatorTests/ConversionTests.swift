import ClusterAPI
import Operator
import Testing
import YAML

/// Clusters that were written for other operators.
@Suite struct ConversionTests {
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

    @Test func `a cluster of etcd-io's operator keeps what has a counterpart`() throws {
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
        #expect(told[2].hasPrefix("a.yaml:18:3: warning: spec.tls: has no equivalent"))
    }

    @Test func `what is printed is short, and says the same`() throws {
        let cluster = try #require(try convert(Self.modern)?.cluster)
        let again = EtcdCluster.decode(cluster.brief)
        #expect(again.resource == cluster, "\(again.problems)")
        #expect(cluster.brief["spec"]?["healing"] == nil)
        #expect(cluster.brief["spec"]?["replicas"] == 5)
    }

    @Test func `a program keeps the version, and without one another is told of`() throws {
        let kept = try #require(try convert(Self.modern, binary: "/usr/bin/etcd")?.cluster)
        #expect(kept.spec.engine == .etcd(version: "3.5.21", binary: "/usr/bin/etcd"))
        let old = Self.modern.replacing("v3.5.21", with: "v3.4.3")
        let told = try #require(try convert(old)).problems.first?.description
        #expect(told?.contains("spec.version: v3.4.3 was dropped") == true)
    }

    @Test func `a cluster of coreos' operator brings its environment along`() throws {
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

    @Test func `what is wrong is told, and what is nobody's is left alone`() throws {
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
}
