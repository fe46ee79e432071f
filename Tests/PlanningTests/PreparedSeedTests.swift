import ClusterAPI
import ClusterModel
import Rules
import Testing

/// A restore builds its first member before it stops the old ones.
@Suite struct PreparedSeedTests {
    private static let wanted: ClusterSpec.Restore = {
        var restore = ClusterSpec.Restore()
        (restore.id, restore.backup) = ("back", "latest")
        return restore
    }()

    private static let prepared: PreparedRestore = {
        var prepared = PreparedRestore(wanted, tried: Orders.now.wall)
        prepared.snapshot = "restore/snapshot-1.db"
        return prepared
    }()

    private let build = Step.rebuild(.prepareSeed(prepared, like: "orders-0"))
    private let begin = Step.rebuild(.beginRestore(prepared))
    private let noRoom = UnavailableReason(
        "orders-3: exceeded quota",
        isTransient: false,
        cause: .noRoom
    )

    private func fetched(_ base: Observation = Orders.healthy().verified) -> Observation {
        var seen = base.with { record in
            let launch = MemberLaunchConfig(program: "etcd-member", sha256: "0", arguments: [])
            for index in record.members.indices { record.members[index].launch = launch }
        }
        seen.spec.restore = Self.wanted
        seen.prepared = Self.prepared
        return seen
    }

    private func reserved() -> Observation {
        fetched().with { $0.reserveSeed(at: Orders.now.wall) }
    }

    private func later(_ seconds: Int64, _ base: Observation) -> Observation {
        var seen = base
        seen.now.wall = seen.now.wall.advanced(by: .seconds(seconds))
        seen.now.monotonic += .seconds(seconds)
        return seen
    }

    private func report(_ seen: Observation) -> ClusterStatus {
        status(of: seen, plan: plan(seen), failure: nil, previous: nil)
    }

    /// The members are stopped, the survivor `orders-1` is salvaged, and the seed has no room.
    private func building(isRestore: Bool = true) -> Observation {
        let stopped = Orders.cluster(Orders.record(.serving), running: false)
        var seen = isRestore ? fetched(stopped) : stopped.lost(0).lost(2)
        seen.seedAbsence = noRoom
        return seen.with { record in
            if isRestore { record.reserveSeed(at: Orders.now.wall) }
            record.advance(.beginSwitch(Recovery(why: "restoring", at: Orders.now.wall)))
            if isRestore { record.updateRecovery { $0.restore = Self.prepared } }
            let end = WALEnd(term: 2, index: 9, commit: 9)
            record.chooseSurvivor("orders-1", walEnd: end, nonce: "n")
            let snapshot = Recovery.SourceSnapshot(
                snapshot: "s",
                hasHash: true,
                revision: 5,
                bump: 0
            )
            record.finishSurvivorSnapshot(snapshot, reportedRevision: 5, at: Orders.now.wall)
        }
    }

    /// The seed is built, and the nodes of these members have been away for so long.
    private func away(_ indices: [Int], for seconds: Int = 300) -> Observation {
        var seen = reserved()
        seen.seedBuild = SeedBuild(seed: "orders-3", restore: Self.prepared, at: .zero)
        var absence = UnavailableReason("its node is not ready", isTransient: false)
        absence.isNodeAway = true
        for index in indices {
            seen = seen.unreachable(index, for: .seconds(seconds))
            seen = seen.with(index) { $0.directory = .unreachable(absence) }
        }
        return seen
    }

    @Test func `a restore removes a member whose node is away, but only once its seed is built`()
        throws
    {
        var seen = away([2], for: 60)
        let caveat = report(seen).plan?.restoreCaveat
        #expect(caveat == "it would first remove orders-2, whose node is away")
        guard case .markForRemoval("orders-2", let departure)? = plan(seen).steps.first else {
            Issue.record("\(plan(seen))")
            return
        }
        #expect(departure.isForRestore == true)
        let marked = seen.with { $0.members[2].departure = departure }
        #expect(plan(marked).steps.map(\.kind) == ["RemoveMember"])
        seen.seedBuild = nil
        #expect(plan(seen).steps == [build])
        seen.prepared = nil
        #expect(plan(seen).steps.isEmpty)
    }

    @Test func `a restore gives up no follower besides a member whose node is away`() {
        var seen = away([2], for: 60)
        (seen.seedBuild, seen.seedAbsence) = (nil, noRoom)
        #expect(plan(later(20, seen)).steps.isEmpty)
    }

