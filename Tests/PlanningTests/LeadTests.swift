import ClusterAPI
import ClusterModel
import Rules
import Testing

/// Leaders that change, slow disks, full disks.
@Suite struct LeadTests {
    private let now = Orders.now.monotonic

    private func losses(_ members: Int...) -> [LeaderLoss] {
        members.map { LeaderLoss(member: "orders-\($0)", at: now - .seconds(10)) }
    }

    @Test func `rule 17: leadership is moved from a leader that keeps losing it, with a cool-down`()
    {
        var seen = Orders.healthy().with(2) { $0.probe.appliedIndex = 9 }
        seen.leaderLosses = losses(0, 1)
        #expect(plan(seen).steps.isEmpty && plan(seen).notes.isEmpty)
        seen.leaderLosses = losses(0, 1, 0)
        #expect(plan(seen).steps == [.moveLeader(to: "orders-2")])
        #expect(plan(seen).notes.map(\.reason) == [.leaderUnstable])
        seen.leaderMovedAt = now - .seconds(599)
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.map(\.reason) == [.leaderUnstable])
        seen.leaderMovedAt = now - .seconds(600)
        #expect(plan(seen).steps == [.moveLeader(to: "orders-2")])
    }

    @Test
    func `rule 17: unstable leadership is moved only to a member that has lost it less often`() {
        var seen = Orders.healthy()
        // All members lose leadership equally often, so the network or machine is at fault.
        seen.leaderLosses = losses(0, 1, 2, 0, 1, 2)
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.map(\.reason) == [.leaderUnstable])
        // The leader has lost leadership once, which may be chance.
        seen.leaderLosses = losses(0, 1, 1, 1)
        #expect(plan(seen).steps.isEmpty)
        // The member with the fewest losses is the transferee, whatever its applied index.
        seen = seen.with(1) { $0.probe.appliedIndex = 9 }
        seen.leaderLosses = losses(0, 1, 0)
        #expect(plan(seen).steps == [.moveLeader(to: "orders-2")])
    }

    @Test func `rule 17: a leader with a slow disk transfers leadership and is not replaced`() {
        var seen = Orders.healthy().with(0) { $0.slowSyncs = 2 }
        #expect(plan(seen).steps.isEmpty && plan(seen).notes.isEmpty)
        seen = seen.with(0) { $0.slowSyncs = 3 }.with(1) { $0.probe.appliedIndex = 5 }
        #expect(plan(seen).steps == [.moveLeader(to: "orders-1")])
        #expect(plan(seen).notes.map(\.reason) == [.slowDisk])
        // Leadership does not move to another slow member.
        seen = seen.with(1) { $0.slowSyncs = 7 }
        #expect(plan(seen).steps == [.moveLeader(to: "orders-2")])
        seen = seen.with(2) { $0.slowSyncs = 7 }
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.map(\.reason) == [.slowDisk, .slowDisk, .slowDisk])
        // The member is not replaced during the cool-down either.
        seen.leaderMovedAt = now
        #expect(plan(seen).steps.isEmpty)
    }

    @Test func `rule 17: a follower with a slow disk is only reported`() {
        let seen = Orders.healthy().with(1) { $0.slowSyncs = 9 }
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.map(\.member) == ["orders-1"])
        let status = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(status.condition(.degraded)?.reason == "SlowDisk")
        #expect(status.condition(.available)?.status == .true)
    }

    @Test
    func `the Degraded condition mentions a member's lost data once, and ranks it above SlowDisk`()
        throws
    {
        let seen = Orders.voters(5).lost(1).ended(2).with(2) { $0.directory = .unknown("EIO") }
            .with(3) { $0.slowSyncs = 9 }
        let status = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        let degraded = try #require(status.condition(.degraded))
        #expect(degraded.reason != "SlowDisk" && status.condition(.ready)?.reason != "SlowDisk")
        #expect(degraded.message.ranges(of: "orders-1 has lost its data").count == 1)
        #expect(degraded.message.contains("check its disk"))
    }

    @Test func `rule 17: leadership is not transferred while no other member serves`() {
        let seen = Orders.healthy().with(0) { $0.slowSyncs = 9 }
            .hanging(1, for: .seconds(5)).hanging(2, for: .seconds(5))
        #expect(plan(seen).steps.isEmpty)
    }

    @Test func `a leader that is being removed transfers leadership to a member with a fast disk`()
    {
        let seen = Orders.healthy().with { record in
            record.update("orders-0") { member in
                member.departure = MemberRemoval(.dataDiffers, "", at: Orders.now.wall)
            }
        }.with(2) { $0.probe.appliedIndex = 9 }.with(2) { $0.slowSyncs = 3 }
        #expect(plan(seen).steps == [.moveLeader(to: "orders-1")])
    }

    // MARK: Disk space

    private func mebibytes(_ count: Int64) -> Int64 { count << 20 }

    private func short(_ seen: Observation, free: Int64 = 255) -> Observation {
        var seen = seen
        seen.space = DiskSpace(free: mebibytes(free))
        return seen
    }

    @Test func `a voter without room for a snapshot is reported, and not restarted`() {
        let behind = Orders.healthy().hanging(1, for: .seconds(90))
            .with(1) { $0.probe.isUnready = true }
            .with(0) { $0.probe.dbSizeInUse = mebibytes(100) }
        #expect(plan(short(behind, free: 356)).steps == [.restart(member: "orders-1")])
        let held = plan(short(behind, free: 355))
        #expect(held.steps.isEmpty)
        let shown = status(of: short(behind, free: 355), plan: held, failure: nil, previous: nil)
        let degraded = shown.condition(.degraded)
        #expect(degraded?.message.contains("orders-1 has not caught up") == true, "\(shown)")
    }

    @Test func `rule 9: no step that copies data begins without enough free disk space`() {
        // A replacement.
        var lost = Orders.healthy().lost(1)
        for index in [0, 2] {
            lost = lost.with(index) { $0.probe.dbSize = mebibytes(100) }
        }
        #expect(plan(short(lost, free: 356)).steps.count == 1)
        let held = plan(short(lost, free: 355))
        #expect(held.steps.isEmpty && held.notes.last?.reason == .diskPressure)
        // One more member.
        var few = Orders.healthy()
        few.spec.replicas = 5
        #expect(plan(short(few, free: 256)).steps == [.allocateMember])
        #expect(plan(short(few)).steps.isEmpty)
        #expect(plan(short(few)).notes.map(\.reason).contains(.diskPressure))
        // A scale-down needs no space.
        few.spec.replicas = 1
        #expect(plan(short(few)).steps.count == 1)
        // A defragmentation.
        var due = Orders.healthy()
        due.defragmentDue = ["orders-1"]
        #expect(plan(short(due, free: 256)).steps == [.defragment(member: "orders-1")])
        #expect(plan(short(due)).steps.isEmpty)
        var full = Orders.healthy()
        full.alarms = [Alarm(.noSpace, memberID: full.known.members[1].id ?? "")]
        // A compaction needs no space.
        #expect(plan(short(full)).steps == [.compact])
        full.quotaRemediation.compaction = .init(revision: 5, at: full.now.monotonic)
        #expect(plan(short(full)).steps.isEmpty)
        // A comparison copies nothing.
        var old = Orders.healthy()
        old.comparedAt = .zero
        #expect(plan(short(old)).steps == [.compareHashes])
    }

    @Test func `rule 9: members are restarted even when the disk is full`() {
        #expect(
            plan(short(Orders.healthy().ended(1), free: 0)).steps
                == [.start(member: "orders-1", as: .existing)]
        )
    }

    @Test(arguments: [ExitCause.noSpace("x"), .diskFailure("x")])
    func `rule 9: a member that exited on a full disk is restarted only once space is free`(
        cause: ExitCause
    ) {
        let ended = Orders.healthy().ended(1, cause)
        let held = plan(short(ended, free: 31))
        #expect(held.steps.isEmpty && held.blockedBy == .noSpace)
        #expect(held.notes.last?.message.contains("when 32Mi of disk space is free") == true)
        #expect(plan(short(ended, free: 32)).steps == [.start(member: "orders-1", as: .existing)])
        // The others keep running, and the member is not replaced.
        var old = ended.with(1) { $0.unservedSince = .zero }
        old.now.monotonic += .seconds(9000)
        #expect(plan(short(old, free: 31)).steps == [])
        // If all members have exited, the operator can only wait.
        let all = plan(short(ended.ended(0, cause).ended(2, cause), free: 0))
        #expect(all.steps.isEmpty && all.blockedBy == .noSpace)
    }

    @Test func `rule 9: a disk that is filling up is reported once`() {
        let first = plan(short(Orders.healthy(), free: 200)).notes
        let second = plan(short(Orders.healthy(), free: 100)).notes
        #expect(first.map(\.reason) == [.diskPressure] && first[0].isAbout(second[0]))
        #expect(plan(short(Orders.healthy(), free: 256)).notes.isEmpty)
    }

    private func withTrash(
        _ cause: MemberRemoval.Cause = .scaledDown,
        _ hashes: [UInt32] = [7, 7, 7],
        timeline: Int = 1
    ) -> Observation {
        var seen = short(Orders.healthy()).with { record in
            record.incarnation = timeline
            record.allocateMember(in: Orders.slot(9, block: 3_982))
            record.update("orders-3") { member in
                member.departure = MemberRemoval(cause, "", at: Orders.now.wall)
            }
            record.forget("orders-3")
        }
        let wall = Orders.now.wall
        seen.space?.trash = [
            .init(
                path: "/s/trash/1-orders-3/data",
                bytes: mebibytes(3),
                member: "orders-3",
                at: wall
            ),
            .init(
                path: "/s/trash/2-orders-9/data",
                bytes: mebibytes(1),
                member: "orders-9",
                at: wall
            ),
        ]
        var answers: [String: HashComparison.Answer] = [:]
        for (index, hash) in hashes.enumerated() {
            answers["orders-\(index)"] = .init(hash: hash, compactRevision: 1)
        }
        seen.comparisons = [
            HashComparison(at: now - .seconds(30), revision: 5, answers: answers)
        ]
        return seen
    }

    @Test func `rule 9: free space is checked on the disk in storage.paths that a member uses`() {
        func seen(home: Int64, apart: Int64) -> Observation {
            var seen = short(withTrash(), free: home)
            let disk = DiskSpace(free: mebibytes(apart), folder: "/b", members: ["orders-1"])
            seen.disks = [disk]
            return seen
        }
        let notes = plan(seen(home: 1000, apart: 255)).notes
        #expect(notes.map(\.reason) == [.diskPressure] && notes[0].member == "orders-1")
        #expect(notes[0].message.contains("is free in /b (used by orders-1)"))
        // Only the free space on the member's own disk decides whether it restarts.
        let ended = seen(home: 1000, apart: 31).ended(1, .noSpace("x"))
        #expect(plan(ended).blockedBy == .noSpace)
        #expect(plan(seen(home: 31, apart: 1000).ended(1, .noSpace("x"))).steps.count == 1)
        // A new member needs space on the disk that it will use.
        func grow(home: Int64, apart: Int64) -> [Step] {
            var few = seen(home: home, apart: apart).with { record in
                record.applied.spec.storage.paths = ["/b"]
            }
            few.spec.storage.paths = ["/b"]
            few.spec.replicas = 5
            return plan(few).steps
        }
        #expect(grow(home: 1000, apart: 255).isEmpty)
        #expect(grow(home: 255, apart: 1000) == [.allocateMember])
    }

    private func advice(_ seen: Observation) -> String {
        plan(seen).notes.first { $0.reason == .diskPressure }?.message ?? ""
    }

    @Test
    func `rule 9: deleting removed members' data is advised only with healthy, matching members`() {
        let message = advice(withTrash())
        // Data that a recovery or a user moved to the trash is not suggested for deletion.
        #expect(message.contains("`rm -r /s/trash/1-orders-3/data` frees 3.0 MiB"))
        func stays(_ seen: Observation) -> Bool {
            advice(seen).contains("keep") && !advice(seen).contains("rm")
        }
        #expect(stays(withTrash(.dataDiffers)))
        #expect(stays(withTrash(.dataDamaged)))
        #expect(stays(withTrash(.removed)))
        #expect(stays(withTrash(.scaledDown, [7, 7])))
        #expect(stays(withTrash().hanging(1, for: .seconds(5))))
        #expect(stays(withTrash().with { $0.incarnation = 2 }))
        var old = withTrash()
        old.comparisons[0].at = .zero - .seconds(3600)
        #expect(stays(old))
        var none = withTrash()
        none.comparisons = []
        #expect(stays(none))
        let inPods = withTrash().with { record in
            let old = record.members[0]
            record.members[0] = ClusterRecord.Member(
                name: old.name,
                ordinal: old.ordinal,
                slot: ClusterRecord.Slot(member: old.name, domain: "orders-peers.default.svc"),
                id: old.id,
                launched: true,
                hasLog: true,
                launch: old.launch
            )
        }
        #expect(advice(inPods).hasSuffix("Raise spec.storage.size"))
    }

    @Test
    func `rule 9: on a nearly full disk, a removed member's data is purged only after a backup`() {
        func backedUp(
            _ seen: Observation? = nil,
            after seconds: Int = 1,
            _ change: (inout BackupObservation) -> Void = { _ in }
        ) -> Observation {
            var seen = seen ?? withTrash()
            let time = Orders.now.wall.advanced(by: .seconds(seconds))
            var backups = BackupObservation(store: "/b")
            backups.last = .init(
                name: "full-1",
                time: time,
                revision: 5,
                size: 1,
                incarnation: 1,
                generation: 1
            )
            (backups.tried, backups.looked) = (time, time)
            // The last attempt failed for lack of space.
            backups.failure = "no space left on device"
            change(&backups)
            seen.backups = backups
            return seen
        }
        let purge = [Step.purge(data: "/s/trash/1-orders-3/data")]
        #expect(plan(backedUp()).steps == purge)
        #expect(plan(backedUp()).reason.contains("in backup full-1"))
        func stays(_ seen: Observation) -> Bool { plan(seen).steps != purge }
        #expect(stays(withTrash()))
        // An older backup may lack data that the member had.
        #expect(stays(backedUp(after: -1)))
        #expect(stays(backedUp { $0.problems = ["full-1: its data is damaged"] }))
        // The store was unreachable at the last check.
        #expect(stays(backedUp { $0.looked = Orders.now.wall }))
        #expect(stays(backedUp { $0.last?.incarnation = 0 }))
        var damaged = DrillObservation(time: Orders.now.wall)
        damaged.hasFoundDamage = true
        #expect(stays(backedUp { $0.drill = damaged }))
        // A user may want to inspect this data, or restore it.
        #expect(stays(backedUp(withTrash(.dataDiffers))))
        #expect(stays(backedUp(withTrash().with { $0.incarnation = 2 })))
        #expect(stays(backedUp(withTrash(.scaledDown, [7, 8, 7]))))
        #expect(stays(backedUp(withTrash().hanging(1, for: .seconds(5)))))
        // The member was replaced after a restore.
        #expect(plan(backedUp(withTrash(timeline: 2)) { $0.last?.incarnation = 2 }).steps == purge)
        let rebuilt = withTrash().with { $0.incarnation = 2 }
        #expect(stays(backedUp(rebuilt) { $0.last?.incarnation = 2 }))
        var roomy = backedUp()
        roomy.space?.free = mebibytes(256)
        #expect(stays(roomy))
        roomy.expiredTrash = roomy.space?.trash ?? []
        #expect(plan(roomy).steps == purge)
        #expect(stays(roomy.with { $0.incarnation = 2 }))
        var work = roomy
        work.expiredTrash = roomy.expiredTrash.filter { $0.member == "orders-3" }
        work.expiredTrash[0].member = "orders-work"
        #expect(stays(work))
        work.expiredTrash[0].isWorkVolume = true
        #expect(plan(work).steps == purge)
        #expect(stays(work.with { $0.incarnation = 2 }))
        roomy.backups = nil
        #expect(stays(roomy))
    }

    @Test func `rule 17: a process that uses a removed member's data directory is reported`() {
        var seen = Orders.healthy()
        seen.strays = ["process 12 uses /s/trash/1-orders-3/data"]
        let found = plan(seen)
        #expect(found.steps.isEmpty && found.notes.map(\.reason) == [.foreignProcess])
        #expect(found.notes.first?.message.contains("process 12 uses /s/trash") == true)
    }
}
