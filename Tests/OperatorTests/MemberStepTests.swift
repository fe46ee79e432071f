import Adapters
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import ProcessesAndFiles
import Rules
import StorageDoubles
import Testing

/// Steps that change a running cluster, and races between the decision and the request.
@Suite struct MemberStepTests {
    // MARK: Adding

    @Test func `an added learner's ID is persisted before the step completes`() async throws {
        let desk = try Desk(joining: .some(nil))
        let outcome = try await desk.run(.addLearner(member: "orders-3"))
        guard case .changed(_, "f9 added as a learner") = outcome else {
            Issue.record("\(outcome)")
            return
        }
        #expect(try desk.directory.record()?.member("orders-3")?.id == "f9")
        // Once the ID is persisted, no further request is needed.
        #expect(try await desk.run(.addLearner(member: "orders-3")) == .unchanged)
        #expect(desk.members.asked == ["add \(Desk.joiner)"])
    }

    @Test func `rule 17: MemberAdd is not sent again after its response is lost`() async throws {
        let desk = try Desk(joining: .some(nil))
        desk.members.loseAnswers(to: "add")
        let error = await desk.fails(.addLearner(member: "orders-3"))
        #expect(error.contains("the outcome of the request is unknown"))
        // A blind retry reads the member list first, and finds the learner there.
        let again = try await desk.run(.addLearner(member: "orders-3"))
        let taken = "another member is already registered with the peer URL of orders-3"
        #expect(again == .notYet(taken))
        #expect(desk.members.asked.count == 1)
        // The next reconcile finds the member in the list.
        let next = plan(desk.seen())
        #expect(next.steps == [.recordLearner(member: "orders-3", id: "f9")])
        try await desk.run(next.steps[0])
        #expect(try desk.directory.record()?.member("orders-3")?.id == "f9")
    }

    @Test func `an added learner whose ID cannot be persisted is found again by its peer URL`()
        async throws
    {
        let desk = try Desk(joining: .some(nil))
        desk.disk.setCapacity(0)
        let error = await desk.fails(.addLearner(member: "orders-3"))
        #expect(error.contains("added orders-3 as f9"))
        // An ID that was not persisted is not kept in memory either.
        #expect(desk.known.member("orders-3")?.id == nil)
        desk.disk.setCapacity(.max)
        #expect(plan(desk.seen()).steps == [.recordLearner(member: "orders-3", id: "f9")])
        #expect(desk.members.asked.count == 1)
    }

    @Test(arguments: [
        "etcdserver: too many learner members in cluster", "etcdserver: unhealthy cluster",
        "etcdserver: Peer URLs already exists", "etcdserver: not leader",
    ])
    func `MemberAdd is retried after a temporary refusal by etcd`(text: String) async throws {
        let desk = try Desk(joining: .some(nil))
        desk.members.change { $0.failures["add"] = MemberError(MemberError.kind(of: text), text) }
        #expect(try await desk.run(.addLearner(member: "orders-3")) == .notYet(text))
    }