    @Test func `a restore that waits for members says so, and how to cancel it`() throws {
        var restarting = away([2], for: 60).unreachable(2, for: .seconds(60))
        restarting.seedBuild = away([]).seedBuild
        for seen in [away([2], for: 1), restarting, away([1, 2])] {
            #expect(plan(seen).steps.isEmpty)
            let note = try #require(plan(seen).notes.first { $0.reason == .restoreWaiting })
            #expect(note.message.hasPrefix("restore back is waiting for orders-"))
            #expect(note.message.hasSuffix("roll the data back, unless you remove spec.restore"))
            #expect(report(seen).restore?.message == note.message)
            #expect(report(seen).plan?.restoreCaveat?.hasPrefix("it would wait for") == true)
        }
        #expect(report(fetched()).plan?.restoreCaveat == nil)
    }

    @Test func `a restore stops no member while an autoscaler may add a node for the new Pod`() {
        var seen = reserved()
        seen.seedAbsence = noRoom
        seen.seedAbsence?.awaits = .node
        #expect(plan(later(599, seen)).steps.isEmpty)
        #expect(plan(later(599, seen)).notes.contains { $0.message.contains("an autoscaler") })
        #expect(plan(later(600, seen)).steps.map(\.kind) == ["MarkForRemoval"])
    }

    @Test func `a restore stops no member before the new members are built from its snapshot`() {
        #expect(plan(fetched()).steps == [.rebuild(.reserveSeed)])
        var seen = reserved()
        #expect(plan(seen).steps == [build])
        seen.runningStep = build
        #expect(plan(seen).steps.isEmpty)
        #expect(report(seen).restore?.message.contains("building the members") == true)
        seen.runningStep = nil
        seen.seedBuild = SeedBuild(seed: "orders-3", restore: Self.prepared, at: .zero)
        #expect(plan(seen).steps == [begin])
        seen.seedBuild?.restore.snapshot = "restore/snapshot-0.db"
        #expect(plan(seen).steps == [build])
    }

    @Test func `restored members reuse the old members' ports, and are spread over storage.paths`()
        throws
    {
        var record = reserved().known
        record.applied.spec.storage.paths = ["/a", "/b", "/c"]
        let next = try #require(record.successor(like: "orders-1", token: "t"))
        #expect(next.slots == [1, 0, 2].map { record.slots[$0] })
        #expect(next.members.map(\.disk) == ["/a", "/b", "/c"])
        record.members.removeLast(2)
        #expect(record.successor(like: "orders-0", token: "t")?.flaw == nil)
    }

    @Test func `a restore revokes leases unless the spec says Keep, also with spec.image`() {
        var record = reserved().known
        record.accepted.spec.image = "mirror/etcd-operator"
        #expect(record.revokesLeases)
        record.accepted.spec.healing.leases = .keep
        #expect(!record.revokesLeases)
    }

    @Test func `member data built for a restore is outdated if spec.healing.leases changes`() {
        var record = reserved().known
        let built = SeedBuildInputs(record.members, token: "t", in: record)
        record.accepted.spec.healing.leases = .keep
        #expect(built != SeedBuildInputs(record.members, token: "t", in: record))
    }

    @Test
    func `a restore starts with one member, not all, if there is no capacity for the others`() {
        var seen = reserved()
        seen.otherSeedsAbsence = noRoom
        #expect(plan(seen).steps == [.rebuild(.keepOneSeed)])
    }

    @Test func `a restore starts with one member, not all, if an old member's Pod cannot run`() {
        var seen = reserved()
        let absence = UnavailableReason(
            "no volume is left",
            isTransient: false,
            cause: .podCannotRun
        )
        seen.members[2].directory = .unreachable(absence)
        #expect(plan(seen).steps == [.rebuild(.keepOneSeed)])
    }

    @Test(arguments: [(false, 120), (true, 15)])
    func `a restore starts with one member if the other Pods take 120 s, or 15 s during downtime`(
        isStopped: Bool,
        seconds: Int64
    ) {
        var seen = isStopped ? building() : reserved()
        seen.seedAbsence = nil
        seen.otherSeedsAbsence = UnavailableReason(
            "orders-4: its Pod is starting",
            isTransient: true
        )
        seen.otherSeedsAwaitedSince = seen.now.monotonic
        #expect(plan(later(seconds - 1, seen)).steps.isEmpty)
        #expect(plan(later(seconds, seen)).steps == [.rebuild(.keepOneSeed)])
    }

    @Test func `the restore of a stopped cluster begins as soon as its backup is fetched`() {
        let seen = fetched(Orders.cluster(Orders.record(.serving), running: false))
        #expect(plan(seen).steps == [begin])
    }

    @Test func `old members are still restarted while a restore builds the new ones`() {
        var seen = reserved().ended(2)
        seen.runningStep = build
        #expect(plan(seen).steps == [.start(member: "orders-2", as: .existing)])
    }

    @Test func `a failure to build a restore's members is reported, and retried later`() {
        var seen = reserved()
        seen.seedBuild = SeedBuild(seed: "orders-3", restore: Self.prepared, at: seen.now.monotonic)
        seen.seedBuild?.failure = "no space left on device"
        seen.seedBuild?.failures = 1
        #expect(plan(seen).steps.isEmpty)
        #expect(report(seen).restore?.phase == .failed)
        #expect(report(seen).condition(.stalled)?.message.contains("no space left") == true)
        #expect(plan(later(10, seen)).steps == [build])
    }

