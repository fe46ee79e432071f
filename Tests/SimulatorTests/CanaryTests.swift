import TestKit
import Testing

/// Tests of the checkers: an injected bug must be found within the given seeds, by one of the named
/// checkers. `BatchTests` verifies that they report nothing without a bug.
@Suite(.serialized) struct CanaryTests {
    struct Canary: CustomTestStringConvertible, Sendable {
        let bug: String
        let world: String
        let seeds: Int
        /// A seed that shows the bug. If a change shifts the seeds, the search continues from it.
        var first = 1
        /// Checkers that would notice at once, disabled to see the bug's later effects.
        var ignoring: [String] = []
        /// In place of those that the seeds draw, if few of those would show the bug.
        var options: String?
        let checkers: [String]

        var testDescription: String {
            ignoring.isEmpty ? "\(bug) (\(world))" : "\(bug) (\(world)), by its effect"
        }
    }

    static let canaries = [
        Canary(
            bug: "forgetsVote",
            world: "members",
            seeds: 50,
            checkers: ["durable before applied or promised"]
        ),
        Canary(
            bug: "answersBeforeSync",
            world: "members",
            seeds: 50,
            checkers: ["durable before applied or promised"]
        ),
        Canary(
            bug: "ignoresAppendTerm",
            world: "core",
            seeds: 200,
            first: 9,
            checkers: ["logs match", "no invariant breaks"]
        ),
        Canary(
            bug: "commitsOldTerms",
            world: "core",
            seeds: 400,
            first: 3,
            checkers: ["quorum has what is committed"]
        ),
        Canary(
            bug: "readsWithoutQuorum",
            world: "members",
            seeds: 200,
            first: 4,
            checkers: ["revisions never go back"]
        ),
        Canary(
            bug: "countsLearners",
            world: "core",
            seeds: 200,
            checkers: ["quorum has what is committed"]
        ),
        Canary(
            bug: "ignoresOutgoing",
            world: "core",
            seeds: 200,
            first: 2,
            checkers: ["quorum has what is committed"]
        ),
        Canary(
            bug: "appliesTwice",
            world: "members",
            seeds: 100,
            checkers: ["no entry applied twice"]
        ),
        Canary(
            bug: "forgetsConfState",
            world: "core",
            seeds: 200,
            first: 6,
            checkers: ["equal membership"]
        ),
        Canary(
            bug: "forgetsConfState",
            world: "members",
            seeds: 200,
            first: 24,
            checkers: ["equal membership", "convergence", "progress after the faults"]
        ),
        Canary(
            bug: "readsWithoutQuorum",
            world: "members",
            seeds: 200,
            first: 4,
            ignoring: ["revisions never go back"],
            checkers: ["linearizability"]
        ),
        Canary(
            bug: "answersBeforeSync",
            world: "members",
            seeds: 200,
            first: 6,
            ignoring: ["durable before applied or promised"],
            checkers: [
                "acknowledged writes never lost", "committed prefixes equal", "members start again",
                "no invariant breaks", "revisions never go back", "one leader per term",
            ]
        ),
        Canary(
            bug: "dropsForSlowWatchers",
            world: "members",
            seeds: 100,
            checkers: ["watches tell the history", "watches catch up"]
        ),
        Canary(
            bug: "losesEndOfSlice",
            world: "members",
            seeds: 100,
            first: 3,
            checkers: ["watches tell the history", "watches catch up"]
        ),
        Canary(
            bug: "beginsWatchesAnew",
            world: "members",
            seeds: 200,
            first: 26,
            checkers: ["watches tell the history"]
        ),
        Canary(
            bug: "progressOvertakes",
            world: "members",
            seeds: 100,
            first: 4,
            checkers: ["watches tell the history"]
        ),
        Canary(
            bug: "countsTimeBeforeElection",
            world: "members",
            seeds: 100,
            first: 2,
            checkers: ["leases never end early"]
        ),
        Canary(
            bug: "renewsAsFollower",
            world: "members",
            seeds: 100,
            first: 5,
            checkers: [
                "leases never end early", "leases are found while they live",
                "a replaced leader does not go on renewing",
            ]
        ),
        Canary(
            bug: "forgetsLeases",
            world: "members",
            seeds: 100,
            first: 2,
            checkers: ["equal leases"]
        ),
        Canary(
            bug: "alwaysLate",
            world: "members",
            seeds: 100,
            first: 2,
            checkers: ["leases do not live for ever"]
        ),
        Canary(
            bug: "servesAtOnce",
            world: "members",
            seeds: 50,
            checkers: ["members catch up before they serve"]
        ),
    ]

