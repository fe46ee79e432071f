import ClusterAPI
import ClusterModel
import TestKit

/// Observations in any state, sensible or not.
enum RandomObservation {
    static func make(_ generator: inout Generator) -> Observation {
        var record = Orders.record(generator.pick([Activity.planned, .bootstrapping, .serving]))
        record.want(generator.pick([.up, .up, .up, .down, .deleted]))
        for index in record.members.indices {
            record.members[index].launched =
                !record.activity.hasStarted ? false : generator.chance(0.8)
        }
        if record.activity.hasBootstrapped, generator.chance(0.4) {
            record.allocateMember(in: Orders.slot(3, block: 3_994))
            record.update("orders-3") { member in
                member.id = generator.pick([nil, "f3", "f3"])
                member.launched = member.id != nil && generator.chance(0.8)
            }
        }
        for index in record.members.indices where record.activity.hasBootstrapped {
            guard generator.chance(0.1) else { continue }
            record.members[index].departure = MemberRemoval(
                generator.pick([.scaledDown, .dataLost, .unhealthy]),
                "why",
                at: Orders.now.wall,
                unlistedAt: generator.pick([nil, nil, Orders.now.wall])
            )
        }
        if record.activity.hasBootstrapped, generator.chance(0.3) {
            recover(&record, &generator)
        }
        if record.activity.hasStarted, generator.chance(0.4) { rollOut(&record, &generator) }
        var seen = Orders.cluster(record, running: generator.chance(0.7))
        if generator.chance(0.2) {
            seen.alarms = [Alarm(generator.pick([.noSpace, .corrupt]), memberID: "f3")]
        }
        for (index, member) in record.members.enumerated() where generator.chance(0.7) {
            if record.activity.hasStarted, member.launched || member.isVoter { continue }
            seen.members[index].directory = .gone
            seen.members[index].process = .none
        }
        for index in seen.members.indices where generator.chance(0.6) {
            seen.members[index] = member(seen.members[index], &generator)
        }
        if record.activity.recovery?.phase == .stopping, generator.chance(0.1) {
            for index in seen.members.indices.dropFirst() {
                seen.members[index].directory = .damaged("x")
                seen.members[index].process = .none
            }
        }
        for index in seen.members.indices { seen.members[index].whereabouts = .destroyed }
        seen.spec.replicas = generator.pick([0, 1, 2, 3, 3, 3, 5])
        seen.spec.settings = record.accepted.spec.settings
        if generator.chance(0.1) { seen.spec.settings.snapshotCount = 78 }
        seen.spec.paused = generator.chance(0.05)
        seen.spec.deletionPolicy = generator.pick([.retain, .delete])
        if generator.chance(0.3) {
            seen.missing = SpecMissing(
                lasting: .seconds(generator.below(1200)),
                sourceReadable: generator.chance(0.8),
                vanishedTogether: generator.below(3)
            )
        }
        if generator.chance(0.5) { seen.quorumLostSince = .zero }
        if generator.chance(0.5) {
            seen.space = DiskSpace(free: generator.pick([0, 255 << 20, 256 << 20, .max]))
        }
        for _ in 0..<generator.below(5) {
            let name = "orders-\(generator.below(3))"
            seen.leaderLosses.append(LeaderLoss(member: name, at: .seconds(990)))
        }
        if generator.chance(0.3) { seen.defragmentDue = ["orders-1"] }
        remember(&seen, &generator)
        // A member was promoted or added, and the response was lost.
        if generator.chance(0.3), let index = seen.memberList?.entries.indices.last {
            seen.memberList?.entries[index].isLearner = false
        }
        if case .read(let record) = seen.record, generator.chance(0.2),
            let joining = record.members.first(where: { $0.id == nil })
        {
            let url = joining.slot.peerURL
            seen.memberList?.entries.append(
                .init(id: "f7", name: "", isLearner: true, peerURLs: [url])
            )
        }
        if generator.chance(0.2) { seen.memberList = nil }
        if generator.chance(0.1) { seen.memberList?.entries.removeLast() }
        if generator.chance(0.3) { seen.leftovers = ["trash exists"] }
        if generator.chance(0.05) { seen.processesUnknown = "no /proc" }
        if generator.chance(0.15) {
            seen.record = generator.chance(0.7) ? .absent : .unusable("damaged")
            seen.members = []
            if generator.chance(0.3) { seen.rebuilt = record }
        }
        return seen.withWALs()
    }

    private static func recover(_ record: inout ClusterRecord, _ generator: inout Generator) {
        var recovery = Recovery(why: "it is lost", at: Orders.now.wall)
        recovery.phase = generator.pick([.stopping, .salvaging, .building, .retiring])
        if recovery.phase != .stopping {
            recovery.source = .init(
                survivor: "orders-0",
                lastTerm: 2,
                lastIndex: 7,
                undecided: 0,
                token: "x"
            )
        }
        record.advance(.beginSwitch(recovery))
    }