    @Test func `etcd's error messages map to the right kinds of error`() {
        let kinds: [(String, MemberError.Kind)] = [
            ("NotFound: etcdserver: member not found", .notFound),
            ("DeadlineExceeded: context deadline exceeded", .unclear),
            ("Unavailable: etcdserver: request timed out", .unclear),
            (
                "Unavailable: etcdserver: request timed out, possibly due to previous leader "
                    + "failure",
                .unclear
            ),
            ("Unavailable: connection refused", .unclear),
            ("FailedPrecondition: etcdserver: can only promote a learner member", .alreadyDone),
            (
                "FailedPrecondition: etcdserver: can only promote a learner member which is in "
                    + "sync with leader", .notYet
            ),
            ("PermissionDenied: etcdserver: permission denied", .refused),
        ]
        for (text, kind) in kinds { #expect(MemberError.kind(of: text) == kind, "\(text)") }
    }

    @Test func `new members cycle through the free ports instead of reusing the last one freed`()
        async throws
    {
        let desk = try Desk()
        try desk.directory.writeSentinel(desk.known.uid)
        for name in desk.known.members.map(\.name) {
            _ = try desk.directory.member(name).stamp(desk.known)
        }
        var slots: [Int] = []
        for ordinal in 3..<12 {
            try await desk.run(.allocateMember)
            slots.append(try #require(desk.known.member("orders-\(ordinal)")).slot.number)
            let departure = MemberRemoval(.unhealthy, "", at: Timestamp(seconds: 0))
            try await desk.run(.markForRemoval(member: "orders-\(ordinal)", departure))
            try await desk.run(.trash(member: "orders-\(ordinal)"))
        }
        // The slots of the three remaining members are skipped. A lagging member would mistake a
        // new member for the previous one at its address (`simulate --world operators`, seed
        // 78002597).
        #expect(slots == [3, 4, 5, 6, 7, 8, 9, 3, 4])
    }

    // MARK: Removing

    @Test
    func `rule 9: purging a removed member's directory deletes its data but keeps its log file`()
        async throws
    {
        let desk = try Desk()
        let place = "\(desk.directory.trash)/2026-11-22T10-00-00Z-orders-7"
        let database = place + "/data/member/snap/db"
        for path in [database, place + "/data/member/wal/0.wal", place + "/log/member.log"] {
            try desk.disk.createDirectory(Path.parent(of: path))
            try desk.disk.replace(path, with: [1])
        }
        let step = Step.purge(data: place + "/data")
        let lock = try desk.disk.lock(database)
        #expect(await desk.fails(step).contains("locked by another process"))
        lock.release()
        #expect(try desk.disk.status(database) != nil)
        // The operator may have crashed halfway through the purge.
        try desk.disk.remove(database)
        try await desk.run(step)
        #expect(try desk.disk.list(place) == ["log"])
        try await desk.run(step)
        let used = desk.directory.member("orders-0").path + "/data"
        #expect(await desk.fails(.purge(data: used)).contains("outside the trash"))
    }

    @Test
    func `a learner is persisted as started only in the last write before its process starts`()
        async throws
    {
        let desk = try Desk(joining: "f9")
        try desk.directory.writeSentinel(desk.known.uid)
        for name in desk.known.members.map(\.name) {
            _ = try desk.directory.member(name).stamp(desk.known)
        }
        desk.disk.recordMoments()
        let outcome = try await desk.run(.start(member: "orders-3", as: .existing))
        guard case .changed("no process", _) = outcome else {
            Issue.record("\(outcome)")
            return
        }
        // An operator that is killed after writing the mark but before the start makes the member
        // unusable. That is possible only between the record's rename and its sync, and right
        // after.
        let marked = desk.disk.moments.map { disk in
            let state = try? StateDirectory(creating: "/state", on: disk)
            let record = try? state?.cluster(Sample.name).record()
            return record?.member("orders-3")?.launched == true
        }
        #expect(marked.count { $0 } == 2 && marked.suffix(2) == [true, true])
    }

    @Test func `rule 17: MemberRemove is not sent again after its response is lost`() async throws {
        let desk = try Desk()
        desk.members.loseAnswers(to: "remove")
        let id = desk.id(2)
        let error = await desk.fails(.remove(id: id))
        #expect(error.contains("the outcome of the request is unknown"))
        #expect(try await desk.run(.remove(id: id)) == .unchanged)
        #expect(desk.members.asked == ["remove \(id)"])
    }

    @Test func `removing a member succeeds if another client has already removed it`() async throws
    {
        let desk = try Desk()
        desk.members.change { $0.failures["remove"] = MemberError(.notFound, "member not found") }
        #expect(try await desk.run(.remove(id: desk.id(2))) == .unchanged)
        // No request is sent for a member that is not in the list.
        #expect(try await desk.run(.remove(id: "f7")) == .unchanged)
        #expect(desk.members.asked.count == 1)
    }

    @Test func `a learner whose removal is canceled remains a learner`() async throws {
        let desk = try Desk(joining: "f3")
        let departure = MemberRemoval(.scaledDown, "", at: Timestamp(seconds: 0))
        try await desk.run(.markForRemoval(member: "orders-3", departure))
        try await desk.run(.cancelRemoval(member: "orders-3"))
        #expect(try desk.directory.record()?.member("orders-3")?.departure == nil)
        #expect(try desk.directory.record()?.member("orders-3")?.isVoter == false)
    }

    @Test func `a member's removal from the member list is persisted before the step completes`()
        async throws
    {
        let desk = try Desk()
        let departure = MemberRemoval(.scaledDown, "", at: Timestamp(seconds: 0))
        try await desk.run(.markForRemoval(member: "orders-2", departure))
        try await desk.run(.remove(id: desk.id(2)))
        #expect(try desk.directory.record()?.member("orders-2")?.departure?.unlistedAt != nil)
        // It is also persisted if another client removed the member, or the response was lost.
        let other = try Desk()
        try await other.run(.markForRemoval(member: "orders-2", departure))
        other.members.loseAnswers(to: "remove")
        _ = await other.fails(.remove(id: other.id(2)))
        #expect(try other.directory.record()?.member("orders-2")?.departure?.unlistedAt == nil)
        try await other.run(.remove(id: other.id(2)))
        #expect(try other.directory.record()?.member("orders-2")?.departure?.unlistedAt != nil)
    }

    @Test func `a removed voter's data is trashed only after the others persist the removal`()
        async throws
    {
        let desk = try Desk()
        let trash = Step.trash(member: "orders-2")
        #expect(await desk.fails(trash).contains("the membership of orders-2 changed"))
        try await desk.run(.remove(id: desk.id(2)))
        desk.members.loseAnswers(to: "settle")
        #expect(await desk.fails(trash).contains("the outcome of the request is unknown"))
        desk.members.change { $0.failures["settle"] = MemberError(.notYet, "no leader") }
        guard case .notYet = try await desk.run(trash) else {
            Issue.record("it did not wait")
            return
        }
        #expect(try desk.directory.record()?.member("orders-2") != nil)
        desk.members.change { $0.failures = [:] }
        // While its disk is unmounted, the step fails and the member stays in the record.
        #expect(await desk.fails(trash).contains("check that its disk is mounted"))
        #expect(try desk.directory.record()?.member("orders-2") != nil)
        try desk.directory.writeSentinel(desk.known.uid)
        for name in desk.known.members.map(\.name) {
            _ = try desk.directory.member(name).stamp(desk.known)
        }
        guard case .changed(_, let place) = try await desk.run(trash) else {
            Issue.record("its files stay")
            return
        }
        #expect(place.hasPrefix("\(desk.directory.trash)/") && place.hasSuffix("-orders-2"))
        #expect(try desk.directory.record()?.member("orders-2") == nil)
        #expect(desk.members.asked.suffix(1) == ["settle \(desk.url(0))"])
    }

    @Test func `rule 13: a removal checks the remaining quorum against the current member list`()
        async throws
    {
        let desk = try Desk()
        let seen = desk.seen(without: 1)
        // Removing the third member would leave only one of two voters serving.
        let error = await desk.fails(.remove(id: desk.id(2)), seen)
        #expect(error.contains("the remaining voters would have no quorum"))
        #expect(desk.members.asked.isEmpty)
        // Removing a member that is now a learner does not affect quorum.
        desk.members.change { $0.list.entries[2].isLearner = true }
        let two = desk.seen()
        guard case .changed = try await desk.run(.remove(id: desk.id(2)), two) else {
            Issue.record("it was not removed")
            return
        }
    }

    // MARK: Promoting

    @Test func `rule 17: MemberPromote is not sent again after its response is lost`() async throws
    {
        let desk = try Desk(joining: "f3")
        desk.members.loseAnswers(to: "promote")
        let error = await desk.fails(.promote(member: "orders-3"))
        #expect(error.contains("the outcome of the request is unknown"))
        #expect(try await desk.run(.promote(member: "orders-3")) == .unchanged)
        #expect(desk.members.asked == ["promote f3"])
        #expect(plan(desk.seen()).steps.contains(.recordVoter(member: "orders-3")) == false)
        var running = desk.seen()
        running.members[3].process = .running(processID: 9, since: .zero)
        running.members[3].directory = .intact
        #expect(plan(running).steps == [.recordVoter(member: "orders-3")])
    }

    @Test func `a learner is recorded as a voter only after a quorum persists its promotion`()
        async throws
    {
        let desk = try Desk(joining: "f3")
        let recordVoter = Step.recordVoter(member: "orders-3")
        #expect(await desk.fails(recordVoter).contains("the membership of orders-3 changed"))
        try await desk.run(.promote(member: "orders-3"))
        desk.members.loseAnswers(to: "settle")
        #expect(await desk.fails(recordVoter).contains("the outcome of the request is unknown"))
        #expect(try desk.directory.record()?.member("orders-3")?.isVoter == false)
        desk.members.change { $0.failures = [:] }
        #expect(try await desk.run(recordVoter) == .found(.admitted))
        #expect(try desk.directory.record()?.member("orders-3")?.isVoter == true)
    }

    @Test func `a learner that is no longer in the member list is not promoted`() async throws {
        let desk = try Desk(joining: "f3")
        desk.members.change { $0.list.entries.removeLast() }
        let error = await desk.fails(.promote(member: "orders-3"))
        #expect(error.contains("no longer in the member list") && desk.members.asked.isEmpty)
    }

    // MARK: Cluster identity

    @Test func `rule 13: no change is requested from members that report another cluster ID`()
        async throws
    {
        let desk = try Desk(joining: .some(nil))
        let foreign = MemberList(clusterID: "bad", entries: desk.members.list.entries)
        desk.members.change { state in
            for index in 0..<3 { state.lists[desk.url(index)] = foreign }
        }
        let steps: [Step] = [
            .addLearner(member: "orders-3"), .remove(id: desk.id(2)), .moveLeader(to: "orders-1"),
            .promote(member: "orders-3"), .compact, .defragment(member: "orders-1"),
            .disarm([Alarm(.noSpace, memberID: "0")]),
        ]
        for step in steps {
            let error = await desk.fails(step)
            #expect(error.contains("reports cluster ID bad"), "\(step)")
        }
        #expect(desk.members.asked.isEmpty)
        // If one member reports the right cluster ID, the request goes to that member.
        desk.members.change { $0.lists[desk.url(2)] = $0.list }
        guard case .changed = try await desk.run(.addLearner(member: "orders-3")) else {
            Issue.record("it was not added")
            return
        }
    }

    @Test func `membership steps wait while no member responds`() async throws {
        let desk = try Desk(joining: "f3")
        desk.members.change { state in
            for index in 0..<3 { state.lists[desk.url(index)] = .some(nil) }
        }
        let steps: [Step] = [
            .promote(member: "orders-3"), .remove(id: desk.id(2)),
            // Waiting does not count as a failed first start of the learner.
            .start(member: "orders-3", as: .existing),
        ]
        for step in steps {
            guard case .notYet = try await desk.run(step) else {
                Issue.record("\(step) did not wait")
                return
            }
        }
        #expect(desk.known.member("orders-3")?.launched == false)
    }

    // MARK: Leaders

    @Test func `leadership is transferred only from a known leader to a voter`() async throws {
        let desk = try Desk()
        let outcome = try await desk.run(.moveLeader(to: "orders-2"))
        #expect(outcome == .changed(from: "leader orders-0", to: "leader orders-2"))
        #expect(desk.members.asked == ["move \(desk.url(0)) \(desk.id(2))"])
        desk.members.change { $0.list.entries[2].isLearner = true }
        let error = await desk.fails(.moveLeader(to: "orders-2"))
        #expect(error.contains("orders-2 is not a voter"))
        desk.members.change { $0.list.entries[2].isLearner = false }
        var leaderless = desk.seen()
        for index in 0..<3 { leaderless.members[index].probe.leaderID = nil }
        let waiting = try await desk.run(.moveLeader(to: "orders-2"), leaderless)
        #expect(waiting == .notYet("no known leader"))
        #expect(desk.members.asked.count == 1)
    }

    // MARK: Data

    @Test func `hashes are compared at the newest revision that a majority has reached`()
        async throws
    {
        let desk = try Desk()
        desk.members.change { state in
            for index in 0..<2 {
                state.hashes[desk.url(index)] = .init(hash: 7, compactRevision: 1)
            }
        }
        var seen = desk.seen()
        seen.members[1].probe.revision = 4
        seen.members[2].probe.revision = 4
        guard case .found(.compared(let comparison)) = try await desk.run(.compareHashes, seen)
        else {
            Issue.record("nothing was compared")
            return
        }
        #expect(comparison.revision == 4 && desk.members.asked.count == 3)
        // A member that does not respond is not counted, and does not abort the comparison.
        #expect(comparison.answers.keys.sorted() == ["orders-0", "orders-1"])
        #expect(comparison.verdict(voters: ["orders-0", "orders-1", "orders-2"]) == .unknown)
    }

    @Test(
        arguments: [(Int64?, HashComparison.Verdict)](
            [(9, .agreed), (4, .minority(["orders-1"])), (nil, .unknown)])
    )
    func `rule 19: a lagging member counts as diverged only if it fails to catch up`(
        reached: Int64?,
        verdict: HashComparison.Verdict
    ) async throws {
        let desk = try Desk()
        var seen = desk.seen()
        for (index, revision) in [Int64(9), 4, 9].enumerated() {
            seen.members[index].probe.revision = revision
            desk.members.change { $0.hashes[desk.url(index)] = .init(hash: 7, compactRevision: 1) }
        }
        desk.members.change { $0.revisions[desk.url(1)] = reached }
        guard case .found(.compared(let comparison)) = try await desk.run(.compareHashes, seen)
        else {
            Issue.record("nothing was compared")
            return
        }
        #expect(comparison.verdict(voters: ["orders-0", "orders-1", "orders-2"]) == verdict)
    }

    @Test(
        arguments: [(Int64?, HashComparison.Verdict)](
            [(9, .agreed), (4, .stalled(["orders-0", "orders-1"])), (nil, .agreed)])
    )
    func `rule 19: a lagging majority counts as stalled only if it fails to catch up`(
        reached: Int64?,
        verdict: HashComparison.Verdict
    ) async throws {
        let desk = try Desk()
        var seen = desk.seen()
        for (index, revision) in [Int64(4), 4, 9].enumerated() {
            seen.members[index].probe.revision = revision
            desk.members.change { $0.hashes[desk.url(index)] = .init(hash: 7, compactRevision: 1) }
            desk.members.change { $0.revisions[desk.url(index)] = reached }
        }
        guard case .found(.compared(let comparison)) = try await desk.run(.compareHashes, seen)
        else {
            Issue.record("nothing was compared")
            return
        }
        #expect(comparison.verdict(voters: ["orders-0", "orders-1", "orders-2"]) == verdict)
    }

    @Test func `compaction ignores a revision reported by a member of another cluster`()
        async throws
    {
        let desk = try Desk()
        var seen = desk.seen()
        // Another cluster's member listens on this member's port.
        seen.members[2].probe.clusterID = "bad"
        seen.members[2].probe.revision = 1_000_000
        #expect(try await desk.run(.compact, seen) == .found(.compacted))
        #expect(desk.members.asked == ["compact 5"])
    }
}
