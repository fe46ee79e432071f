import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Synchronization
import Testing

/// Starts just after the EtcdCluster `db` was deleted.
@Suite struct DataDeletionTests {
    enum Doubt: CaseIterable, Sendable {
        case unseen, editedToRetain, neverAccepted, paused, orphaned, anotherDeleted
        case crdDeleted, crdReinstalled, missedByWatch
    }

    enum Cancellation: CaseIterable, Sendable {
        case appliedAgain, appliedAndDeletedWithRetain, labelRemoved, crdReinstalled
    }

    private static let label = "etcd-operator.dev/delete-data"
    private static let everything = [
        "backups", "db-0-u1", "db-7-u1", "db-agent", "db-pki", "db-record",
    ]
    private static let definitions = APIResource(plural: "", kind: "CustomResourceDefinition")

    private let fixture = LifecycleTests()
    private var server: LifecycleServer { fixture.server }

    private var resource: Object {
        var object: Object = ["metadata": ["name": "db", "namespace": "default"]]
        object["metadata", "creationTimestamp"] = "2020-01-02T00:00:00Z"
        object["spec", "deletionPolicy"] = "Delete"
        return object
    }

    private var left: [String] {
        let objects: [Object] = server.all(.claims) + server.all(.secrets) + server.all(.configMaps)
        return objects.map { $0.name }
    }

    private var reasons: [String] { server.all(.events).compactMap { $0["reason"].stringValue } }

    private func installCRD(at time: String) {
        var crd: Object = ["metadata": ["name": "etcdclusters.etcd-operator.dev"]]
        crd["metadata", "uid"] = .string("crd-\(time)")
        crd["metadata", "creationTimestamp"] = .string("\(time)T00:00:00Z")
        server.put(Self.definitions, crd)
    }

    private func remove(_ key: String) { server.state.withLock { $0.objects[key] = nil } }

    private func store(_ edit: (inout ClusterSpec) -> Void = { _ in }) async throws {
        var record = fixture.newRecord()
        record.accepted.spec.deletionPolicy = .delete
        edit(&record.accepted.spec)
        try await fixture.makeRecords().save(record)
        remove("EtcdCluster/db")
        installCRD(at: "2020-01-01")
        var claim = fixture.claim(of: "db-0")
        claim["metadata", "uid"] = "claim"
        server.put(.claims, claim)
        server.put(.claims, fixture.claim(of: "db-7", isTrashed: true))
        // These have the cluster's labels.
        claim["metadata", "name"] = "backups"
        server.put(.claims, claim)
        for name in ["db-agent", "db-pki"] {
            claim["metadata", "name"] = .string(name)
            server.put(.secrets, claim)
        }
    }

    private func startOperator() -> DataDeletion {
        DataDeletion(api: server, namespaces: [nil], clocks: fixture.clocks, logger: fixture.logger)
    }

    /// Runs until the record is labeled.
    private func begin() async throws -> DataDeletion {
        try await store()
        let deletion = startOperator()
        deletion.noteDeletion(of: resource)
        await run(deletion, for: 30)
        try #require(reasons == ["DeletionPending"])
        return deletion
    }

    private func run(_ deletion: DataDeletion, for seconds: Int) async {
        for _ in 0..<(seconds / 30) {
            server.state.withLock { $0.seconds += 30 }
            await deletion.advance()
        }
    }

    @Test func `a deleted cluster's data is removed after ten minutes, and its backups stay`()
        async throws
    {
        let deletion = try await begin()
        await run(deletion, for: 600)
        #expect(left == Self.everything)
        await run(deletion, for: 30)
        #expect(left == ["backups"])
    }

    /// While no operator ran, the cluster may have been applied and deleted again with Retain.
    @Test
    func `a restarted operator cancels a pending data deletion, and reports that`() async throws {
        let first = try await begin()
        await run(first, for: 300)
        await run(startOperator(), for: 720)
        #expect(left == Self.everything)
        #expect(reasons.sorted() == ["DeletionHeld", "DeletionPending"])
        #expect(server.all(.configMaps).first?.labels[Self.label] == nil)
    }

    @Test
    func `a deleted cluster's data is kept longer after an API outage or while a Pod remains`()
        async throws
    {
        let deletion = try await begin()
        await run(deletion, for: 600)
        server.state.withLock { $0.isDown = true }
        await run(deletion, for: 30)
        server.state.withLock { $0.isDown = false }
        await run(deletion, for: 600)
        #expect(left == Self.everything)
        server.put(.pods, fixture.claim(of: "db-0"))
        await run(deletion, for: 30)
        #expect(left == Self.everything)
        remove("Pod/db-0-u1")
        await run(deletion, for: 600)
        #expect(left == ["backups"])
    }

    @Test(arguments: Doubt.allCases)
    func `data is kept when the EtcdCluster's deletion may be unintended`(doubt: Doubt) async throws
    {
        try await store { spec in
            spec.paused = doubt == .paused
            if doubt == .neverAccepted { spec.deletionPolicy = .retain }
        }
        let deletion = startOperator()
        var last = resource
        switch doubt {
        case .unseen, .neverAccepted, .paused: break
        case .editedToRetain: last["spec", "deletionPolicy"] = "Retain"
        case .missedByWatch: last[Informer.finalStateUnknown] = .bool(true)
        case .orphaned: last["metadata", "finalizers"] = ["orphan"]
        case .anotherDeleted:
            deletion.noteDeletion(of: ["metadata": ["name": "other", "namespace": "shop"]])
        case .crdDeleted: remove("CustomResourceDefinition/etcdclusters.etcd-operator.dev")
        case .crdReinstalled: installCRD(at: "2020-01-03")
        }
        if doubt != .unseen { deletion.noteDeletion(of: last) }
        await run(deletion, for: 720)
        #expect(left == Self.everything)
        let expected: [String] = doubt == .editedToRetain ? [] : ["DeletionHeld"]
        #expect(reasons == expected)
    }

    @Test(arguments: Cancellation.allCases)
    func `a pending data deletion can be canceled`(how: Cancellation) async throws {
        let deletion = try await begin()
        await run(deletion, for: 600)
        switch how {
        case .appliedAgain: server.put(.etcdClusters, resource)
        case .appliedAndDeletedWithRetain:
            var retained = resource
            retained["spec", "deletionPolicy"] = "Retain"
            deletion.noteDeletion(of: retained)
        case .labelRemoved:
            var record = try #require(server.all(.configMaps).first)
            record["metadata", "labels", Self.label] = .null
            server.put(.configMaps, record)
        case .crdReinstalled: installCRD(at: "2020-01-03")
        }
        await run(deletion, for: 720)
        #expect(left == Self.everything)
        #expect(server.all(.configMaps).first?.labels[Self.label] == nil)
    }
}
