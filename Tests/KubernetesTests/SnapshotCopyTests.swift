import Agent
import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Logging
import Synchronization
import Testing

/// Stands in for the agents of all members, and lists their transfer commands.
private final class TransferAgents: AgentConnection {
    let commands = Mutex<[String]>([])
    private let pod: AgentFixture

    init() throws { pod = try AgentFixture() }

    func observe(
        _ record: ClusterRecord,
        exitsAfter cursor: AgentReport.Cursor?
    ) async throws(OperatorError) -> AgentReport {
        try await pod.agent.observe(.init(to: pod.recipient, record: record, cursor: cursor))
    }

    func trace() async throws(OperatorError) -> TraceReport {
        try TraceReport(json: pod.agent.trace(for: pod.recipient))
    }

    func send(
        _ order: MemberCommand,
        uid: String,
        serial: MemberCommand.Serial
    ) async throws(OperatorError) -> AgentCommandResult {
        var result = AgentCommandResult()
        switch order {
        case .transfer(.offer):
            commands.withLock { $0.append("offer") }
            result.size = 1
        case .transfer(.download):
            // Leave time for another copy to begin.
            try? await Task.sleep(for: .milliseconds(300))
            commands.withLock { $0.append("download") }
            result.sha256 = "digest"
        case .transfer(.withdraw): commands.withLock { $0.append("withdraw") }
        default: throw OperatorError(.refused, "only transfers are expected")
        }
        return result
    }
}

@Suite struct SnapshotCopyTests {
    /// A runtime that has observed the agents of `orders-0` to `orders-2`.
    private func makeRuntime(_ agents: TransferAgents) async throws -> PodRuntime {
        let record = ClusterRecord(
            cluster: EtcdCluster(metadata: Metadata(name: "orders")),
            uid: "aa",
            token: "orders-aa",
            slots: (0..<3).map {
                .init(member: "orders-\($0)", domain: "orders-peers.default.svc")
            },
            source: "test"
        )
        let objects = ClusterObjects(record, owner: ["name": "orders"])
        let pods: [Object] = record.members.map { member in
            let template = PodTemplate(of: member, in: record, defaultImage: "a")
            var pod = objects.pod(of: member.name, template: template, pullPolicy: nil)
            pod["status", "podIP"] = "127.0.0.1"
            return pod
        }
        let claims = record.members.map { objects.claim(of: $0.name, .members(of: record)) }
        let server = RecordServer()
        let clocks = Clocks(monotonicNow: { .zero }, wallNow: { SecurityBench.now })
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        var context = ClusterContext(
            name: record.cluster,
            api: server,
            owner: ["name": "orders"],
            memberImage: "a",
            pullPolicy: nil,
            pods: { pods },
            claims: { claims },
            node: { _ in nil },
            annotations: { [:] },
            clocks: clocks,
            logger: logger
        )
        context.connectAgent = { _, _, _, _ in agents }
        let records = ConfigMapRecords(
            resource: ["metadata": ["name": "orders", "namespace": "default"]],
            api: server,
            clocks: clocks,
            logger: logger
        )
        try await records.save(record)
        let runtime = PodRuntime(context: context, records: records)
        await runtime.maintain(record)
        try await runtime.refresh()
        return runtime
    }

    /// A standby with `allMembers` sends each update to its other members at once.
    @Test func `two copies of a snapshot from the same Pod run one after the other`() async throws {
        let agents = try TransferAgents()
        let runtime = try await makeRuntime(agents)
        let source = SnapshotHolder.member("orders-0")
        let copies = ["orders-1", "orders-2"].map { member in
            Task { try await runtime.copySnapshot("file", from: source, to: [.member(member)]) }
        }
        let digests = try await [copies[0].value, copies[1].value]
        #expect(digests == ["digest", "digest"])
        let oneCopy = ["offer", "download", "withdraw"]
        #expect(agents.commands.withLock { $0 } == oneCopy + oneCopy)
    }
}
