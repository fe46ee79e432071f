import ClusterAPI
import ClusterModel
import Rules
import Testing

/// Members that run but do not serve, and members that fail to start.
@Suite struct HangTests {
    @Test func `a process that cannot be killed is reported, and does not block scaling`() {
        var seen = Orders.healthy().hanging(2, for: .seconds(200)).with(2) { member in
            member.isStopping = true
            member.killedAt = Orders.now.monotonic - .seconds(5)
        }
        #expect(plan(seen).steps == [.restart(member: "orders-2")])
        seen = seen.with(2) { $0.killedAt = Orders.now.monotonic - .seconds(100) }
        #expect(!plan(seen).steps.contains(.restart(member: "orders-2")))
        #expect(plan(seen).notes.contains { $0.reason == .processStuck })
        seen.spec.replicas = 4
        #expect(plan(seen).steps == [.allocateMember])
    }

    @Test func `a removed member that cannot be killed does not block its replacement`() {
        var seen = Orders.healthy().stuck(2).ended(1).with { record in
            record.update("orders-2") { member in
                let now = Orders.now.wall
                member.departure = MemberRemoval(.removed, "why", at: now, unlistedAt: now)
            }
        }
        seen.memberList?.entries.removeLast()
        #expect(plan(seen).steps == [.start(member: "orders-1", as: .existing)])
        seen.members[1] = Orders.healthy().members[1]
        #expect(plan(seen).steps == [.allocateMember])
    }

    @Test func `the down command stops the other members, and reports one that cannot be killed`() {
        var seen = Orders.healthy().with { $0.want(.down) }.stuck(2)
        #expect(plan(seen).steps == [.stop(members: ["orders-1"])])
        seen = seen.ended(1, .stopped)
        #expect(plan(seen).steps == [.stop(members: ["orders-0"])])
        seen = seen.ended(0, .stopped)
        #expect(plan(seen).steps.isEmpty && plan(seen).reason.contains("orders-2's process"))
    }

    @Test func `rule 16: a member that hangs is restarted once, then replaced`() {
        #expect(plan(Orders.healthy().hanging(1, for: .seconds(59))).steps.isEmpty)
        let hanging = Orders.healthy().hanging(1, for: .seconds(60))
        #expect(plan(hanging).steps == [.restart(member: "orders-1")])
        let again = Orders.healthy().hanging(1, for: .seconds(299), restarted: true)
        #expect(plan(again).steps.isEmpty)
        let given = Orders.healthy().hanging(1, for: .seconds(300), restarted: true)
        #expect(plan(given.verified).steps.map(\.description) == ["mark orders-1 for removal"])
    }

    @Test func `rule 16: a member's hang timeout starts only when quorum has returned`() {
        var seen = Orders.healthy().hanging(1, for: .seconds(99))
        seen.quorumSince = Orders.now.monotonic - .seconds(59)
        #expect(plan(seen).steps.isEmpty)
        seen.quorumSince = Orders.now.monotonic - .seconds(60)
        #expect(plan(seen).steps == [.restart(member: "orders-1")])
    }

    private func loading(for seconds: Int64, idleFor idle: Int64, restarted: Bool) -> Observation {
        Orders.healthy().hanging(1, for: .seconds(seconds), restarted: restarted).with(1) {
            $0.loadingAt = Orders.now.monotonic - .seconds(idle)
        }
    }

    @Test func `a member that is loading its data is neither restarted nor replaced`() {
        #expect(plan(loading(for: 900, idleFor: 59, restarted: false)).steps.isEmpty)
        #expect(plan(loading(for: 900, idleFor: 59, restarted: true)).steps.isEmpty)
    }

    @Test func `a member that has stopped loading its data is restarted, then replaced`() {
        let first = loading(for: 900, idleFor: 60, restarted: false)
        #expect(plan(first).steps == [.restart(member: "orders-1")])
        let second = loading(for: 900, idleFor: 60, restarted: true)
        #expect(plan(second.verified).steps.map(\.description) == ["mark orders-1 for removal"])
    }

    @Test(arguments: [false, true])
    func `a voter is left alone for as long as its snapshot advances`(restarted: Bool) {
        func receiving(idleFor idle: Int64) -> Observation {
            Orders.healthy().hanging(1, for: .seconds(9000), restarted: restarted).with(1) {
                $0.receivingAt = Orders.now.monotonic - .seconds(idle)
            }
        }
        #expect(plan(receiving(idleFor: 59)).steps.isEmpty)
        #expect(!plan(receiving(idleFor: 60).verified).steps.isEmpty)
        let loading = receiving(idleFor: 900).with(1) { $0.loadingAt = Orders.now.monotonic }
        #expect(plan(loading).steps.isEmpty)
    }

