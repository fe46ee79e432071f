import Foundation
import TestKit
import Testing

/// The world of sites finds no fault in the real operator, and finds each injected bug.
@Suite(.serialized) struct SiteWorldTests {
    /// `SITE_SEEDS=n` sets the number of seeds.
    @Test func `the multi-site simulation covers every operation without a violation`() async throws
    {
        let count = environment("SITE_SEEDS") ?? "22"
        let summary = try await expectNoViolation(["--first", "1", "--seeds", count])
        guard summary.seeds >= 22 else { return }
        #expect(summary.occasions["promotionChecked"] != nil)
        // The last two are too rare to be certain in these seeds.
        let exempt = try PinnedSeed.load().map(\.counter) + ["lossRuledOut", "userKept"]
        for (counter, reached) in summary.occasions
        where !counter.hasPrefix("external") && !exempt.contains(counter) {
            #expect(reached > 0, "\(counter)")
        }
    }

    /// Seeds 5000 to 5999 have an external etcd. `EXTERNAL_SITE_SEEDS=n` sets the number of seeds.
    @Test
    func `backups of a simulated external etcd stay correct despite its faults and restores`()
        async throws
    {
        let count = environment("EXTERNAL_SITE_SEEDS") ?? "12"
        let summary = try await expectNoViolation(["--first", "5000", "--seeds", count])
        #expect(summary.occasions["externalPointChecked"] == summary.seeds)
        guard summary.seeds >= 12 else { return }
        let rare = ["externalRestoreUnnoticed", "externalEndpointsEdited"]
        for (kind, reached) in summary.occasions.merging(summary.faults, uniquingKeysWith: +)
        where kind.hasPrefix("external") && !rare.contains(kind) {
            #expect(reached > 0, "\(kind)")
        }
    }

    @Test(
        arguments: [
            ("dropsLastChange", "right data"), ("keepsPermissions", "right access"),
            ("opensRestoredData", "right access"), ("freezesStatus", "true status"),
            ("restoresOldUsers", "right access"), ("keepsLeases", "ended leases"),
            ("restoresDeletedUsers", "right access"),
            ("freezesStandby", "true lag"), ("hidesSuccessor", "chosen source"),
            ("hidesSuccessor", "known successor"), ("hidesForgotten", "one history"),
            ("dropsLastWrites", "clean stop"), ("dropsLastHeartbeat", "clean stop"),
            ("ignoresDivergence", "convergence"), ("dropsClock", "space returns"),
            ("writesToExternal", "an external etcd is only read"), ("hidesMarker", "held source"),
        ] as [(String, String)]
    )
    func `a bug injected into the multi-site simulation is found by its checker`(
        bug: String,
        checker: String
    ) async throws {
        var arguments = ["--world", "sites", "--bug", bug, "--seeds", "10", "--no-shrink"]
        arguments += ["--jobs", "1"]
        // Most bugs also make a status untrue, or hide a successor from both its readers.
        for other in ["true status", "true lag", "chosen source", "known successor"]
        where other != checker {
            arguments += ["--ignore", other]
        }
        // A standby that cannot see the successor never settles either.
        if bug == "hidesSuccessor" { arguments += ["--ignore", "convergence"] }
        let run = try await SimulateProgram.run(arguments)
        #expect(run.status == 1)
        let found = try #require(run.summary.violations.first)
        #expect(found.checker == checker, "\(found.text)")
    }

    private func expectNoViolation(_ arguments: [String]) async throws -> SimulateProgram.Summary {
        let world = ["--world", "sites", "--jobs", "2", "--keep-going"]
        let run = try await SimulateProgram.run(arguments + world)
        for violation in run.summary.violations {
            Issue.record("\(violation.checker): \(violation.text)\nreplay: \(violation.replay)")
        }
        #expect(run.status == 0)
        #expect(run.summary.seeds > 0)
        return run.summary
    }
}