    /// One for each of the operator's checkers. If a bug has several effects, the checkers that
    /// would see another one first are disabled, so that this checker has to find it.
    static let canariesOfOperators = [
        find("no member begins anew (11)", "startsAnew", in: 40),
        find("no recovery while a majority has its data (5)", "hastens", in: 100),
        find(single, "restartsTwo", in: 100, from: 30, ignoring: [quorum]),
        find(single, "restartsAnother", in: 40, ignoring: [quorum]),
        find(quorum, "restartsAnother", in: 40, ignoring: [single]),
        find(
            "nothing that is needed is put away (12)",
            "putsAwayEarly",
            in: 40,
            from: 4,
            ignoring: [
                quorum, single,
            ]
        ),
        find(
            "no directory is moved while a process uses it (12)",
            "ignoresLocks",
            in: 300,
            from: 20
        ),
        find("client ports last (37)", "abandonsPorts", in: 100),
        find("no log is ever deleted", "deletesTrash", in: 40),
        find("no log is ever deleted", "purgesAnything", in: 40, from: 2),
        find("what was ordered down stays down (14)", "forgetsDown", in: 40, from: 3),
        find(
            "what was ordered down stays down (14)",
            "forgetsSync",
            in: 400,
            from: 381,
            ignoring: ["no step is repeated with effect (17)"]
        ),
        find(
            "never two clusters from one (4, 11)",
            "clearsLeftovers",
            in: 100,
            from: 14,
            ignoring: ["a restore is carried out once (1)"]
        ),
        find("no cluster is deleted unless somebody asks (10)", "deletesVanished", in: 40),
        find(
            "no recovery without the consent that is asked for (5)",
            "ignoresPolicy",
            in: 100,
            from: 18
        ),
        find(
            "no write that still exists is given up unasked (5)",
            "dropsAbsentData",
            in: 20,
            options: "duration=400000 quorumLossAfter=1 absentData=60000"
        ),
        find("a paused cluster is left alone (13)", "ignoresPause", in: 40, from: 5),
        find("a cluster of no replicas does not run (14)", "wakesHibernated", in: 40, from: 11),
        find("one operator for one directory", "sharesDirectory", in: 40, from: 3),
        find("no acknowledged write is lost", "dropsUndecided", in: 400, from: 10),
        find(
            "no acknowledged write is lost",
            "ignoresDamagedData",
            in: 100,
            from: 21,
            options: "duration=120000 quorumLossAfter=1 lag=0.4 damagesMany=true damage=40000 "
                + "memberCutOff=20000"
        ),
        find("members end with all that was acknowledged", "losesLastWrite", in: 100, from: 2),
        find("no step is repeated with effect (17)", "addsTwice", in: 100, from: 6),
        find(
            "what one does not come up with no other gets (15)",
            "ignoresFailures",
            in: 100,
            from: 26,
            ignoring: [quorum, single]
        ),
        find(
            "no member runs what the spec was refused for (21)",
            "trustsPrograms",
            in: 200,
            from: 26
        ),
        find(single, "relaunchesTwo", in: 100, ignoring: [quorum]),
        find("a CA rotation cuts no client off unannounced", "dropsCAEarly", in: 400, from: 17),
        find("leaders are fast enough for all (22)", "leaps", in: 100, from: 26),
        find(
            "no engine gets the other's data",
            "swapsEngine",
            in: 100,
            from: 26,
            ignoring: [quorum, single]
        ),
        find(
            "a restore is carried out once (1)",
            "repeatsRestore",
            in: 100,
            from: 2,
            ignoring: ["a restore brings what was asked for (2)"]
        ),
        find("a restore brings what was asked for (2)", "bringsLess", in: 100, from: 2),
        find("what a restore ends is kept (8)", "dropsSafetyBackup", in: 100, from: 2),
        find("no revision comes again (28)", "reusesRevisions", in: 100, from: 2),
        find("CORRUPT stands while its cause does (19)", "trustsOldHashes", in: 100, from: 26),
        find("convergence", "neverPromotes", in: 20, ignoring: []),
        find("convergence", "holdsRevert", in: 100, from: 11),
    ]

    private static let quorum = "never below quorum by our own hand (13, 16)"
    private static let single = "one disruptive step at a time (13)"

    private static func find(
        _ checker: String,
        _ bug: String,
        in seeds: Int,
        from first: Int = 1,
        ignoring: [String] = [],
        options: String? = nil
    ) -> Canary {
        Canary(
            bug: bug,
            world: "operators",
            seeds: seeds,
            first: first,
            ignoring: ignoring + ["convergence"].filter { $0 != checker },
            options: options,
            checkers: [checker]
        )
    }

    @Test(arguments: canaries + canariesOfOperators)
    func `each bug injected into a simulation is caught by the expected invariant check`(
        canary: Canary
    )
        async throws
    {
        let options: [String] = canary.options.map { ["--options", $0] } ?? []
        let run = try await SimulateProgram.run(
            options + ["--bug", canary.bug, "--world", canary.world, "--seeds", "\(canary.seeds)"]
                + ["--first", "\(canary.first)", "--jobs", "1"]
                + ["--no-shrink"] + canary.ignoring.flatMap { ["--ignore", $0] }
        )
        #expect(run.status == 1)
        let found = try #require(run.summary.violations.first)
        #expect(canary.checkers.contains(found.checker), "\(found.checker): \(found.text)")
    }
}
