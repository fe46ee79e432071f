import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesModel
import KubernetesRuntime
import Synchronization
import TestKit
import Testing

extension LifecycleTests {
    /// Reconciles a minute later, and returns the published `status.plan.objects`.
    private func pendingActions(
        _ runtime: PodRuntime,
        _ records: ConfigMapRecords,
        _ record: ClusterRecord
    ) async throws -> [String] {
        server.state.withLock { $0.seconds += 60 }
        await runtime.maintain(record)
        try await records.saveStatus(
            edited(ClusterStatus()) { $0.plan = PlanStatus(reason: "r") },
            creating: true
        )
        let resource = try #require(server.all(.etcdClusters).first)
        return resource["status", "plan", "objects"].items.compactMap { $0.stringValue }
    }

    @Test
    func `a PVC that a quota refuses, and its Pod, are listed as pending actions until created`()
        async throws
    {
        let records = makeRecords()
        let runtime = makeRuntime(records)
        server.state.withLock { $0.refusesNewClaims = true }
        let refused = try await pendingActions(runtime, records, newRecord())
        try #require(refused.count == 6)
        #expect(refused[0].hasPrefix("create PVC db-0-u1 (db-0 is new): "))
        #expect(refused[1].hasPrefix("create Pod db-0 (it has no Pod): "))
        #expect(refused.allSatisfy { $0.contains("exceeded quota") })
        server.state.withLock { $0.refusesNewClaims = false }
        let created = try await pendingActions(runtime, records, newRecord())
        #expect(created.isEmpty && server.all(.pods).count == 3)
    }

    @Test func `a PVC expansion is listed as a pending action until the volume has grown`()
        async throws
    {
        var record = launchedRecord()
        record.accepted.spec.storage.size = Quantity(bytes: 8 << 30)
        var volume = claim(of: "db-0")
        volume["status", "capacity", "storage"] = "4Gi"
        server.put(.claims, volume)
        server.state.withLock { $0.refusesPatches = true }
        let records = makeRecords()
        let runtime = makeRuntime(records)
        let refused = try await pendingActions(runtime, records, record)
        #expect(refused == ["expand PVC db-0-u1 to 8Gi (the spec asks for it): “not expandable”"])

        volume["spec", "resources", "requests", "storage"] = "8Gi"
        server.put(.claims, volume)
        let requested = try await pendingActions(runtime, records, record)
        #expect(requested == ["expand PVC db-0-u1 to 8Gi: in progress"])

        volume["status", "capacity", "storage"] = "8Gi"
        server.put(.claims, volume)
        let grown = try await pendingActions(runtime, records, record)
        #expect(grown.isEmpty)
    }

    @Test(arguments: [
        (true, false, true), (true, true, false), (false, false, false),
    ])
    func `a member moves only after an edit of the size, and on a class without expansion`(
        isEdited: Bool,
        allowsExpansion: Bool,
        moves: Bool
    ) async {
        var record = launchedRecord()
        var edited = record.accepted
        edited.spec.storage.size = Quantity(bytes: 8 << 30)
        if isEdited { record.accept(edited) } else { record.accepted = edited }
        var storageClass: Object = ["metadata": ["name": "local"]]
        if allowsExpansion { storageClass["allowVolumeExpansion"] = true }
        server.put(.storageClasses, storageClass)
        for member in ["db-0", "db-1"] {
            var volume = claim(of: member)
            volume["spec", "storageClassName"] = "local"
            // A webhook has lowered this one's size, so its successor would be no larger.
            if member == "db-1" {
                volume["metadata", "annotations", MetadataKey.request] = "8589934592 local"
            }
            server.put(.claims, volume)
        }
        server.state.withLock { $0.refusesPatches = true }
        let runtime = makeRuntime(makeRecords())
        await runtime.maintain(record)
        let expected: Set<String> = moves ? ["db-0"] : []
        #expect(runtime.volumes.storage.undersizedMembers == expected)
        let refusals = runtime.upkeepNotes.filter { $0.reason == .expansionRefused }
        #expect(refusals.count == (moves ? 1 : 2))
    }
}
