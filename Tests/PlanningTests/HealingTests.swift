import ClusterAPI
import ClusterModel
import Rules
import Testing

/// How each failure in the failure table is healed, and what must not happen.
@Suite struct HealingTests {
    @Test func `a member running on deleted files is replaced only if all others have their data`()
    {
        var one = Orders.healthy().with(1) { $0.directory = .gone }.with {
            $0.members[1].hasLog = true
        }
        one.members[1].withoutFilesSince = one.now.monotonic
        #expect(plan(one).steps.isEmpty, "they may have been moved for a moment")
        #expect(plan(one).waitingFor == "orders-1's files to return, for another 60s")
        one.members[1].withoutFilesSince = one.now.monotonic - .seconds(60)
        #expect(plan(one).steps.map(\.description) == ["mark orders-1 for removal"])
        // The two members may hold data that no other member has.
        #expect(plan(one.with(2) { $0.directory = .unknown("its disk is away") }).steps.isEmpty)
        let two = one.with(2) { $0.directory = .gone }.with { $0.members[2].hasLog = true }
        #expect(plan(two).steps.isEmpty)
        #expect(plan(two).notes.contains { $0.reason == .dataVanished })
    }

    @Test func `a member running on a deleted database is replaced, unless it is still starting`() {
        var seen = Orders.healthy().with(1) { $0.lacksDatabase = true }.with {
            $0.members[1].hasLog = true
        }
        seen.members[1].withoutFilesSince = seen.now.monotonic - .seconds(60)
        #expect(plan(seen).steps.map(\.description) == ["mark orders-1 for removal"])
        let starting = plan(seen.with(1) { $0.probe = Probe(.unreachable) })
        #expect(starting.steps.isEmpty && !starting.notes.contains { $0.reason == .dataVanished })
    }

    private let t = Orders.now.wall

    @Test
    func `a member removed by hand has its directory moved to the trash even if its disk is dead`()
    {
        var seen = Orders.healthy().ended(1).with(1) { $0.directory = .unknown("not mounted") }
        seen.memberList?.entries.remove(at: 1)
        guard case .markForRemoval("orders-1", let departure)? = plan(seen).steps.first else {
            Issue.record("\(plan(seen))")
            return
        }
        seen = seen.with { $0.update("orders-1") { $0.departure = departure } }
        // The symlink is removed; the data on the disk stays there.
        #expect(plan(seen).steps == [.trash(member: "orders-1")])
    }

    @Test func `a wiped member is removed, moved to the trash and replaced through a learner`() {
        // Each plan is made from the result of the previous one.
        var seen = Orders.healthy().lost(1)
        #expect(plan(seen).steps == [.markForRemoval(member: "orders-1", cause(seen, 1))])
        seen = seen.with { $0.update("orders-1") { $0.departure = cause(seen, 1) } }
        let id = seen.known.members[1].id ?? ""
        #expect(plan(seen).steps == [.remove(id: id)])
        seen.memberList?.entries.remove(at: 1)
        #expect(plan(seen).steps == [.trash(member: "orders-1")])
        seen = seen.with { $0.forget("orders-1") }
        seen.members.remove(at: 1)
        #expect(plan(seen).steps == [.allocateMember])
        seen = seen.with { $0.allocateMember(in: Orders.slot(1, block: 3_998)) }
        seen.members.append(MemberObservation(name: "orders-3", directory: .gone))
        #expect(plan(seen.verified).steps == [.addLearner(member: "orders-3")])
        // The response was lost: the cluster lists the learner, but the record lacks its ID.
        let url = "http://127.0.0.1:4001"
        seen.memberList?.entries.append(
            .init(id: "f3", name: "", isLearner: true, peerURLs: [url])
        )
        #expect(plan(seen).steps == [.recordLearner(member: "orders-3", id: "f3")])
        seen = seen.with { $0.update("orders-3") { $0.id = "f3" } }
        #expect(plan(seen).steps == [.start(member: "orders-3", as: .existing)])
        seen = seen.with { $0.update("orders-3") { $0.launched = true } }
            .with(2) { member in
                member.directory = .intact
                member.process = .running(processID: 9, since: .seconds(999))
                member.probe = Probe(.noLeader)
            }
        #expect(plan(seen).waitingFor == "orders-3 to catch up")
        seen = seen.with(2) { member in
            member.probe = Orders.serving(seen.known, seen.known.members[2])
            member.servingSince = .seconds(999)
        }
        #expect(plan(seen).waitingFor == "orders-3 to stay healthy for 3s")
        seen = seen.with(2) { $0.servingSince = .seconds(997) }
        #expect(plan(seen.verified).steps == [.promote(member: "orders-3")])
        seen.memberList?.entries[2].isLearner = false
        #expect(plan(seen).steps == [.recordVoter(member: "orders-3")])
        seen = seen.with { $0.update("orders-3") { $0.isVoter = true } }
        seen.comparedAt = .zero
        #expect(plan(seen).steps == [.compareHashes])
    }

