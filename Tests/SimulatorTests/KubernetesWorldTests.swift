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
        let count = environment("KUBERNETES_SEEDS") ?? "22"
        let summary = try await expectNoViolation(["--first", "1", "--seeds", count])
        guard summary.seeds >= 22 else { return }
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

    /// `FRESH_KUBERNETES_SEEDS=n` sets the number of seeds.
    @Test(.enabled(if: Fuzz.fresh != nil))
    func `the Kubernetes simulation finds no violation in a batch of fresh seeds`() async throws {
        let first = try #require(Fuzz.fresh).value
        let count = environment("FRESH_KUBERNETES_SEEDS") ?? "6"
        _ = try await expectNoViolation(["--first", "\(first)", "--seeds", count])
    }

    /// In this seed, a second member is killed while the first one's new Pod waits for a node.
    @Test
    func `rolling back a member's update just after a quorum loss violates no safety rule`()
        async throws
    {
        var arguments = ["--first", "1798681562", "--seeds", "1", "--duration", "53920"]
        for fault in ["clockJump", "restore", "writeConflict", "drain", "harmfulFlag"] {
            arguments += ["--without", fault]
        }
        _ = try await expectNoViolation(arguments)
    }

    @Test(
        arguments: [
            (199, "a storage class without a driver, while a restore needs a new work Pod"),
            (5036, "a node pool that changes while members are down"),
            (7_000_049, "a quorum loss beside a member without a node"),
            (7_000_212, "the removal of a sidecar during a probation"),
            (8_000_079, "a node pool that changes again before a Pod is scheduled"),
            (8_000_124, "a crash while a member without a node is dropped"),
            (8_100_004, "a lost image on the last member that has data"),
            (8_100_019, "a lost image while a restore is refused"),
            (8_100_020, "a lost image during a recovery"),
            (8_100_027, "a lost image while a restore holds up a move"),
            (88_003_266, "a node pool that changes while a promoted learner's node is down"),
            (91_020_260, "the loss of restored data whose URL has left the spec"),
            (99_001_214, "a restore on a full node, whose first Pod was refused"),
            (99_001_296, "a refused Pod, while a new member needs the edit that lets it share"),
            (99_101_128, "a lost image on a removed member whose data a recovery must see"),
            (99_101_135, "a new cluster's unused volume on another member's node"),
            (99_201_152, "a restore whose first volume is on a node that has filled up since"),
            (1_798_843_244, "a bad sidecar on the only member of a cluster that must grow"),
            (1_798_846_067, "the loss of the node that has the work Pod's unused volume"),
            (1_798_911_690, "a restore whose seed cannot run, beside a successor without a node"),
            (1_798_915_849, "a lost image on a leaving member that the quorum needs"),
            (15_514_899_671, "the loss of the node that has a new member's volume"),
        ]
    )
    func `a simulated cluster converges after rare mixes of Pod, node and spec faults`(
        seed: Int,
        of _: String
    ) async throws {
        let arguments = ["--first", "\(seed)", "--seeds", "1", "--without", "harmfulFlag"]
        _ = try await expectNoViolation(arguments)
    }

    /// Neither seed has a spare node. In the second, a node fits only one member.
    @Test(arguments: [("19", "successorSharedNode"), ("16", "predecessorRemovedFirst")])
    func `a simulated cluster moves to another storage class without a spare node`(
        seed: String,
        counter: String
    ) async throws {
        var arguments = ["--first", seed, "--seeds", "1", "--members", "3"]
        for fault in Fault.ofKubernetes where fault != .storageClass {
            arguments += ["--without", fault.rawValue]
        }
        let summary = try await expectNoViolation(arguments)
        #expect(summary.occasions[counter] ?? 0 > 0)
    }

    @Test func `an image edited during a restore or quorum recovery is applied to the new members`()
        async throws
    {
        let summary = try await expectNoViolation(["--first", "22", "--seeds", "1"])
        #expect(summary.occasions["seedsCorrected"] ?? 0 > 0)
    }

    /// In this seed, a deleted user is declared again, and its Secret comes after the restore.
    @Test func `a restore does not bring back the old password of a re-created user`() async throws
    {
        let summary = try await expectNoViolation(["--first", "83", "--seeds", "1"])
        #expect(summary.occasions["accessCheckedAfterSwitch"] ?? 0 > 0)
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
