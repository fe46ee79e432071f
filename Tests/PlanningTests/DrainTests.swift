import ClusterAPI
import Planning
import Testing

@Suite struct DrainTests {
    @Test func `only taking out a serving voter needs the runtime's admission`() {
        let seen = Orders.voters(5).hanging(4, for: .seconds(60))
        let removal = Step.remove(id: "f3").disruption(in: seen)
        #expect(removal?.member == "orders-3")
        #expect(removal?.others == ["orders-0", "orders-1", "orders-2"])
        #expect(Step.update(member: "orders-1").disruption(in: seen)?.member == "orders-1")
        #expect(Step.restart(member: "orders-4").disruption(in: seen)?.member == nil)
        #expect(Step.remove(id: "f4").disruption(in: seen)?.member == nil)
    }
}
