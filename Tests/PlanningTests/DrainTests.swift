import ClusterAPI
import ClusterModel
import Rules
import Testing

@Suite struct DrainTests {
    @Test
    func `restarting or removing a member counts as a disruption only if it is a serving voter`() {
        let seen = Orders.voters(5).hanging(4, for: .seconds(60))
        let removal = Step.remove(id: "f3").disruption(in: seen)
        #expect(removal?.member == "orders-3")
        #expect(removal?.others == ["orders-0", "orders-1", "orders-2"])
        #expect(Step.update(member: "orders-1").disruption(in: seen)?.member == "orders-1")
        #expect(Step.restart(member: "orders-4").disruption(in: seen)?.member == nil)
        #expect(Step.remove(id: "f4").disruption(in: seen)?.member == nil)
    }

    @Test func `leadership moves from a cordoned node to a schedulable one`() {
        var seen = Orders.healthy().with(2) { $0.probe.appliedIndex = 9 }
        seen = seen.with(2) { $0.drainingNode = "c" }
        #expect(plan(seen).steps.isEmpty)
        seen = seen.with(0) { $0.drainingNode = "a" }
        #expect(plan(seen).steps == [.moveLeader(to: "orders-1")])
        #expect(plan(seen).notes.isEmpty)
        let nowhere = seen.with(1) { $0.drainingNode = "b" }
        #expect(plan(nowhere).steps.isEmpty)
        let stopping = seen.with(2) { $0.isStopping = true }
        #expect(!plan(stopping).steps.contains(.moveLeader(to: "orders-1")))
    }

    @Test(arguments: 1...2)
    func `a cluster of one or two members reports that it blocks a node drain`(size: Int) {
        let seen = Orders.voters(size).with(size - 1) { $0.drainingNode = "a" }
        let notes = plan(seen).notes.filter { $0.reason == .drainBlocked }
        #expect(notes.map(\.weight) == [.advice])
    }
}