    @Test
    func `a restore that can build only one of its members at first is not reported as failed`() {
        var seen = reserved()
        seen.seedBuild = SeedBuild(seed: "orders-3", restore: Self.prepared, at: seen.now.monotonic)
        seen.seedBuild?.failure = "no space left on device"
        seen.seedBuild?.failures = 1
        seen.otherSeedsAbsence = UnavailableReason(
            "cannot build 3 members at once",
            isTransient: false
        )
        #expect(plan(seen).steps == [.rebuild(.keepOneSeed)])
        #expect(report(seen).restore?.phase == .preparing)
        #expect(report(seen).condition(.stalled)?.status != .true)
    }

    @Test
    func `a restore reserves new member names, and releases them if spec.restore is removed`() {
        var seen = reserved()
        var record = seen.known
        record.allocateMember(in: .init(address: "127.0.0.1", block: record.block, number: 5))
        #expect(record.members.last?.name == "orders-6")
        let next = record.successor(like: "orders-0", token: "t")
        #expect(next?.members.map(\.name) == ["orders-3", "orders-4", "orders-5"])
        #expect(next?.nextOrdinal == 7 && next?.activity.reservedSeed == nil)
        seen.spec.restore = nil
        #expect(plan(seen).steps == [.rebuild(.releaseSeed)])
        seen.runningStep = build
        #expect(plan(seen).steps.isEmpty)
    }

    @Test(arguments: [true, false])
    func `the old members keep serving while the restored member's Pod cannot run`(
        isTransient: Bool
    ) {
        var seen = later(60, reserved())
        seen.seedAbsence = UnavailableReason("orders-3: no storage class", isTransient: isTransient)
        #expect(plan(seen).steps.isEmpty)
        let report = report(seen)
        #expect(report.condition(.ready)?.message.contains("no storage class") == true)
        #expect(report.condition(.stalled)?.status == (isTransient ? .false : .true))
        #expect(report.condition(.reconciling)?.status == (isTransient ? .true : .false))
    }

    @Test func `a restore without room for its new Pod stops a cluster of two only once`() {
        var seen = fetched(Orders.voters(2)).with { $0.reserveSeed(at: Orders.now.wall) }
        seen.seedAbsence = noRoom
        #expect(plan(seen).steps.isEmpty)
        seen = later(15, seen)
        #expect(plan(seen).steps == [begin])
        #expect(DeferredSafetyBackup(for: Self.prepared, seen) == nil)
        seen = seen.with { $0.updateSeeds { $0.stoppedFor = "back" } }
        #expect(plan(seen).steps.isEmpty)
        #expect(report(seen).condition(.stalled)?.reason == "RestoreFailed")
    }

    @Test(arguments: [true, false])
    func `the old members start again after a restore is abandoned`(lacksRoom: Bool) {
        let stopped = fetched(Orders.cluster(Orders.record(.serving), running: false))
        var seen = stopped.with { record in
            record.reserveSeed(at: Orders.now.wall)
            record.updateSeeds { $0.stoppedFor = "back" }
        }
        seen = later(120, seen)
        seen.seedAbsence =
            lacksRoom ? noRoom : UnavailableReason("orders-3: node is down", isTransient: false)
        #expect(plan(seen).steps.contains(.start(member: "orders-0", as: .existing)))
        seen.seedAbsence = nil
        #expect(plan(seen).steps == [begin])
    }

    @Test
    func `a restore deletes old Pods to fit its new Pod, and is canceled if that does not help`() {
        let all = ["orders-0", "orders-1", "orders-2"]
        #expect(plan(building()).steps == [.rebuild(.makeRoom(members: all))])
        var seen = building().with {
            $0.updateRecovery { $0.room = .init(members: all, at: Orders.now.wall) }
        }
        #expect(plan(later(89, seen)).steps.isEmpty)
        #expect(plan(later(90, seen)).steps == [.rebuild(.cancelRecovery)])
        seen.seedAbsence = nil
        #expect(plan(later(90, seen)).steps == [.rebuild(.buildSeed)])
    }

    @Test
    func `a recovery short of Pod capacity keeps its source member's Pod, and is not canceled`() {
        let others = ["orders-0", "orders-2"]
        var seen = building(isRestore: false)
        #expect(plan(seen).steps == [.rebuild(.makeRoom(members: others))])
        seen = seen.unreachable(0, for: .zero).unreachable(2, for: .zero)
            .with { $0.updateRecovery { $0.room = .init(members: others, at: Orders.now.wall) } }
        #expect(plan(later(600, seen)).steps.isEmpty)
    }
}
