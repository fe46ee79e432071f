import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Logging
import Synchronization
import Testing

/// Whether the data of a member whose PVC is gone counts as destroyed.
@Suite struct ReclaimPolicyTests {
    private let server = RecordServer()
    private let record = AgentFixture.record(launched: true)

    /// The records and the runtime of a newly started operator.
    private func startOperator() -> (records: ConfigMapRecords, runtime: PodRuntime) {
        let clocks = Clocks(monotonicNow: { .zero }, wallNow: { Timestamp(seconds: 1000) })
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let records = ConfigMapRecords(
            resource: ["metadata": ["name": "orders", "namespace": "default"]],
            api: server,
            clocks: clocks,
            logger: logger
        )
        let context = ClusterContext(
            name: ClusterName(name: "orders"),
            api: server,
            owner: ["name": "orders"],
            memberImage: "a",
            pullPolicy: nil,
            pods: { [] },
            claims: { [] },
            node: { _ in nil },
            annotations: { [:] },
            clocks: clocks,
            logger: logger
        )
        return (records, PodRuntime(context: context, records: records))
    }

    private func put(_ object: Object?, at key: String) {
        server.state.withLock { $0.objects[key] = object }
    }

    private func volume(_ policy: String, _ phase: String, claim: String = "orders-0-aa") -> Object
    {
        var volume: Object = ["metadata": ["name": "pv"]]
        volume["spec", "persistentVolumeReclaimPolicy"] = .string(policy)
        volume["spec", "claimRef", "name"] = .string(claim)
        volume["status", "phase"] = .string(phase)
        return volume
    }

    @Test(arguments: ["Delete", "Retain"])
    func `a later operator knows the policy of a volume that was deleted with its PVC`(
        policy: String
    ) async throws {
        var claim: Object = ["spec": ["volumeName": "pv"], "status": ["phase": "Bound"]]
        claim["metadata", "name"] = "orders-0-aa"
        claim["metadata", "labels", "etcd-operator.dev/uid"] = "aa"
        put(claim, at: "persistentvolumeclaims/orders-0-aa")
        put(volume(policy, "Bound"), at: "persistentvolumes/pv")
        let first = startOperator()
        _ = await first.runtime.volumes.reader.state(of: "orders-0", in: record)
        try await first.records.save(record)
        put(nil, at: "persistentvolumeclaims/orders-0-aa")
        put(nil, at: "persistentvolumes/pv")

        let next = startOperator()
        _ = try await next.records.load()
        let reader = next.runtime.volumes.reader
        _ = await reader.state(of: "orders-0", in: record)
        let found = await reader.observe(record.members[0], in: record, isRunning: false)
        #expect(found.whereabouts != nil)
        #expect((found.whereabouts == .destroyed) == (policy == "Delete"))
    }

    @Test func `a volume that still exists is destroyed only if it is being deleted`() {
        func isDestroyed(_ current: Object) -> Bool {
            let known = RecordedVolume(name: "pv", reclaimPolicy: "Delete")
            return known.whereabouts(current: current, claim: "orders-0-aa") == .destroyed
        }
        #expect(isDestroyed(volume("Delete", "Released")))
        #expect(isDestroyed(volume("Delete", "Bound")))
        #expect(!isDestroyed(volume("Retain", "Released")))
        #expect(!isDestroyed(volume("Delete", "Failed")))
        #expect(!isDestroyed(volume("Delete", "Available")))
        #expect(!isDestroyed(volume("Delete", "Bound", claim: "rescue")))
    }
}
