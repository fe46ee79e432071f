import Adapters
import Agent
import AgentProtocol
import ClusterModel
import Controller
import DiskIO
import FoundationEssentials
import KubernetesAPI
import StorageDoubles
import Testing

@Suite struct AgentCodingTests {
    private let recipient = AgentRequest.Recipient(member: "orders-0", podUID: "pod-1")

    @Test
    func `agent requests decode correctly when the cluster record's encoding is cached`() throws {
        let encoder = RequestEncoder()
        var record = AgentFixture.record()
        for ordinal in [3, 3, 4] {
            record.nextOrdinal = ordinal
            let observe = AgentRequest.Observe(to: recipient, record: record, cursor: nil)
            try expect(encoder.encode(observe), decodesAs: observe)
            let serial = MemberCommand.Serial(epoch: 1, sequence: 2)
            let sent = AgentRecord(copying: record)
            for order in [MemberCommand.updateCopy(record: sent), .stamp(record: sent)] {
                let request = AgentRequest.Execute(order, to: recipient, uid: "aa", serial: serial)
                try expect(encoder.encode(request), decodesAs: request)
            }
        }
    }

    @Test(arguments: [true, false])
    func `an agent's full volume report can be decoded as a summary with fewer fields`(
        hasCopy: Bool
    ) throws {
        var trace = VolumeIdentity(name: "orders-0")
        trace.stampedUID = "aa"
        if hasCopy { trace.copy = AgentFixture.record() }
        let report = TraceReport(trace: trace, epoch: 4, revision: 7, isRunning: true)
        let summary = try JSON.decode(TraceSummary.self, from: JSON.encode(report, pretty: false))
        #expect(summary == TraceSummary(report))
    }

    @Test func `an agent of the last release decodes the record that is sent`() throws {
        let record = AgentFixture.record()
        let sent = JSON.encode(AgentRecord(copying: record), pretty: false)
        let plain = JSON.encode(record, pretty: false)
        let decoded = try JSON.decode(ClusterRecord.self, from: sent)
        #expect(try decoded == JSON.decode(ClusterRecord.self, from: plain))
    }

    @Test func `an agent derives what an operator of the last release does not send`() throws {
        let record = AgentFixture.record()
        let decoded = try JSON.decode(AgentRecord.self, from: JSON.encode(record, pretty: false))
        #expect(decoded.volumeIntent.isPlanned)
        #expect(decoded.volumeOwners.map(\.name) == ["orders-0"])
        let copy = try StateFile.decode(ClusterRecord.self, from: decoded.copy())
        #expect(copy.activity == .bootstrapping)
    }

    @Test func `an agent serves, keeps and returns a record that it cannot decode`() async throws {
        let pod = try AgentFixture()
        try await pod.bootstrap()
        let record = AgentFixture.record(launched: true)
        let future = FutureRecord(record)
        let json = JSON.encode(future, pretty: false)
        #expect(throws: DecodingError.self) { try JSON.decode(ClusterRecord.self, from: json) }
        let file = StateFile.encode(future)
        let derived = Derived(intent: VolumeIntent(), copy: String(decoding: file, as: UTF8.self))
        let body = JSON.adding("forAgent", JSON.encode(derived, pretty: false), to: json)
        let sent = try JSON.decode(AgentRecord.self, from: body)

        #expect(await pod.failure(.updateCopy(record: sent), 3) == nil)
        let path = AgentFixture.memberPath + "/record.json"
        #expect(try pod.disk.read(path, maxSize: 1 << 20) == file)

        let target = ["recipient": pod.recipient]
        let observe = JSON.adding("record", body, to: JSON.encode(target, pretty: false))
        let request = try JSON.decode(AgentRequest.Observe.self, from: observe)
        #expect(try await pod.agent.observe(request).volume.state == .intact)

        let trace = try Object(json: pod.agent.trace(for: pod.recipient))
        #expect(try trace["trace"]["copy"]["phase"] == Object(json: json)["phase"])

        let restarted = try AgentFixture(on: pod.disk)
        #expect(try await restarted.restarts(after: 31))
    }

    private struct Derived: Encodable {
        let intent: VolumeIntent
        let copy: String
    }

    /// A record whose phase is one that this release does not know.
    private struct FutureRecord: Encodable {
        private enum Key: CodingKey { case phase }

        private let record: ClusterRecord

        init(_ record: ClusterRecord) { self.record = record }

        func encode(to encoder: any Encoder) throws {
            try record.encode(to: encoder)
            var fields = encoder.container(keyedBy: Key.self)
            try fields.encode("migrating", forKey: .phase)
        }
    }

    private func expect(_ body: [UInt8], decodesAs request: some Encodable) throws {
        let expected = try Object(json: JSON.encode(request, pretty: false))
        #expect(try Object(json: body) == expected)
    }
}
