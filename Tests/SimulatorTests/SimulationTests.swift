import SeededRandom
import SimulationKit
import Simulator
import TestKit
import Testing

/// The simulator's promises about itself.
@Suite struct SimulationTests {
    /// In milliseconds. Around an operator, hardly anything happens within seconds.
    private func duration(of kind: Options.Kind) -> Int {
        switch kind {
        case .members, .core: 8_000
        case .operators: 300_000
        case .kubernetes: 60_000
        case .sites: 100_000
        }
    }

    /// Compares digests of every event, not just the outcomes.
    @Test(arguments: Options.Kind.allCases)
    func `a simulation seed is deterministic, in whatever order seeds run`(kind: Options.Kind) {
        var overrides = Overrides()
        overrides.kind = kind
        overrides.duration = duration(of: kind)
        let seeds = (1...(kind.runsOperator ? 8 : 20)).map { Seed(UInt64($0) * 7) }
        let first = seeds.map { Simulation.run($0, overrides) }
        let second = seeds.reversed().map { Simulation.run($0, overrides) }
        #expect(first == second.reversed())
        #expect(first.map(\.events).reduce(0, +) > 100 * seeds.count / 2)
        let faults = first.map(\.faults).reduce(into: FaultCounts()) { $0 += $1 }
        let least = kind == .kubernetes || kind == .sites ? 8 : 12
        #expect(Fault.allCases.count { faults[$0] > 0 } > least)
    }

    /// What differs from process to process, such as the seed of hashes, must not matter.
    @Test(arguments: Options.Kind.allCases)
    func `a simulation seed gives the same result in another process`(kind: Options.Kind)
        async throws
    {
        let length = String(duration(of: kind))
        let arguments = ["--worker", "--world", kind.rawValue, "--seeds", "8"]
        let first = try await SimulateProgram.reports(arguments + ["--duration", length])
        let second = try await SimulateProgram.reports(arguments + ["--duration", length])
        #expect(first == second)
        #expect(first.map(\.seed) == Array(1...8))
    }

    @Test func `different simulation seeds give different runs`() {
        let digests = (1...8).map { Simulation.run(Seed($0)).digest }
        #expect(Set(digests).count == 8)
    }

    @Test func `tracing a simulation does not change its result`() {
        var lines = 0
        let watched = Simulation.run(Seed(3), trace: Trace(.everything) { _ in lines += 1 })
        #expect(watched == Simulation.run(Seed(3)))
        #expect(lines == watched.events)
    }

    @Test func `a simulation report survives a round trip through its one-line form`() {
        let seed = Simulation.run(Seed(5))
        #expect(Report(line: seed.line) == seed)
        let violated = Report(
            seed: 1,
            digest: 2,
            events: 3,
            virtualMicros: 4,
            operations: 5,
            faults: Counts(),
            occasions: Counts(),
            violation: Violation("logs match", "they\tdo not")
        )
        #expect(Report(line: violated.line) == violated)
        #expect(Report(line: "garbage") == nil)
    }

    @Test
    func `a failing simulation is minimized to the faults, members and duration it needs to fail`()
        throws
    {
        var overrides = Overrides()
        overrides.kind = .members
        overrides.members = 5
        let seed = try #require(
            (1...100).lazy.map { Seed($0) }.first { seed in
                let options = overrides.applied(to: seed)
                return options.faults.active.contains(.pause) && options.faults.active.count > 2
                    && options.clients > 1 && options.duration > 2_000
            }
        )
        // Needs two members and pauses, and half a second.
        func isFound(_ overrides: Overrides) -> Violation? {
            let options = overrides.applied(to: seed)
            let isThere =
                options.world.members >= 2 && options.faults[.pause] > 0
                && options.duration >= 500
            return isThere ? Violation("found", "") : nil
        }
        var shrinker = Shrinker(Violation("found", ""), runs: 1_000, run: isFound)
        let least = shrinker.shrink(seed, overrides).applied(to: seed)
        #expect(least.faults.active == [.pause])
        #expect(least.world.members == 2)
        #expect(least.clients == 1)
        #expect((500...1_000).contains(least.duration))
    }
}
