import ClusterAPI
import ClusterModel
import Testing

@Suite struct FleetUpgradeTests {
    private let a = ClusterName(namespace: "x", name: "a")
    private let b = ClusterName(namespace: "x", name: "b")
    private let c = ClusterName(namespace: "y", name: "c")

    private func upgrade(_ states: [UpgradeState], maxParallel: Int = 2) -> FleetUpgrade {
        var upgrade = FleetUpgrade(maxParallel: maxParallel, timeout: .seconds(60))
        for (name, state) in zip([a, b, c], states) { upgrade.observe(name, state, at: .zero) }
        return upgrade
    }

    /// `a` and `b` are restarting, and `c` is pending.
    private func started() -> FleetUpgrade {
        var upgrade = upgrade([.outdated, .outdated, .outdated])
        while let name = upgrade.next { upgrade.start(name, at: .seconds(100)) }
        return upgrade
    }

    @Test
    func `at maxParallel, a fleet upgrade moves to the next cluster only when one has finished`() {
        var upgrade = started()
        #expect(upgrade.restarting == [a, b] && !upgrade.isFinished)
        // Its rollout is over, but it is not Ready yet.
        upgrade.observe(b, .notReady("starting"), at: .seconds(159))
        #expect(upgrade.next == nil && upgrade.failed.isEmpty)
        upgrade.observe(b, .current, at: .seconds(159))
        #expect(upgrade.next == c)
        #expect(upgrade.summary == "1 upgraded, 1 in progress, 1 not started")
        upgrade.start(c, at: .seconds(159))
        for name in [a, c] { upgrade.observe(name, .current, at: .seconds(159)) }
        #expect(upgrade.isFinished && upgrade.summary == "3 upgraded")
    }

    @Test(arguments: [
        UpgradeState.failed("halted"), .outdated, .excluded("it is paused"), .restarting("held"),
        .notReady("no quorum"),
    ])
    func `after a failure or timeout, a fleet upgrade only finishes clusters it has started`(
        state: UpgradeState
    ) {
        var upgrade = started()
        upgrade.observe(a, state, at: .seconds(160))
        #expect(upgrade.failed == [a] && upgrade.next == nil && !upgrade.isFinished)
        upgrade.observe(b, .current, at: .seconds(160))
        #expect(upgrade.isFinished && upgrade.summary == "1 upgraded, 1 failed, 1 not started")
    }

    @Test
    func `a resumed fleet upgrade waits for restarts in progress, and halts if one has failed`() {
        var resumed = upgrade([.current, .outdated, .restarting("")], maxParallel: 1)
        #expect(resumed.next == nil && !resumed.isFinished)
        resumed.observe(c, .current, at: .seconds(1))
        #expect(resumed.next == b)
        let halted = upgrade([.outdated, .failed("halted"), .outdated])
        #expect(halted.next == nil && halted.isFinished)
    }

    @Test func `a fleet upgrade skips a cluster that is not Ready at its turn`() {
        var upgrade = upgrade([.outdated, .excluded("it is paused"), .outdated])
        let stage = upgrade.observe(a, .notReady("no quorum"), at: .zero)
        #expect(stage == .skipped("it is not Ready: no quorum"))
        #expect(upgrade.next == c && upgrade.summary == "1 not started, 2 skipped")
    }

    private func state(
        _ progress: RolloutProgress = .complete(generation: 1),
        restartedAt: String? = nil,
        _ edit: (inout ClusterRecord) -> Void = { _ in }
    ) -> UpgradeState {
        var record = Orders.record(.serving)
        for index in record.members.indices {
            record.members[index].launch = MemberLaunchConfig(
                program: "new",
                sha256: "",
                arguments: []
            )
        }
        edit(&record)
        return UpgradeState(record, progress, restartedAt: restartedAt) { $0.program == "new" }
    }

    @Test func `a cluster counts as upgraded only if it is Ready and every member is upgraded`() {
        #expect(state() == .current)
        #expect(state { $0.members[2].launch?.program = "old" } == .outdated)
        #expect(state(.waiting("no quorum")) == .notReady("no quorum"))
    }

    @Test func `a fleet upgrade counts a cluster as failed only if its own restart failed`() {
        #expect(state(.failed("halted")) == .notReady("halted"))
        #expect(state(.failed("halted"), restartedAt: "now") == .failed("halted"))
        #expect(state(.stalled("no node")) == .notReady("no node"))
        #expect(state(.stalled("no node"), restartedAt: "now") == .failed("no node"))
        #expect(state(.waiting("held"), restartedAt: "now") == .restarting("held"))
        #expect(state(restartedAt: "now") == .restarting("waiting for the rollout to begin"))
        #expect(state(restartedAt: "now") { $0.applied.spec.restartedAt = "now" } == .current)
    }

    @Test
    func `a fleet upgrade skips paused, hibernated and standby clusters, and any with spec.image`()
    {
        #expect(state { $0.accepted.spec.paused = true } == .excluded("it is paused"))
        #expect(state { $0.accepted.spec.replicas = 0 } == .excluded("it is hibernated"))
        #expect(state { $0.activity = .rebuilding(.standby(nil)) } == .excluded("it is a standby"))
        #expect(state { $0.accepted.spec.image = "a" } == .excluded("spec.image pins it to a"))
    }
}
