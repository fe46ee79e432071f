import Foundation
import TestKit
import Testing

/// The world of sites finds no fault in the real operator, and finds each injected bug.
@Suite(.serialized) struct SiteWorldTests {
    /// `SITE_SEEDS=n` sets the number of seeds.
    @Test func `the multi-site simulation covers every operation without a violation`() async throws
    {
        let count = environment("SITE_SEEDS") ?? "18"
        let summary = try await expectNoViolation(["--first", "1", "--seeds", count])
        guard summary.seeds >= 18 else { return }
        #expect(summary.occasions["promotionChecked"] != nil)
        var occasions = summary.occasions
        for arguments in Self.rareRuns {
            let run = try await expectNoViolation(arguments + ["--seeds", "1"])
            occasions.merge(run.occasions, uniquingKeysWith: +)
        }
        for (counter, reached) in occasions where !counter.hasPrefix("external") {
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

    /// What few seeds reach: a member that is lost before it runs, a revert that a user repairs,
    /// and a standby that is sent away from a deleted successor.
    private static var rareRuns: [[String]] {
        let others = [
            "operatorKill", "operatorCrash", "machinePowerLoss", "memberKill", "lostAnswer", "edit",
            "settings", "storeOutage", "secondStore", "failover", "authentication", "users",
            "userDrift", "rewind", "earlyLoss", "lostSegment", "splitBrain", "recreation",
            "decryption", "version", "brokenUser", "credentialsOutage", "clockJump", "clockSkew",
            "oldPrimary", "storeChange", "switchover", "hibernation", "wipe", "totalLoss",
            "restore",
        ]
        let without: [String] = others.flatMap { ["--without", $0] }
        return [["--first", "5"] + without, ["--first", "7"] + without, ["--first", "9100031"]]
    }

    /// A standby is sent to a timeline with a gap; a member joins a cluster whose version has risen
    /// during a rollout; a source's new timeline is not encrypted; a restore runs while a user's
    /// file is being written; a restored cluster is lost before it starts; an operator starts
    /// while a user's file is being replaced; a source stops encrypting while a standby follows
    /// its rival; a source replaces a lost segment that the standby already has; an operator
    /// restores before it has read the users' files; a rival is restored from its source's backup;
    /// a standby lacks the key of a segment that begins within its data; a user's file is being
    /// replaced when a cluster first serves under a new operator; power fails before a new
    /// cluster has a WAL.
    @Test(arguments: [
        "7700131", "7700275", "7700303", "15500288", "15500225", "24000296", "1798640372",
        "1798659848", "1798682474", "1798686163", "1798687849", "1798694810", "1798694965",
        "1798704490", "1798707153",
    ])
    func `rare fault combinations in the multi-site simulation cause no violation`(seed: String)
        async throws
    {
        // These faults would change the course of these seeds.
        let others = [
            "clockJump", "clockSkew", "revert", "oldPrimary", "storeChange", "switchover",
            "hibernation",
        ]
        let without: [String] = others.flatMap { ["--without", $0] }
        _ = try await expectNoViolation(["--first", seed, "--seeds", "1"] + without)
    }

    /// A machine without a delta log is reverted; the advertised range begins where the clock was
    /// set back; a promoted source without a delta log cannot take its first backup; each of two
    /// stores gets one branch of a reverted machine; the clock is set back while the log fails.
    @Test(arguments: ["8800122", "8800158", "8800248", "880002212", "990003220"])
    func `simulated VM rollbacks and wrong clocks violate no multi-site safety rule`(
        seed: String
    ) async throws {
        _ = try await expectNoViolation(["--first", seed, "--seeds", "1"])
    }

    /// A stop is announced again after a switchover; a standby is sent to a timeline that has no
    /// backup yet.
    @Test(arguments: ["4206165", "4207012"])
    func `a second standby cluster's status stays accurate when its primary or history changes`(
        seed: String
    ) async throws {
        _ = try await expectNoViolation(["--first", seed, "--seeds", "1"])
    }

    @Test
    func `deleting an EtcdUser's manifest file and re-creating it empty violates no safety rule`()
        async throws
    {
        _ = try await expectNoViolation(["--first", "990003071", "--seeds", "1"])
    }

    /// `FRESH_SITE_SEEDS=n` sets the number of seeds.
    @Test(.enabled(if: Fuzz.fresh != nil))
    func `the multi-site simulation finds no violation in a batch of fresh seeds`() async throws {
        let first = try #require(Fuzz.fresh).value
        let count = environment("FRESH_SITE_SEEDS") ?? "4"
        _ = try await expectNoViolation(["--first", "\(first)", "--seeds", count])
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
            ("ignoresDivergence", "convergence"),
            ("writesToExternal", "an external etcd is only read"),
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