    private func cause(_ seen: Observation, _ index: Int) -> MemberRemoval {
        let message =
            "orders-\(index) has lost its data, and restarting it empty could lose acknowledged "
            + "writes"
        return MemberRemoval(.dataLost, message, at: t)
    }

    @Test func `rule 13: a member is not marked for replacement if that would lose quorum`() {
        var seen = Orders.healthy().lost(1).hanging(2, for: .seconds(5))
        #expect(plan(seen).steps.isEmpty)
        // A member that serves, with wrong data, while another one does not serve.
        seen = Orders.healthy().hanging(2, for: .seconds(5))
        seen.comparisons = [comparison(5, [7, 8, 7]), comparison(1, [7, 8, 7])]
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.map(\.reason).contains(.replacementHeld))
    }

    @Test func `rule 5: one unreadable data directory blocks every member replacement`() {
        var seen = Orders.voters(5).lost(1).ended(2).with(2) { $0.directory = .unknown("EIO") }
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.map(\.reason).contains(.replacementHeld))
        seen = seen.with(2) { $0.directory = .intact }
        #expect(plan(seen).steps == [.start(member: "orders-2", as: .existing)])
    }

    @Test func `rule 15: at most one voter is replaced per hour`() {
        func lost(after cause: MemberRemoval.Cause) -> Observation {
            Orders.healthy().lost(1).with { record in
                record.allocateMember(in: Orders.slot(7, block: 3_986))
                record.update("orders-3") { member in
                    member.isVoter = true
                    member.departure = MemberRemoval(
                        cause,
                        "",
                        at: Timestamp(seconds: t.seconds - 3599)
                    )
                }
                record.forget("orders-3")
            }
        }
        // A removal by a user does not count, because the operator did not choose it.
        #expect(plan(lost(after: .removed)).steps.count == 1)
        var seen = lost(after: .dataLost)
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.last?.reason == .replacementHeld)
        #expect(
            plan(seen).notes.last?.message.hasSuffix("`etcd-operator replace orders-1`") == true
        )
        var ephemeral = seen
        ephemeral.spec.storage.isEphemeral = true
        #expect(plan(ephemeral).steps.count == 1)
        seen.now.wall = Timestamp(seconds: t.seconds + 1)
        #expect(plan(seen).steps.count == 1)
        // Setting the clock back by a day does not block replacements for a day.
        seen.now.wall = Timestamp(seconds: t.seconds - 86_400)
        #expect(plan(seen).steps.count == 1)
    }

    /// Otherwise it would count as a voter with data meanwhile, even if a majority is lost.
    @Test
    func `a member removed by hand is marked for removal despite the hourly replacement limit`() {
        var seen = Orders.healthy().with { record in
            record.allocateMember(in: Orders.slot(7, block: 3_986))
            record.update("orders-3") { member in
                member.isVoter = true
                member.departure = MemberRemoval(.dataLost, "", at: t)
            }
            record.forget("orders-3")
        }
        seen.space = DiskSpace(free: 0)
        seen.memberList?.entries.remove(at: 2)
        #expect(plan(seen).steps.map(\.description) == ["mark orders-2 for removal"])
    }

    /// The other member may have stopped before it learned that the removal was committed.
    @Test(arguments: [MemberRemoval.Cause.unhealthy, .dataDiffers, .dataLost])
    func `a member marked for removal is restarted if no leader can be elected without it`(
        cause: MemberRemoval.Cause
    ) {
        let ended = Orders.healthy().ended(1).with { record in
            record.update("orders-1") { $0.departure = MemberRemoval(cause, "", at: t) }
        }
        let start = Step.start(member: "orders-1", as: .existing)
        #expect(!plan(ended).steps.contains(start))
        var waiting = ended.lost(2).hanging(0, for: .seconds(60)).with(0) {
            $0.probe = Probe(.noLeader)
        }
        waiting.memberList = nil
        #expect(plan(waiting).steps == [start])
        #expect(!plan(waiting.with(1) { $0.directory = .damaged("crc") }).steps.contains(start))
    }

    @Test
    func `a member without data is removed before a diverged one that the quorum still needs`() {
        func giveUp(_ name: String, _ cause: MemberRemoval.Cause, in seen: Observation)
            -> Observation
        {
            seen.with { $0.update(name) { $0.departure = MemberRemoval(cause, "", at: t) } }
        }
        let one = giveUp("orders-1", .dataDiffers, in: Orders.healthy()).lost(2)
        #expect(plan(one).steps.map(\.description) == ["mark orders-2 for removal"])
        let both = giveUp("orders-2", .dataLost, in: one)
        #expect(plan(both).steps == [.remove(id: both.known.members[2].id ?? "")])
    }

    @Test func `a member removed by hand is restarted if the last voter still needs its vote`() {
        let removed = Orders.voters(2).ended(1).with { record in
            record.update("orders-1") {
                $0.departure = MemberRemoval(.removed, "", at: t, unlistedAt: t)
            }
        }
        #expect(plan(removed).steps != [.start(member: "orders-1", as: .existing)])
        var waiting = removed.hanging(0, for: .seconds(60)).with(0) { $0.probe = Probe(.noLeader) }
        waiting.memberList = nil
        #expect(plan(waiting).steps == [.start(member: "orders-1", as: .existing)])
    }

    @Test(arguments: [
        ExitCause.configuration("bad flag"), .portInUse("x"), .noSpace("x"), .outOfMemory("x"),
        .diskFailure("x"), .dataLocked("x"), .binaryMissing("x"), .failed(code: 1, lastWords: "x"),
    ])
    func `rule 15: an exit without evidence of lost or corrupt data causes no replacement`(
        cause: ExitCause
    ) {
        var seen = Orders.healthy()
        for _ in 0..<20 { seen = seen.ended(1, cause) }
        seen = seen.with(1) { $0.unservedSince = .zero }
        // Advance to the end of its restart backoff.
        seen.now.monotonic += .seconds(30)
        #expect(plan(seen).steps == [.start(member: "orders-1", as: .existing)])
    }

    @Test
    func `rule 6: a member at a new member's peer URL is kept only as a never-started learner`() {
        let joining = Orders.joining()
        var seen = joining
        seen.spec.replicas = 4
        let url = seen.known.members[3].slot.peerURL
        func listing(_ name: String, learner: Bool, id: EtcdMemberID = "f9") -> Observation {
            var copy = seen
            copy.memberList?.entries.removeAll { $0.id == "f3" }
            copy.memberList?.entries.append(
                .init(id: id, name: name, isLearner: learner, peerURLs: [url])
            )
            return copy
        }
        #expect(
            plan(listing("", learner: true)).steps == [.recordLearner(member: "orders-3", id: "f9")]
        )
        #expect(plan(listing("old", learner: true)).steps == [.remove(id: "f9")])
        #expect(plan(listing("", learner: false)).steps == [.remove(id: "f9")])
        seen = seen.with { record in
            record.allocateMember(in: Orders.slot(8, block: 4_984))
            record.update("orders-4") { member in
                member.id = "f9"
                member.departure = MemberRemoval(.dataLost, "", at: t)
            }
            record.forget("orders-4")
        }
        #expect(plan(listing("", learner: true)).steps == [.remove(id: "f9")])
    }

    @Test func `rule 6: an unmanaged member that never started is removed after replaceAfter`() {
        var seen = Orders.healthy()
        seen.memberList?.entries.append(.init(id: "f9", name: "", isLearner: true))
        seen.unmanagedSince = ["f9": seen.now.monotonic - .seconds(299)]
        #expect(plan(seen).steps.isEmpty)
        seen.unmanagedSince = ["f9": seen.now.monotonic - .seconds(300)]
        #expect(plan(seen).steps == [.remove(id: "f9")])
        seen.memberList?.entries[3].name = "somebody"
        #expect(plan(seen).steps.isEmpty)
    }

    @Test func `rule 17: a learner that makes no progress is marked for removal`() {
        // A snapshot transfer may take long, and a restart would lose it.
        let copying = Orders.voters(3, learner: true)
            .hanging(3, for: .seconds(900), restarted: true)
        func stalled(_ seconds: Int64) -> Plan {
            var seen = copying.with(3) { member in
                member.stalledSince = Orders.now.monotonic - .seconds(seconds)
            }
            seen.spec.replicas = 4
            return plan(seen)
        }
        #expect(stalled(599).steps.isEmpty && stalled(599).waitingFor == "orders-3 to catch up")
        #expect(stalled(600).steps.map(\.description) == ["mark orders-3 for removal"])
    }

    @Test func `rule 17: a learner that makes no progress is not removed if it has caught up`() {
        var seen = Orders.voters(3, learner: true).with(3) { member in
            member.servingSince = Orders.now.monotonic - .seconds(1)
            member.stalledSince = Orders.now.monotonic - .seconds(9000)
            member.probe.appliedIndex = 7
        }.with(1) { $0.probe.appliedIndex = 7 }
        seen.spec.replicas = 4
        #expect(plan(seen).waitingFor == "orders-3 to stay healthy for 3s")
        seen = seen.with(1) { $0.probe.appliedIndex = 8 }
        #expect(plan(seen).steps.map(\.description) == ["mark orders-3 for removal"])
    }

    @Test func `rule 13: no member's removal begins while another member is restarting`() {
        let seen = Orders.voters(5).with { record in
            record.update("orders-0") {
                $0.departure = MemberRemoval(.dataDiffers, "it differs", at: Orders.now.wall)
            }
        }
        #expect(plan(seen).steps.map(\.description) == ["transfer leadership to orders-1"])
        let stopping = seen.with(4) { member in
            member.probe = Probe(.unreachable)
            member.isStopping = true
        }
        #expect(plan(stopping).steps == [.restart(member: "orders-4")])
        let starting = stopping.with(4) { $0.isStopping = false }
        #expect(plan(starting).steps.isEmpty)
        #expect(plan(starting).notes.contains { $0.reason == .departureHeld })
    }

    @Test func `with auth enabled, a learner is restarted after its snapshot, before promotion`() {
        func joining(applied: UInt64, hasUsers: Bool) -> Observation {
            var seen = Orders.voters(3, learner: true).with(3) { $0.probe.appliedIndex = applied }
            for index in 0..<3 {
                seen.members[index].probe.hasUsers = hasUsers
                seen.members[index].probe.appliedIndex = 1000
            }
            seen.spec.replicas = 4
            return seen
        }
        let vote = [Step.promote(member: "orders-3")]
        #expect(plan(joining(applied: 990, hasUsers: false).verified).steps == vote)
        // The snapshot is still being transferred.
        #expect(plan(joining(applied: 0, hasUsers: true).verified).steps == vote)
        let seen = joining(applied: 990, hasUsers: true)
        #expect(plan(seen).steps == [.restart(member: "orders-3")])
        let again = seen.with(3) { member in
            let exit = ExitHistory.Exit(cause: .stopped, at: seen.now.monotonic, witnessed: true)
            member.exits.record(exit, served: true, ranFor: .seconds(1))
        }
        #expect(plan(again.verified).steps == vote)
    }

    @Test func `rule 6: a learner whose MemberAdd response was lost is not treated as unmanaged`() {
        // The response was lost, and then the cluster was paused for a long time.
        var seen = Orders.joining()
        seen.spec.replicas = 4
        seen.memberList?.entries[3].name = ""
        seen.unmanagedSince = ["f3": .zero]
        #expect(plan(seen).steps == [.recordLearner(member: "orders-3", id: "f3")])
    }

    @Test func `a member that reports another cluster ID is ignored when finding the leader`() {
        let seen = Orders.healthy().with(0) { member in
            member.probe.clusterID = "bad"
            member.probe.leaderID = "f77"
            member.probe.revision = 1_000_000
        }
        #expect(seen.leaderID == seen.known.members[0].id)
        #expect(seen.serving.map(\.name) == ["orders-1", "orders-2"])
        let status = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(status.revision == 5 && status.readyReplicas == 2)
    }

    @Test func `rule 17: a dead voter is removed before a learner is promoted`() {
        var seen = Orders.voters(3, learner: true).lost(1)
        seen.spec.replicas = 4
        #expect(plan(seen).steps.map(\.description) == ["mark orders-1 for removal"])
    }

    @Test
    func `rule 18: a scale-down removes a hung member first, else the highest-numbered follower`() {
        var seen = Orders.voters(5)
        seen.spec.replicas = 3
        seen.comparisons = [hashes(of: seen)]
        #expect(plan(seen).steps.map(\.description) == ["mark orders-4 for removal"])
        let dead = seen.hanging(2, for: .seconds(3))
        #expect(plan(dead).steps.map(\.description) == ["mark orders-2 for removal"])
        var two = Orders.voters(2)
        two.spec.replicas = 1
        #expect(plan(two.verified).steps.map(\.description) == ["mark orders-1 for removal"])
        let last = two.members.indices.reduce(two) { seen, index in
            seen.with(index) { $0.probe.leaderID = two.known.members[1].id }
        }
        #expect(plan(last.verified).steps.map(\.description) == ["mark orders-0 for removal"])
    }

    /// A comparison of all members, in which the given ones have a different hash.
    private func hashes(
        of seen: Observation,
        differing: Set<String> = [],
        before: Duration = .zero
    ) -> HashComparison {
        let answers = seen.members.map { member in
            let hash: UInt32 = differing.contains(member.name) ? 7 : 1
            return (member.name, HashComparison.Answer(hash: hash, compactRevision: 0))
        }
        return HashComparison(
            at: seen.now.monotonic - before,
            revision: 5,
            answers: Dictionary(uniqueKeysWithValues: answers)
        )
    }

    @Test func `a scale-down compares hashes first, and removes members whose data differs`() {
        var seen = Orders.voters(5)
        seen.spec.replicas = 2
        #expect(plan(seen).steps == [.compareHashes])
        seen.comparisons = [hashes(of: seen, before: .seconds(11))]
        #expect(plan(seen).steps == [.compareHashes])
        // Members that differ are removed first, even while replacements are held back.
        let two: Set = ["orders-0", "orders-1"]
        seen.comparisons = [.seconds(3), .seconds(1)].map {
            hashes(of: seen, differing: two, before: $0)
        }
        var held = seen
        held.fleet.replacing = FleetObservation.mostReplacing
        let first = plan(held).steps.map(\.description)
        #expect(first == ["mark orders-0 for removal"] || first == ["mark orders-1 for removal"])
        // With hash checks disabled, no comparison is made.
        seen.comparisons = []
        seen.spec.maintenance.hashCheck = .zero
        #expect(plan(seen).steps.map(\.description) == ["mark orders-4 for removal"])
    }

    /// `simulate --world operators --seed 7370`
    @Test func `rule 18: a scale-down removes a stopped member before one that missed a probe`() {
        var seen = Orders.voters(5).hanging(4, for: .seconds(1))
            .ended(1, .stopped).with(1) { $0.directory = .unknown("the disk is not mounted") }
        seen.spec.replicas = 4
        #expect(plan(seen.verified).steps.map(\.description) == ["mark orders-1 for removal"])
    }

    @Test func `rule 13: a member that only missed a probe is not removed while another is down`() {
        var seen = Orders.voters(5).hanging(1, for: .seconds(1)).with { record in
            record.update("orders-4") { $0.departure = MemberRemoval(.scaledDown, "", at: t) }
        }
        seen.spec.replicas = 4
        #expect(plan(seen.hanging(4, for: .seconds(1))).steps.isEmpty)
        #expect(plan(seen.lost(4)).steps == [.remove(id: "f4")])
    }

    @Test func `rule 18: no member is removed if the remaining voters would have no quorum`() {
        // Removing an unhealthy voter leaves four, of which three serve.
        var seen = Orders.voters(5).hanging(0, for: .seconds(3)).hanging(1, for: .seconds(3))
        seen.spec.replicas = 3
        #expect(plan(seen.verified).steps.map(\.description) == ["mark orders-1 for removal"])
        seen = seen.hanging(2, for: .seconds(3))
        #expect(plan(seen).steps.isEmpty)
    }

    @Test func `a leader that is being removed transfers leadership first`() {
        let seen = Orders.healthy().with { record in
            record.update("orders-0") { $0.departure = MemberRemoval(.dataDiffers, "", at: t) }
        }.with(2) { $0.probe.appliedIndex = 9 }
        #expect(plan(seen).steps == [.moveLeader(to: "orders-2")])
    }

    @Test func `a reverted scale-down keeps a member that is still in the member list`() {
        let seen = Orders.healthy().with { record in
            record.update("orders-2") { $0.departure = MemberRemoval(.scaledDown, "", at: t) }
        }
        #expect(plan(seen).steps == [.cancelRemoval(member: "orders-2")])
        var gone = seen
        gone.memberList?.entries.removeLast()
        #expect(plan(gone).steps == [.stop(members: ["orders-2"])])
    }

    @Test(arguments: 1...9) func `scaling between any two sizes begins with exactly one step`(
        wanted: Int
    ) {
        for count in 1...9 where count != wanted {
            var seen = Orders.voters(count)
            seen.spec.replicas = wanted
            let plan = plan(seen)
            #expect(plan.steps.count == 1, "\(count) to \(wanted)")
            #expect(plan.steps.first == .allocateMember || count > wanted)
            #expect(plan.notes.map(\.reason) == [.scaling])
        }
    }

    @Test func `a scale-down is canceled if another member fails first`() {
        var seen = Orders.voters(3).with { record in
            record.update("orders-2") {
                $0.departure = MemberRemoval(.scaledDown, "", at: Orders.now.wall)
            }
        }
        seen.spec.replicas = 2
        seen.members[1].probe.leaderID = seen.known.members[0].id
        #expect(plan(seen).steps == [.remove(id: seen.known.members[2].id ?? "")])
        let lost = seen.lost(1)
        #expect(plan(lost).steps == [.cancelRemoval(member: "orders-2")])
        let recalled = lost.with { $0.update("orders-2") { $0.departure = nil } }
        #expect(plan(recalled).steps.map(\.description) == ["mark orders-1 for removal"])
        // A member that is only briefly unavailable is waited for.
        #expect(plan(seen.hanging(1, for: .seconds(1))).steps.isEmpty)
        let hanging = seen.hanging(1, for: .seconds(99), restarted: true)
        #expect(plan(hanging).steps == [.cancelRemoval(member: "orders-2")])
    }

    @Test func `rule 15: at most three failed learners are replaced per hour`() {
        func seen(given count: Int) -> Observation {
            var seen = Orders.voters(3, learner: true).lost(3, .damaged("crc"))
            seen.spec.replicas = 4
            return seen.with { record in
                for number in 0..<count {
                    record.allocateMember(in: Orders.slot(number, block: 4000))
                    let name = "orders-\(record.nextOrdinal - 1)"
                    record.update(name) { $0.departure = MemberRemoval(.dataDamaged, "", at: t) }
                    record.forget(name)
                }
            }
        }
        #expect(plan(seen(given: 2)).steps.map(\.description) == ["mark orders-3 for removal"])
        #expect(plan(seen(given: 3)).steps.isEmpty)
        let held = plan(seen(given: 3)).notes.last { $0.reason == .replacementHeld }
        #expect(held?.member == "orders-3")
    }
}
