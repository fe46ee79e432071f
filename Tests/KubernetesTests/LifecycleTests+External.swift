import Adapters
import ClusterAPI
import ClusterModel
import Controller
import EtcdClient
import FoundationEssentials
import KubernetesAPI
import KubernetesRuntime
import TLS
import Testing

extension LifecycleTests {
    func externalRecord() -> ClusterRecord {
        var cluster = recordWithStore().accepted
        cluster.spec.external = ClusterSpec.External()
        cluster.spec.external?.endpoints = ["https://etcd:2379"]
        cluster.spec.external?.secretName = "client"
        return ClusterRecord(external: cluster, uid: "u1", source: "test", on: .kubernetes)
    }

    /// Writes a user's Secret, and lets the operator's copy of it expire.
    private func putSecret(_ name: String, _ values: [String: String]) {
        let encoded: [String: String] = values.mapValues { Data($0.utf8).base64EncodedString() }
        server.put(.secrets, ["metadata": ["name": .string(name)], "data": .strings(encoded)])
        advance(seconds: 60)
    }

    @Test(arguments: ["embedded", "external"])
    func `the status field engine says whether a cluster is embedded or external`(engine: String)
        async throws
    {
        let records = makeRecords()
        var declared = try #require(server.all(.etcdClusters).first)
        declared["spec", "engine", "type"] = "embedded"
        declared["spec", "backup", "store", "pvc", "claimName"] = "backups"
        if engine == "external" { declared["spec", "external", "endpoints"] = ["http://etcd:2379"] }
        let resource = declared
        let specs = ResourceSpecs(records: records, logger: logger, resource: { resource })
        let spec = await specs.current(at: .zero)
        #expect(spec != nil)
        try await records.saveStatus(ClusterStatus(), creating: true)
        let published = try #require(server.all(.etcdClusters).first)
        #expect(published["status", "engine"].stringValue == engine)
    }

    @Test(arguments: [false, true])
    func `an external etcd gets a Pod for backup jobs, but no member Pods, Services or PDB`(
        hasResponded: Bool
    ) async throws {
        var record = externalRecord()
        if hasResponded {
            let entry = MemberList.Entry(id: EtcdMemberID(1), name: "db-0", isLearner: false)
            record.members = [.init(external: entry, at: "https://etcd:2379", hasUniqueName: true)]
        }
        let runtime = makeRuntime(makeRecords())
        await runtime.maintain(record)
        try await runtime.refresh()
        #expect(server.all(.pods).map(\.name) == ["db-work"])
        #expect(server.all(.claims).map(\.name) == ["backups", "db-work-u1-1"])
        #expect(server.all(.secrets).map(\.name) == ["db-agent"])
        #expect(server.all(.services).isEmpty)
        #expect(server.all(.disruptionBudgets).isEmpty)
    }

    @Test func `a nodeSelector change is applied to the backup work Pod of an external etcd`() async
    {
        var record = externalRecord()
        let runtime = makeRuntime(makeRecords())
        await runtime.maintain(record)
        record.accepted.spec.pod.nodeSelector = ["disk": "fast"]
        for _ in 0..<2 { await runtime.maintain(record) }
        #expect(pod("db-work")?["spec", "nodeSelector", "disk"].stringValue == "fast")
    }

    @Test
    func `client certificates for an external etcd are reloaded unless their Secret is invalid`()
        async throws
    {
        let record = externalRecord()
        let runtime = makeRuntime(makeRecords())
        await runtime.maintain(record)
        #expect(runtime.upkeepNotes.first?.message.contains("client does not exist") == true)
        #expect(throws: OperatorError.self) { try runtime.access.tls?() }

        putSecret("client", ["ca.crt": "", "tls.crt": "certificate", "tls.key": "key"])
        await runtime.maintain(record)
        var expected = TLSSettings()
        expected.certificate = .text("certificate\nkey")
        expected.key = expected.certificate
        #expect(try runtime.access.tls?() == expected)
        #expect(runtime.upkeepNotes.isEmpty)

        putSecret("client", ["tls.crt": "certificate"])
        await runtime.maintain(record)
        #expect(try runtime.access.tls?() == expected)
        #expect(runtime.upkeepNotes.first?.message.contains("no tls.key") == true)

        putSecret("client", ["ca.crt": "CA"])
        await runtime.maintain(record)
        expected = TLSSettings()
        expected.trustedCAs = .text("CA")
        #expect(try runtime.access.tls?() == expected)
    }

    @Test
    func `an external etcd's credentials Secret may be named like a managed cluster's own Secret`()
        async throws
    {
        var record = externalRecord()
        record.accepted.spec.external?.secretName = nil
        var reference = ClusterSpec.Backup.SecretRef()
        (reference.name, reference.key) = ("db-auth", "user")
        record.accepted.spec.auth.credentialsSecretRef = reference
        let runtime = makeRuntime(makeRecords())
        await runtime.maintain(record)
        #expect(runtime.upkeepNotes.map(\.reason) == [.passwordUnusable])
        #expect(throws: OperatorError.self) { try runtime.access.user?() }
        putSecret("db-auth", ["user": "root:secret"])
        await runtime.maintain(record)
        #expect(try runtime.access.user?()?.password == "secret")
        #expect(runtime.upkeepNotes.isEmpty)
    }
}
