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

    /// An agent of 0.6.0 requires exactly these.
    @Test func `an agent gets only the fields of the record that it uses`() throws {
        let sent = try Object(json: JSON.encode(AgentRecord(AgentFixture.record()), pretty: false))
        let keys = ["clusterID", "forAgent", "members", "name", "namespace", "uid"]
        #expect(sent.fields.keys.sorted() == keys)
        let member = try #require(sent["members"].items.first)
        #expect(member.fields.keys.sorted() == ["hasLog", "id", "isVoter", "launched", "name"])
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
}
