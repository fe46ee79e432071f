import Foundation
import SimulationKit
import TestKit
import Testing

/// A fixed set of seeds that must pass. `.ci/nightly` runs fresh ones.
@Suite(.serialized) struct BatchTests {
    /// `SEED=n` runs that seed alone.
    @Test
    func `the etcd server simulation finds no violation in a fixed batch of seeds`() async throws {
        let arguments =
            environment("SEED").map { ["--seed", $0] }
            ?? ["--first", "1", "--seeds", environment("SEEDS") ?? "240"]
        try await expectNothing(arguments)
    }

    /// `LeaseClusterTests` writes this situation out, in case the seed's course shifts.
    @Test func `the seed in which a paused leader renewed a lease has no violation`() async throws {
        let run = try await SimulateProgram.run(["--world", "members", "--seed", "9001588"])
        #expect(run.status == 0, "\(run.errors)")
        #expect(run.summary.seeds == 1)
    }

    /// `OPERATOR_SEED=n` runs that seed alone.
    @Test func `the operator simulation finds no violation in a fixed batch of seeds`() async throws
    {
        let arguments =
            environment("OPERATOR_SEED").map { ["--seed", $0] }
            ?? ["--first", "1", "--seeds", environment("OPERATOR_SEEDS") ?? "80"]
        try await expectNothingOfOperators(arguments)
    }

    @Test func `a simulation stopped by SIGTERM reports the violations found so far`() async throws
    {
        let mistake = ["--seeds", "1000000", "--keep-going", "--no-shrink", "--bug", "forgetsVote"]
        let program = try Program(SimulateProgram.path, mistake + ["-o", "json"])
        try await eventually("a violation is told", within: .seconds(120)) {
            program.errors.contains("VIOLATION in seed ")
        }
        program.signal(SIGTERM)
        #expect(try await program.waitForExit() == 1)
        let summary = try JSONDecoder().decode(
            SimulateProgram.Summary.self,
            from: Data(program.output.utf8)
        )
        #expect(summary.seeds > 0 && summary.violations.isEmpty == false)
    }

    @Test func `a simulation's JSON summary lists every violation`() async throws {
        let mistake = ["--world", "members", "--bug", "appliesTwice", "--seeds", "20"]
        let run = try await SimulateProgram.run(mistake + ["--keep-going", "--no-shrink"])
        let told = run.errors.split(separator: "\n").count { $0.hasPrefix("VIOLATION in seed") }
        #expect(told > 3)
        #expect(run.summary.violations.count == told)
    }

    @Test(arguments: [(5, 10, false), (6, 10, true), (25, 500, false), (26, 500, true)])
    func `a batch of simulations fails if too many linearizability checks are inconclusive`(
        count: Int,
        total: Int,
        fails: Bool
    ) {
        #expect(UndecidedChecks(count, of: total).areTooMany == fails)
    }

    private func expectNothingOfOperators(_ arguments: [String]) async throws {
        let world = ["--world", "operators", "--jobs", "2", "--keep-going"]
        let run = try await SimulateProgram.run(arguments + world)
        for violation in run.summary.violations {
            Issue.record("\(violation.checker): \(violation.text)\nreplay: \(violation.replay)")
        }
        #expect(run.status == 0)
        #expect(run.summary.seeds > 0)
        guard run.summary.seeds >= 80 else { return }
        for (kind, count) in run.summary.faults where count == 0 {
            Issue.record("\(kind) never happened")
        }
        // These are too rare to be certain in eighty seeds.
        let rare = [
            "stepMemberKept", "stepRecoveryCancelled", "stepLatched", "stepTrashPurged",
            "writeForgiven", "stoppedAsAdvised", "stoppedForDeletedDatabase", "passUncompacted",
            "quotaRaisedAsAdvised", "slowSnapshotReceived", "restoredWithOtherPasswords",
            "damagedRecordDropped", "snapshotLackedRoom",
        ]
        for (kind, count) in run.summary.occasions where count == 0 && !rare.contains(kind) {
            Issue.record("\(kind) never came about")
        }
    }

    private func expectNothing(_ arguments: [String]) async throws {
        let run = try await SimulateProgram.run(arguments + ["--jobs", "2", "--keep-going"])
        for violation in run.summary.violations {
            Issue.record("\(violation.checker): \(violation.text)\nreplay: \(violation.replay)")
        }
        let undecided = try #require(run.summary.occasions["linearizabilityUndecided"])
        #expect(run.status == 0, "\(undecided) linearizability checks were undecided")
        #expect(run.summary.seeds > 0)
        for (kind, count) in run.summary.faults where count == 0 && run.summary.seeds >= 160 {
            Issue.record("\(kind) never happened")
        }
        let expected = run.summary.occasions.filter { kind, _ in
            ["watch", "lease", "proposal", "call"].contains { kind.hasPrefix($0) }
        }
        #expect(expected.count >= 14)
        for (kind, count) in expected where count == 0 && run.summary.seeds >= 160 {
            Issue.record("\(kind) never came about")
        }
    }
}
