import Adapters
import ClusterAPI
import ClusterModel
import Controller
import Testing

@Suite struct StoredPolicyTests {
    @Test func `a record stores AcceptLoss in a form that an agent of an earlier release decodes`()
        throws
    {
        var record = Sample.record(.serving)
        record.applied.spec.healing.dataLoss.policy = .acceptLoss
        record.accepted.spec.healing.quorumLoss.policy = .acceptLoss
        record.rollout = Rollout(
            target: record.applied,
            goal: record.accepted,
            program: "a",
            sha256: "b"
        )
        let bytes = StateFile.encode(record)
        #expect(!String(decoding: bytes, as: UTF8.self).contains("AcceptLoss"))
        let read = try StateFile.decode(ClusterRecord.self, from: bytes)
        #expect(read.accepted.spec.healing == record.accepted.spec.healing)
        #expect(read.applied.spec.healing == record.applied.spec.healing)
        #expect(read.rollout?.target.spec.healing == record.applied.spec.healing)
        #expect(read.rollout?.goal.spec.healing == record.accepted.spec.healing)
    }
}
