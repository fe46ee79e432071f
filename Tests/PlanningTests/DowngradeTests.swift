import ClusterAPI
import ClusterModel
import Rules
import Testing

/// Rollouts to the previous minor version.
@Suite struct DowngradeTests {
    /// Three members of 3.7, and a rollout that has just begun.
    private func rollout(to version: String = "3.6") -> Observation {
        var spec = ClusterSpec()
        spec.engine = .embedded(compatibility: "3.7")
        var cluster = DryRun(spec)
        cluster.edit { spec in
            spec.engine = .embedded(compatibility: version)
            spec.settings.snapshotCount = 77
        }
        cluster.turn()
        return reporting(cluster.seen, storage: "3.7.0")
    }

    private func reporting(
        _ observation: Observation,
        storage: String,
        downgrade: String? = nil
    ) -> Observation {
        var seen = observation
        for index in seen.members.indices {
            seen.members[index].probe.version = "3.7.1"
            seen.members[index].probe.storageVersion = storage
            seen.members[index].probe.downgradeTarget = downgrade
        }
        return seen
    }

    @Test func `rule 21: a downgrade restarts no member until every storage version is lowered`() {
        #expect(plan(rollout()).steps == [.enableDowngrade(to: "3.6")])
        var seen = reporting(rollout(), storage: "3.6.0", downgrade: "3.6.0")
        #expect(plan(seen).steps == [.update(member: "orders-2")])
        seen.members[0].probe.storageVersion = "3.7.0"
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).waitingFor == "etcd to lower the storage version")
    }

    @Test func `a downgrade is enabled only while every voter is healthy`() {
        var seen = rollout()
        seen.members[1].probe = Probe(.unreachable)
        #expect(!plan(seen).steps.contains(.enableDowngrade(to: "3.6")))
    }

    @Test
    func `an upgrade is reverted without the Downgrade API while a member runs the old version`() {
        var seen = reporting(rollout(), storage: "3.6.0")
        // The cluster version is about to rise.
        #expect(plan(seen).steps == [.enableDowngrade(to: "3.6")])
        seen.members[0].probe.version = "3.6.14"
        #expect(plan(seen).steps == [.update(member: "orders-2")])
    }

    @Test func `a downgrade is canceled when the spec is reverted or the rollout halts`() {
        let reverted = reporting(rollout(to: "3.7"), storage: "3.6.0", downgrade: "3.6.0")
        #expect(plan(reverted).steps == [.cancelDowngrade])
        let halted = reporting(rollout(), storage: "3.6.0", downgrade: "3.6.0")
            .with { $0.rollout?.halted = "orders-2 failed" }
        #expect(plan(halted).steps == [.cancelDowngrade])
        #expect(plan(reporting(halted, storage: "3.7.0")).steps.isEmpty)
    }

    @Test func `a downgrade is canceled so that a replacement can join`() {
        var seen = reporting(rollout(), storage: "3.6.0", downgrade: "3.6.0")
            .with { $0.allocateMember(in: Orders.slot(3)) }
        seen.members.append(MemberObservation(name: "orders-3", directory: .gone))
        #expect(plan(seen).steps == [.cancelDowngrade])
    }

    @Test
    func `the operator does not cancel a user-enabled downgrade while no rollout is running`() {
        let seen = reporting(DryRun().seen, storage: "3.6.0", downgrade: "3.6.0")
        #expect(plan(seen).steps.isEmpty)
    }
}