    /// Gives members configurations, some of them in the middle of a rollout.
    private static func rollOut(_ record: inout ClusterRecord, _ generator: inout Generator) {
        let flags = MemberFlags(record: record, spec: record.applied.spec)
        for member in record.members where member.launched {
            let arguments = flags.arguments(member)
            record.update(member.name) {
                $0.launch = MemberLaunchConfig(program: "old", sha256: "old", arguments: arguments)
            }
        }
        guard generator.chance(0.8) else { return }
        record.accepted.spec.settings.snapshotCount = 77
        record.rollout = Rollout(
            target: record.accepted,
            goal: record.accepted,
            program: "new",
            sha256: "new"
        )
        let isDone = generator.chance(0.2)
        for member in record.members {
            guard let old = member.launch, let new = record.wantedLaunch(of: member) else {
                continue
            }
            let launches:
                (MemberLaunchConfig, next: MemberLaunchConfig?, lastGood: MemberLaunchConfig?) =
                    isDone
                    ? (new, nil, nil)
                    : generator.pick([
                        (old, nil, nil), (old, nil, nil), (new, nil, nil), (old, new, nil),
                        (new, nil, old), (new, old, old),
                    ])
            record.update(member.name) { member in
                (member.launch, member.next, member.lastGood) = launches
            }
        }
        if generator.chance(0.1) { record.rollout?.halted = "it did not come up" }
    }

    /// Adds state that only earlier reconciles could have gathered.
    private static func remember(_ seen: inout Observation, _ generator: inout Generator) {
        if case .read(let record) = seen.record, record.activity.hasBootstrapped,
            generator.chance(0.05)
        {
            seen.runningStep = .defragment(member: "orders-1")
        }
        if generator.chance(0.1) { seen.fleet.suspicion = "9 of 12 members ceased to answer" }
        seen.fleet.replacing = generator.pick([0, 0, 1, 2])
        if generator.chance(0.3) { seen.comparedAt = .zero }
        if generator.chance(0.5), case .read = seen.record { seen = seen.verified }
        if generator.chance(0.3) {
            seen.quotaRemediation.compaction = .init(revision: generator.pick([4, 5]), at: .zero)
            seen.quotaRemediation.defragmented = generator.pick([
                [], ["orders-0", "orders-1", "orders-2"],
            ])
        }
        if generator.chance(0.1) {
            seen.unmanagedSince = ["f9": .zero]
            seen.memberList?.entries.append(
                .init(id: "f9", name: "", isLearner: true, peerURLs: ["http://127.0.0.1:5001"])
            )
        }
        guard generator.chance(0.3) else { return }
        let hashes: [UInt32] = generator.pick([[7, 7, 7], [7, 8, 7], [7, 8, 9]])
        for age in [5, 1] {
            let answers = hashes.enumerated().map { index, hash in
                ("orders-\(index)", HashComparison.Answer(hash: hash, compactRevision: 1))
            }
            seen.comparisons.append(
                HashComparison(
                    at: seen.now.monotonic - .seconds(age),
                    revision: 5,
                    answers: Dictionary(uniqueKeysWithValues: answers)
                )
            )
        }
    }

    private static func member(
        _ member: MemberObservation,
        _ generator: inout Generator
    ) -> MemberObservation {
        var changed = member
        changed.directory = generator.pick([
            .intact, .empty, .gone, .damaged("x"), .foreign("x"), .unknown("x"), .aside,
            .misplaced(owner: generator.pick(["orders-0", "orders-1", "orders-2"])),
        ])
        changed.process = generator.pick([
            .none, .none, .running(processID: 5, since: .seconds(generator.below(1000))),
            .foreign("x"),
        ])
        changed.probe.verdict = generator.pick(Probe.Verdict.allCases)
        if generator.chance(0.1) { changed.probe.clusterID = "bad" }
        if generator.chance(0.1) { changed.probe.dbSize = 9 << 30 }
        if !changed.probe.isServing {
            changed.failures = generator.pick([2, 3, 9])
            changed.failingSince = .seconds(generator.pick([100, 941, 990]))
            changed.unservedSince = .seconds(generator.pick([100, 701, 941]))
            if generator.chance(0.5) { changed.silentSince = changed.failingSince }
            changed.servingSince = nil
            changed.failedRestarts = generator.chance(0.4) ? 1 : 0
        }
        changed.isStopping = generator.chance(0.05)
        if generator.chance(0.2) { changed.stalledSince = .zero }
        if generator.chance(0.2) { changed.slowSyncs = generator.below(6) }
        for _ in 0..<generator.below(4) {
            let exit = ExitHistory.Exit(
                cause: generator.pick([
                    .signal(9), .corruption("crc"), .unseen(lastWords: ""), .portInUse("x"),
                    .configuration("x"),
                ]),
                at: .seconds(generator.below(1000)),
                witnessed: generator.chance(0.5)
            )
            changed.exits.record(
                exit,
                served: generator.chance(0.5),
                ranFor: .seconds(generator.below(4))
            )
        }
        return changed
    }
}
