import Foundation
import SeededRandom
import SimulationKit
import Simulator
import TestKit
import Testing

/// `simulate` rejects options that it would otherwise ignore.
@Suite struct OptionTests {
    @Test(
        arguments: [
            ("--ignore typo", "unknown checker 'typo'"),
            ("--world operators --ignore linearizability", "unknown checker"),
            ("--bug hastens", "use --world operators"),
            ("--world operators --bug forgetsVote", "--bug forgetsVote has no effect"),
            ("--world core --bug forgetsLeases", "--bug forgetsLeases has no effect"),
            ("--world members --bug countsLearners", "use --world core"),
            ("--world operators --bug hastens --bug leaps", "only one operator bug"),
            ("--without wipe", "--without wipe has no effect"),
            ("--world operators --without partition", "--without partition has no effect"),
            ("--world operators --clients 2", "--clients has no effect"),
            ("--bug emptyBudget", "use --world kubernetes"),
            ("--world operators --without drain", "use --world kubernetes"),
            ("--world kubernetes --bug hastens", "use --world operators"),
            ("--world core --observers 2", "--observers has no effect"),
            ("--world core --holders 2", "--holders has no effect"),
            ("--clients=-1", "--clients must not be negative"),
            ("--seed 1 --first 2", "cannot be combined with --first"),
            ("--seed 1 --trace -o json", "omit --output json"),
            ("--options replicas=1", "use --world operators"),
            ("--world sites --options drain=1000", "'drain=1000' is no valid option"),
            ("--world kubernetes --options replicas=many", "'replicas=many' is no valid option"),
            ("--world kubernetes --options replicas=0", "'replicas=0' is no valid option"),
            ("--world sites --options lag=nan", "'lag=nan' is no valid option"),
            ("--world sites --options wipe=9000", "--options needs a duration"),
            ("--until rewindChecked", "unknown counter 'rewindChecked'"),
            ("--seeds 0", "--seeds must be at least 1"),
            ("--minutes 0", "--minutes must be greater than 0"),
        ] as [(String, String)]
    )
    func `a simulate option that would have no effect is a usage error`(
        arguments: String,
        message: String
    ) async throws {
        let words = arguments.split(separator: " ").map { String($0) }
        let outcome = try await Program.run(SimulateProgram.path, words)
        #expect(outcome.status == 64)
        #expect(outcome.errors.contains(message), "\(outcome.errors)")
    }

    @Test(arguments: Options.Kind.allCases.filter(\.runsOperator))
    func `a seed's stored options hold all that it draws`(kind: Options.Kind) {
        var overrides = Overrides()
        overrides.kind = kind
        // These include the seeds with an external etcd.
        for value in stride(from: UInt64(1), to: 6_000, by: 20) {
            let drawn = Options.swarm(Seed(value), kind: kind)
            overrides.stored = drawn.stored
            let loaded = overrides.applied(to: Seed(value + 1))
            #expect(loaded.duration == drawn.duration && loaded.faults == drawn.faults)
            #expect(loaded.operators == drawn.operators)
            #expect(loaded.kubernetes == drawn.kubernetes)
            #expect(loaded.sites == drawn.sites)
        }
    }

    @Test(arguments: Options.Kind.allCases)
    func `minimizing a failing simulation yields a valid set of simulator options`(
        kind: Options.Kind
    ) {
        var overrides = Overrides()
        overrides.kind = kind
        let violation = Violation("found", "")
        for value: UInt64 in 1...5 {
            var shrinker = Shrinker(violation, runs: 80) { _ in violation }
            let shrunk = shrinker.shrink(Seed(value), overrides)
            #expect(shrunk != overrides)
            #expect(shrunk.problem == nil)
        }
    }

    @Test
    func `the simulator's --ignore flag accepts the name of every operator invariant check`() throws
    {
        let target = "/Sources/Simulation/OperatorSimulator"
        let path = repositoryRoot() + target + "/OperatorChecker+Names.swift"
        let source = String(decoding: try readFile(path), as: UTF8.self)
        var overrides = Overrides()
        overrides.kind = .operators
        for line in source.components(separatedBy: "\n") {
            let parts = line.components(separatedBy: "\"")
            if parts.count == 3 { overrides.ignored.append(parts[1]) }
        }
        #expect(!overrides.ignored.isEmpty)
        #expect(overrides.problem == nil)
    }
}
