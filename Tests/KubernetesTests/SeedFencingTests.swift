import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Logging
import Synchronization
import Testing

/// A new cluster's first member loses its Pod and PVC after it is recorded, and before it starts.
@Suite struct SeedFencingTests {
    private let server: RecordServer
    private let records: ConfigMapRecords
    private let runtime: PodRuntime

    init() {
        let server = RecordServer()
        let clocks = Clocks(
            monotonicNow: { server.state.withLock { $0.now } },
            wallNow: { Timestamp(seconds: 1000) }
        )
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
        self.server = server
        self.records = records
        runtime = PodRuntime(context: context, records: records)
    }

    /// Puts a Pod on a Ready node. It has no address, so no agent is contacted.
    private func schedulePod(_ name: String) {
        var pod: Object = ["spec": ["nodeName": "node1"]]
        pod["metadata", "name"] = .string(name)
        pod["metadata", "labels", "etcd-operator.dev/uid"] = .string(AgentFixture.record().uid)
        let ready: Object = ["type": "Ready", "status": "True"]
        let node: Object = ["metadata": ["name": "node1"], "status": ["conditions": [ready]]]
        put(pod, at: "pods/\(name)")
        put(node, at: "nodes/node1")
    }

    private func put(_ object: Object?, at key: String) {
        server.state.withLock { $0.objects[key] = object }
    }

    /// Deletes the seed's Pod, and saves the record that marks the seed as launched.
    private func expectFencing(after record: ClusterRecord) async throws {
        let seed = record.members[0].name
        put(nil, at: "pods/\(seed)")
        try await records.save(record)
        #expect(records.nodes == [seed: "node1"])

        let volume = await runtime.volumes.reader.state(of: seed, in: record)
        let early = await runtime.observe(seed)
        #expect(volume == DirectoryState.gone)
        #expect(early.state == ProcessState.unreachable)

        server.advance(60)
        _ = await runtime.volumes.reader.state(of: seed, in: record)
        let late = await runtime.observe(seed)
        #expect(late.state == ProcessState.none)
    }

    @Test
    func `a recovery's unstarted first member counts as stopped a minute after its Pod vanishes`()
        async throws
    {
        var record = AgentFixture.record(launched: true)
        record.activity = .serving
        record.members[0].launch = MemberLaunchConfig(program: "a", sha256: "", arguments: [])
        record.advance(.beginSwitch(Recovery(why: "test", at: Timestamp(seconds: 1000))))
        record.buildWithoutSurvivor(nonce: "n")
        let source = try #require(record.activity.recovery?.source)
        let next = try #require(record.successor(from: source))
        try await records.save(record)
        schedulePod(next.members[0].name)
        _ = await runtime.volumes.reader.seedAbsences(of: record)
        try await expectFencing(after: next)
    }

    @Test
    func `a promoted standby's unstarted member counts as stopped a minute after losing its Pod`()
        async throws
    {
        var record = AgentFixture.record()
        let now = Timestamp(seconds: 1000)
        record.restores = [
            RestoreRecord(id: ClusterRecord.promotionID, begun: now, source: "test", revision: 1)
        ]
        try await records.save(record)
        schedulePod("orders-0")
        _ = await runtime.volumes.reader.state(of: "orders-0", in: record)
        record.finishPromotion()
        try await expectFencing(after: record)
    }

    @Test
    func `the node of a member that has already started is not inferred from its current Pod`()
        async throws
    {
        let record = AgentFixture.record(launched: true)
        try await records.save(record)
        schedulePod("orders-0")
        _ = await runtime.volumes.reader.state(of: "orders-0", in: record)
        try await records.save(record)
        #expect(records.nodes.isEmpty)
    }
}
