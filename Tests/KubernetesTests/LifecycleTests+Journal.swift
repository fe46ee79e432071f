import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Synchronization
import Testing

extension LifecycleTests {
    private func lines(of kind: String, in records: ConfigMapRecords) async throws -> [JournalEntry]
    {
        try await records.journal().filter { $0.kind == kind }
    }

    /// The server applies no patch to a spec, as if Argo CD put the selector back each time.
    @Test
    func `the action journal logs repeated patches of an adopted Service at most once an hour`()
        async throws
    {
        var service: Object = ["metadata": ["name": "legacy"]]
        service["spec", "selector"] = ["app": "etcd"]
        service["spec", "ports"] = [["port": 2379]]
        server.put(.services, service)
        var record = launchedRecord()
        record.adoption = Adoption(
            statefulSet: "etcd",
            headlessService: "etcd-headless",
            podLabels: ["app": "etcd"],
            portNames: [:],
            budgetName: nil
        )
        record.adoption?.stage = .switching
        let records = makeRecords()
        let runtime = makeRuntime(records)
        var counts: [Int] = []
        for seconds: Int64 in [0, 5, 3599, 3605] {
            server.state.withLock { $0.seconds = seconds }
            await runtime.maintain(record)
            counts.append(try await lines(of: "PatchService", in: records).count)
        }
        #expect(counts == [1, 1, 1, 2])
        let patches = try await lines(of: "PatchService", in: records)
        let line = try #require(patches.first)
        #expect(line.step == "patch Service legacy" && line.target == "legacy")
        #expect(line.before?.contains(#""app":"etcd""#) == true)
        #expect(line.after?.contains("etcd-operator.dev/incarnation") == true)

        record.adoption?.stage = .canceling
        await runtime.maintain(record)
        let kinds: [String] = try await records.journal().compactMap { $0.kind }
        #expect(kinds.filter { $0 == "CreateEndpointSlice" }.count == 1)
        #expect(Array(kinds.suffix(2)) == ["PatchService", "DeleteEndpointSlice"])
    }

    @Test func `the action journal logs a PVC's expansion only once Kubernetes accepts it`()
        async throws
    {
        var record = launchedRecord()
        record.accepted.spec.storage.size = Quantity(bytes: 8 << 30)
        server.put(.claims, claim(of: "db-0"))
        server.state.withLock { $0.refusesPatches = true }
        let records = makeRecords()
        let runtime = makeRuntime(records)
        await runtime.maintain(record)
        let refused = try await lines(of: "ExpandClaim", in: records)
        #expect(refused.isEmpty)
        server.state.withLock { state in
            state.refusesPatches = false
            state.seconds = 60
        }
        for _ in 0..<2 { await runtime.maintain(record) }
        let accepted = try await lines(of: "ExpandClaim", in: records)
        #expect(accepted.map { $0.step } == ["expand PVC db-0-u1 to 8Gi"])
        #expect(accepted.first?.before == "4Gi" && accepted.first?.after == "8Gi")
    }
}
