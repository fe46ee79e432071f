import ClusterAPI
import Controller
import KubernetesAPI
import KubernetesRuntime
import Planning
import Synchronization
import Testing

extension LifecycleTests {
    private func lines(of kind: String, in records: ConfigMapRecords) async throws -> [JournalEntry]
    {
        try await records.journal().filter { $0.kind == kind }
    }

    /// The server applies no patch to a spec, as if Argo CD put the selector back each time.
    @Test func `an adoption journals a Service's selector, and a repetition hourly`() async throws {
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
}
