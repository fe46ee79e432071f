import ClusterAPI
import ClusterModel
import Rules
import Testing

@Suite struct ConnectionLimitTests {
    private let full = Probe.ConnectionLimit(limit: 800, address: "10.0.0.7", held: 790)

    @Test func `a member at its connection limit is reported with the address, and left alone`() {
        let seen = Orders.healthy().with(1) { $0.probe.connectionLimit = full }
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.map(\.member) == ["orders-1"])
        let status = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(status.condition(.ready)?.reason == "TooManyConnections")
        #expect(status.condition(.degraded)?.message.contains("10.0.0.7 holds most (790)") == true)
        #expect(status.condition(.available)?.status == .true)
    }
}
