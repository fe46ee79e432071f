import ClusterAPI
import ClusterModel
import TestKit
import Testing

@Suite struct AwaitedConditionTests {
    @Test(arguments: ["", "Redy", "Ready=", "Ready=yes", "Ready=True=True"])
    func `an unknown condition or status to wait for is rejected`(text: String) {
        #expect(AwaitedCondition(text) == nil)
    }

    @Test
    func `waiting for a condition ignores the status of another spec generation or a rebuild`()
        throws
    {
        let ready = try #require(AwaitedCondition("ready"))
        let notReady = try #require(AwaitedCondition("Ready=false"))
        var record = Orders.healthy().known
        var observed = edited(ClusterStatus()) {
            $0.observedGeneration = record.accepted.metadata.generation
            $0.incarnation = record.incarnation
        }
        observed.set(.ready, .true, reason: "Ready", message: "", at: Timestamp(seconds: 0))
        #expect(ready.isMet(by: observed, record))
        #expect(!notReady.isMet(by: observed, record))

        var rebuilt = observed
        rebuilt.incarnation += 1
        #expect(!ready.isMet(by: rebuilt, record))
        record.accepted.metadata.generation += 1
        #expect(!ready.isMet(by: observed, record))
    }
}
