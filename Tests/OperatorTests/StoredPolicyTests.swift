import Adapters
import ClusterAPI
import ClusterModel
import Controller
import Testing

@Suite struct StoredPolicyTests {
    @Test func `the places that 0.6.0 listed get AcceptLoss, which is then stored as it is`() throws
    {
        var record = Sample.record(.serving)
        record.rollout = Rollout(
            target: record.applied,
            goal: record.accepted,
            program: "a",
            sha256: "b"
        )
        let places = ["accepted.quorumLoss", "goal.quorumLoss", "target.dataLoss"]
        let stored = JSON.adding(
            "acceptsLoss",
            JSON.encode(places, pretty: false),
            to: JSON.encode(record, pretty: false)
        )
        let read = try JSON.decode(ClusterRecord.self, from: stored)
        record.accepted.spec.healing.quorumLoss.policy = .acceptLoss
        record.rollout?.goal.spec.healing.quorumLoss.policy = .acceptLoss
        record.rollout?.target.spec.healing.dataLoss.policy = .acceptLoss
        let written = JSON.encode(read, pretty: false)
        #expect(written == JSON.encode(record, pretty: false))
        #expect(String(decoding: written, as: UTF8.self).contains("AcceptLoss"))
    }
}
