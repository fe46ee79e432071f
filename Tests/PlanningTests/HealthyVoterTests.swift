import ClusterModel
import Testing

/// The members whose member lists are trusted.
@Suite struct HealthyVoterTests {
    private func healthyVoters(
        _ seen: Observation,
        confirmingVoteOf name: String? = nil
    ) -> [String] {
        let record = seen.known
        let member = name.flatMap(record.member)
        let found =
            member.map { seen.healthyVoters(record, confirmingVoteOf: $0) }
            ?? seen.healthyVoters(record)
        return found.map(\.name)
    }

    private func led(by leader: Int, _ seen: Observation) -> Observation {
        seen.members.indices.reduce(seen) { seen, index in
            seen.with(index) { $0.probe.leaderID = seen.known.members[leader].id }
        }
    }

    @Test func `healthy voters are listed leader first, without learners and unhealthy members`() {
        #expect(healthyVoters(Orders.healthy()) == ["orders-0", "orders-1", "orders-2"])
        #expect(
            healthyVoters(led(by: 2, Orders.healthy())) == ["orders-2", "orders-0", "orders-1"]
        )
        #expect(
            healthyVoters(Orders.voters(3, learner: true)) == ["orders-0", "orders-1", "orders-2"]
        )
        let down = Orders.healthy().with(1) { $0.probe = Probe(.noLeader) }
        #expect(healthyVoters(down) == ["orders-0", "orders-2"])
        let foreign = Orders.healthy().with(1) { $0.probe.clusterID = "another" }
        #expect(healthyVoters(foreign) == ["orders-0", "orders-2"])
        // The member is recorded as a voter, but has not learned of its promotion yet.
        let behind = Orders.healthy().with(1) { $0.probe.isLearner = true }
        #expect(healthyVoters(behind) == ["orders-0", "orders-2"])
    }

    @Test func `the leader counts as a voter even if the cluster record lists it as a learner`() {
        let old = led(by: 2, Orders.healthy()).with { $0.update("orders-2") { $0.isVoter = false } }
        #expect(healthyVoters(old) == ["orders-2", "orders-0", "orders-1"])
        // A follower that reports itself as a voter may have applied its promotion too early.
        let follows = Orders.healthy().with { $0.update("orders-2") { $0.isVoter = false } }
        #expect(healthyVoters(follows) == ["orders-0", "orders-1"])
    }

    @Test
    func `a member is trusted to confirm its own promotion only as the leader with no peer up`() {
        let confirming = healthyVoters(Orders.healthy(), confirmingVoteOf: "orders-0")
        #expect(confirming == ["orders-1", "orders-2"])
        // The stale record knows only the other two voters, and they are down.
        var alone = led(by: 2, Orders.healthy()).with {
            $0.update("orders-2") { $0.isVoter = false }
        }
        for index in 0..<2 { alone = alone.with(index) { $0.probe = Probe(.exited) } }
        #expect(healthyVoters(alone, confirmingVoteOf: "orders-2") == ["orders-2"])
        // A serving member that lags is still a voter; it has to catch up first.
        let behind = led(by: 2, Orders.healthy()).with {
            $0.update("orders-2") { $0.isVoter = false }
        }
        .with(0) { $0.probe.isLearner = true }
        .with(1) { $0.probe = Probe(.exited) }
        #expect(healthyVoters(behind, confirmingVoteOf: "orders-2").isEmpty)
        // A member that is not the leader cannot confirm its own promotion.
        let follows = alone.with(2) { $0.probe.leaderID = alone.known.members[0].id }
        #expect(healthyVoters(follows, confirmingVoteOf: "orders-2").isEmpty)
    }
}
