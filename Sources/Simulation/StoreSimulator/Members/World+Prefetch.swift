import Keyspace
import Member
import SeededRandom
import SimulationKit

// Simulates `MemberLoop+Prefetch`.
extension World {
    /// Call before a turn.
    func updatePageCache(_ index: Int) {
        guard options.prefetchTime > 0 else { return }
        let machine = machines[index]
        machine.member?.keyspace.prefetches = true
        machine.member?.keyspace.watchers = machine.watches?.hub
        machine.backend?.isCold = (stage.now / 1_000_000 + index).isMultiple(of: 2)
    }

    /// Runs some of a prefetch later, and calls `done` unless the member has ended by then.
    func run(_ prefetch: Prefetch, on index: Int, _ done: @escaping (Member, Prefetch) -> Void) {
        let machine = machines[index]
        let asker = machine.member
        let delay = logReadGenerator.below(options.prefetchTime * 1_000 + 1)
        stage.count(.prefetch)
        stage.plan(for: index, in: delay) { [unowned self] in
            guard let asker, machine.member === asker, !machine.isReopening,
                let view = try? machine.backend?.openView(),
                let loaded = try? prefetch.run(on: view, until: { logReadGenerator.chance(0.3) })
            else { return }
            done(asker, loaded)
        }
    }
}