    @Test(arguments: [2, 3])
    func `a member's third snapshot in a row is reported`(count: Int) {
        let seen = Orders.healthy().hanging(1, for: .seconds(10)).with(1) { $0.snapshots = count }
        let note = plan(seen).notes.first { $0.reason == .repeatedSnapshots }
        #expect((note?.weight == .degraded && note?.member == "orders-1") == (count == 3))
    }

    @Test func `a member that stays busy for an hour without serving is restarted`() {
        #expect(plan(loading(for: 3659, idleFor: 0, restarted: false)).steps.isEmpty)
        let looping = loading(for: 3660, idleFor: 0, restarted: false)
        #expect(plan(looping).steps == [.restart(member: "orders-1")])
    }

    @Test func `rule 16: the restart of a hung member continues once the member is stopping`() {
        let seen = Orders.healthy().hanging(1, for: .seconds(2)).with(1) { $0.isStopping = true }
        #expect(plan(seen).steps == [.restart(member: "orders-1")])
    }

    @Test func `rule 16: no member is restarted while the others are not a quorum`() {
        let seen = Orders.healthy().hanging(1, for: .seconds(99)).hanging(2, for: .seconds(99))
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.map(\.reason).contains(.memberUnhealthy))
    }

    /// No member serves. The first has no leader, and the others have not responded for 99 s,
    /// although their ports accept connections.
    private func silence(_ count: Int) -> Observation {
        var seen = Orders.voters(count)
        seen.memberList = nil
        for index in 0..<count {
            seen = seen.hanging(index, for: .seconds(99)).with(index) { member in
                if index == 0 { member.probe = Probe(.noLeader) }
                if index > 0 { member.silentSince = member.failingSince }
            }
        }
        return seen
    }

    @Test func `rule 16: when no member serves, a reachable but unresponsive one is restarted`() {
        #expect(plan(silence(2)).steps == [.restart(member: "orders-1")])
        #expect(plan(silence(3)).steps == [.restart(member: "orders-1")])
        // This includes the only member of a cluster.
        var alone = Orders.voters(1).hanging(0, for: .seconds(60)).with(0) {
            $0.silentSince = $0.failingSince
        }
        alone.memberList = nil
        #expect(plan(alone).steps == [.restart(member: "orders-0")])
        let short = alone.with(0) { $0.silentSince = alone.now.monotonic - .seconds(59) }
        #expect(plan(short).steps.isEmpty)
        // It also includes a member that hangs before the cluster has ever served.
        #expect(
            plan(alone.with { $0.activity = .bootstrapping }).steps == [
                .restart(member: "orders-0")
            ]
        )
        // It may need a long time to read its data, so the timeout doubles with each restart.
        for (restarts, seconds) in [(1, 300), (2, 600), (3, 1200)] {
            for (early, steps) in [(1, []), (0, [Step.restart(member: "orders-0")])] {
                let again = alone.with(0) {
                    $0.failedRestarts = restarts
                    $0.silentSince = alone.now.monotonic - .seconds(seconds - early)
                }
                #expect(plan(again).steps == steps)
            }
        }
    }

    /// Every restored or recovered cluster is in this state for a while.
    @Test func `rule 16: a hung sole voter is restarted although its learner names it as leader`() {
        var seen = Orders.voters(1, learner: true).hanging(0, for: .seconds(60)).with(0) {
            $0.silentSince = $0.failingSince
        }
        seen.memberList = nil
        #expect(plan(seen).steps == [.restart(member: "orders-0")])
        #expect(seen.leaderID == nil)
    }

    /// `simulate --world operators --seed 71001079`: the restart restores quorum, and then the
    /// member without a WAL can be replaced.
    @Test func `rule 16: a member that hangs in bootstrap is restarted if another lost its WAL`() {
        let seen = silence(3).lost(2, .empty).with { $0.activity = .bootstrapping }
        #expect(plan(seen).steps == [.restart(member: "orders-1")])
    }

    @Test
    func `rule 16: a hung member being removed is restarted if its only peer has no leader`() {
        // `simulate --world operators`, seeds 1797800472 and 79008319: the other member has no
        // leader, so it may not know that the removal was committed.
        for unlistedAt in [nil, Timestamp(seconds: 1)] {
            let seen = silence(2).with { record in
                record.members[1].departure = MemberRemoval(
                    .scaledDown,
                    "another has joined for it",
                    at: Timestamp(seconds: 1),
                    unlistedAt: unlistedAt
                )
            }
            #expect(plan(seen).steps == [.restart(member: "orders-1")])
        }
    }

    @Test func `rule 16: a member on an unreachable host is not restarted, as it may be serving`() {
        // `simulate --world operators --seed 264`, and 18.
        var seen = silence(3)
        for index in 1..<3 { seen = seen.with(index) { $0.silentSince = nil } }
        #expect(plan(seen).steps.isEmpty)
        var suspicious = silence(3)
        suspicious.fleet.suspicion = "9 of 12 members ceased to answer at one time"
        #expect(plan(suspicious).steps.isEmpty)
    }

    @Test func `rules 13 and 16: two members are never restarted at once`() {
        let seen = silence(5)
        #expect(plan(seen).steps == [.restart(member: "orders-1")])
        for time in [Duration.seconds(1), .seconds(59)] {
            #expect(plan(seen.hanging(1, for: time, restarted: true)).steps.isEmpty)
        }
        let first = seen.hanging(1, for: .seconds(60), restarted: true)
        #expect(plan(first).steps == [.restart(member: "orders-2")])
        // This holds even if a quorum serves without both.
        let five = Orders.voters(5).hanging(3, for: .seconds(99))
        #expect(plan(five).steps == [.restart(member: "orders-3")])
        let back = five.hanging(4, for: .seconds(5), restarted: true)
        #expect(plan(back).steps.isEmpty)
        // No member is marked for replacement during a restart either.
        let given = Orders.voters(5).hanging(3, for: .seconds(300), restarted: true)
        #expect(plan(given.verified).steps.map(\.description) == ["mark orders-3 for removal"])
        let held = plan(given.hanging(4, for: .seconds(5), restarted: true))
        #expect(held.steps.isEmpty && held.notes.map(\.reason).contains(.replacementHeld))
        // The same applies while another member ignores a request to stop.
        let ending = given.hanging(4, for: .seconds(90)).with(4) { $0.isStopping = true }
        #expect(plan(ending).steps == [.restart(member: "orders-4")])
        // It also applies while another member was stopped recently and has not started yet.
        for (seconds, isHeld) in [(59, true), (60, false)] {
            let away = five.ended(4).with(4) { member in
                member.stoppedAt = five.now.monotonic - .seconds(seconds)
                member.directory = .unknown("EIO")
            }
            #expect(plan(away).steps == (isHeld ? [] : [.restart(member: "orders-3")]))
        }
    }

    @Test func `rule 13: a member in restart backoff does not block a recovery`() {
        // A majority has lost its data, and the member with data fails at every start.
        var seen = Orders.healthy().lost(0).lost(1).ended(2)
        seen.memberList = nil
        for _ in 0..<9 {
            let exit = ExitHistory.Exit(
                cause: .failed(code: 1, lastWords: ""),
                at: seen.now.monotonic,
                witnessed: true
            )
            seen = seen.with(2) { $0.exits.record(exit, served: false, ranFor: .zero) }
        }
        seen.quorumLostSince = .zero
        #expect(plan(seen).steps == [.rebuild(.beginRecovery)])
        // With nothing else to do, the plan waits for that start.
        seen = Orders.healthy().with(2) { $0.exits = seen.members[2].exits }
        seen = seen.with(2) { member in
            member.process = .none
            member.probe = Probe(.exited)
        }
        #expect(plan(seen).waitingFor == "orders-2's restart backoff to expire")
    }

    @Test
    func `rule 16: no member is restarted or replaced when most probes fail at the same time`() {
        var seen = Orders.healthy().hanging(1, for: .seconds(999), restarted: true)
        seen.fleet.suspicion = "9 of 12 members ceased to answer at one time"
        #expect(plan(seen).steps.isEmpty)
        seen = seen.with(1) { $0.failedRestarts = 0 }
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.last?.reason == .observerSuspect)
    }

    @Test func `rule 16: a member that denies the operator access is not treated as dead`() {
        let seen = Orders.healthy().hanging(1, for: .seconds(999), restarted: true)
            .with(1) { $0.probe = Probe(.denied) }
        #expect(plan(seen).steps.isEmpty)
    }
}
