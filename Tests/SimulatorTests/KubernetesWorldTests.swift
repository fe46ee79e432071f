import Foundation
import SimulationKit
import TestKit
import Testing

/// The Kubernetes world finds nothing in the real operator, and finds each injected bug.
@Suite(.serialized) struct KubernetesWorldTests {
    private static let checkers = [
        "no two incarnations acknowledge writes", "no needed PVC is deleted",
        "voluntary disruption keeps quorum", "no acknowledged write is lost",
        "a restore can be undone, and reuses no revision", "convergence",
    ]

    /// `KUBERNETES_SEEDS=n` sets the number of seeds.
    @Test func `the Kubernetes simulation finds no violation in a fixed batch of seeds`()
        async throws
    {
        let count = environment("KUBERNETES_SEEDS") ?? "28"
        let summary = try await expectNoViolation(["--first", "1", "--seeds", count])
        guard summary.seeds >= 28 else { return }
        let counters = [
            "stepBootstrapped", "stepMemberPromoted", "stepRolledOut", "podEvicted",
            "replacementGranted", "replacementRefused", "adoptionCompleted", "adoptionCanceled",
            "roomMade", "leftServiceFirst", "declaredUserWritten", "settingsCorrected",
        ]
        for counter in counters {
            let reached: Int = summary.occasions[counter] ?? 0
            #expect(reached > 0, "\(counter)")
        }
    }

    /// The other checkers are ignored, since they might notice the bug first.
    @Test(
        arguments: [
            ("trustsSilence", "no two incarnations acknowledge writes"),
            ("replacesClaims", "no needed PVC is deleted"),
            ("emptyBudget", "voluntary disruption keeps quorum"),
            ("skipsEvictionHold", "voluntary disruption keeps quorum"),
            ("staysInService", "a member leaves the Service before it stops"),
            ("truncatesSnapshot", "no acknowledged write is lost"),
            ("losesSafetyBackup", "a restore can be undone, and reuses no revision"),
            ("missesSpecEdits", "convergence"), ("keepsOldUsers", "right access"),
            ("ignoresReadiness", "the operator judges through the Service"),
            ("holdsRevertInPods", "convergence"),
            ("ignoresFloor", "below the floor, members only stop and start"),
            ("dropsRetainedVolumes", "no write that still exists is given up unasked"),
        ] as [(String, String)]
    )
    func `a bug injected into the Kubernetes simulation is found by its checker`(
        bug: String,
        checker: String
    ) async throws {
        var arguments = ["--world", "kubernetes", "--bug", bug, "--members", "3"]
        arguments += ["--seeds", "40", "--no-shrink"]
        for other in Self.checkers where other != checker { arguments += ["--ignore", other] }
        let run = try await SimulateProgram.run(arguments)
        #expect(run.status == 1)
        let found = try #require(run.summary.violations.first)
        #expect(found.checker == checker, "\(found.text)")
    }

    @Test func `an injected bug that leaves a Pod unschedulable is found within two seeds`()
        async throws
    {
        var arguments = ["--world", "kubernetes", "--bug", "ignoresStranding", "--members", "3"]
        arguments += ["--first", "1", "--seeds", "2", "--no-shrink"]
        let run = try await SimulateProgram.run(arguments)
        #expect(run.status == 1)
        let found = try #require(run.summary.violations.first)
        #expect(found.checker == "no edit makes a healthy cluster worse", "\(found.text)")
    }

    private func expectNoViolation(_ arguments: [String]) async throws -> SimulateProgram.Summary {
        let world = ["--world", "kubernetes", "--jobs", "2", "--keep-going"]
        let run = try await SimulateProgram.run(arguments + world)
        for violation in run.summary.violations {
            Issue.record("\(violation.checker): \(violation.text)\nreplay: \(violation.replay)")
        }
        #expect(run.status == 0)
        #expect(run.summary.seeds > 0)
        return run.summary
    }
}
