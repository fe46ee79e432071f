import Adapters
import AgentProtocol
import ClusterModel
import Controller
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
            for order in [MemberCommand.updateCopy(record: record), .stamp(record: record)] {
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

    private func expect<Request: Codable>(_ body: [UInt8], decodesAs request: Request) throws {
        let decoded = try JSON.decode(Request.self, from: body)
        #expect(JSON.encode(decoded, pretty: false) == JSON.encode(request, pretty: false))
    }
}
