import ClusterAPI
import ClusterModel
import Rules
import Testing

/// A member that is out of reach has not lost its data, and may still be running.
@Suite struct UnreachableMemberTests {
    @Test func `a bootstrap waits until the operator can reach every member`() {
        let planned = Orders.record(.planned, launched: false)
        let seen = Orders.cluster(planned, directory: .gone, running: false)
        let plan = plan(seen.unreachable(1, for: .zero, isTransient: true))
        #expect(plan.steps.isEmpty && plan.phase == .bootstrapping)
        #expect(plan.notes.map(\.reason) == [.memberPending])
    }

    @Test func `an unreachable voter is replaced after replaceAfter, and not before`() {
        let early = plan(Orders.healthy().unreachable(2, for: .seconds(299)).verified)
        #expect(early.steps.isEmpty)
        #expect(early.notes.map(\.message) == ["orders-2: its node is not ready"])
        let late = plan(Orders.healthy().unreachable(2, for: .seconds(300)).verified)
        #expect(late.steps.map(\.kind) == ["MarkForRemoval"])
    }

    @Test func `a member's clock restarts when an excused wait ends, or a rollback begins`() {
        func isReplaced(_ change: (inout MemberObservation) -> Void) -> Bool {
            let seen = Orders.healthy().unreachable(2, for: .seconds(3000)).with(2, change)
            return plan(seen.verified).steps.map(\.kind) == ["MarkForRemoval"]
        }
        let (now, healing) = (Orders.now.monotonic, ClusterSpec().healing)
        #expect(!isReplaced { $0.excusedUntil = now - .seconds(299) })
        #expect(isReplaced { $0.excusedUntil = now - .seconds(300) })
        let allowed = healing.nodeTimeout + healing.replaceAfter
        #expect(!isReplaced { $0.rolledBackAt = now - allowed + .seconds(1) })
        #expect(isReplaced { $0.rolledBackAt = now - allowed })
    }

    @Test func `a wiped volume is replaced within the hour, unless it is a successor's`() {
        var record = ClusterRecord(
            cluster: EtcdCluster(metadata: Metadata(name: "orders")),
            uid: "u1",
            token: "t",
            slots: (0..<3).map { .init(member: "orders-\($0)", domain: "d.svc") },
            source: "test"
        )
        record.activity = .serving
        record.update("orders-0") {
            $0.departure = MemberRemoval(.dataLost, "", at: Orders.now.wall)
        }
        record.forget("orders-0")
        record.allocateMember(in: .init(member: "orders-3", domain: "d.svc"))
        record.update("orders-3") { ($0.id, $0.isVoter) = ("f3", true) }
        for index in 0..<3 {
            (record.members[index].launched, record.members[index].hasLog) = (true, true)
        }
        func isReplaced(_ index: Int, _ cause: UnavailableReason.Cause?) -> Bool {
            let seen = Orders.cluster(record).unreachable(index, for: .seconds(300), cause: cause)
            return plan(seen.verified).steps.map(\.kind) == ["MarkForRemoval"]
        }
        #expect(isReplaced(1, .blank))
        #expect(!isReplaced(2, .blank))
        // Its volume cannot be mounted.
        #expect(!isReplaced(1, .podCannotRun))
    }

    @Test func `an OOM-killed member is reported, and never replaced`() {
        let seen = Orders.healthy().unreachable(2, for: .seconds(900), cause: .outOfMemory)
        let plan = plan(seen.verified)
        #expect(plan.steps.isEmpty)
        #expect(plan.notes.map(\.reason) == [.outOfMemory])
    }

    @Test func `a member whose name does not resolve is neither restarted nor replaced`() {
        let seen = Orders.healthy().hanging(2, for: .seconds(900), restarted: true)
        let plan = plan(seen.with(2) { $0.isNameResolved = false }.verified)
        #expect(plan.steps.isEmpty && plan.notes.map(\.reason) == [.nameUnresolved])
    }

    @Test
    func `quorum recovery is canceled if a member's data may still exist, unless the API is down`()
    {
        func next(_ cause: UnavailableReason.Cause?) -> Plan {
            var seen = Orders.healthy().ended(0).lost(1).unreachable(2, for: .zero, cause: cause)
                .with {
                    $0.advance(
                        .beginSwitch(Recovery(why: "a majority is lost", at: Orders.now.wall))
                    )
                }
            seen.memberList = nil
            return plan(seen)
        }
        #expect(next(.unconfirmed).steps.isEmpty)
        #expect(next(nil).steps == [.rebuild(.cancelRecovery)])
        #expect(next(nil).reason == "the data of orders-2 is not known to be lost")
    }

    @Test func `an update is rolled back if the new Pod cannot read the volume`() {
        var cluster = DryRun()
        cluster.edit { $0.pod.labels = ["user": "other"] }
        while cluster.record.members[2].next == nil { _ = cluster.turn() }
        func next(after duration: Duration) -> [String] {
            let seen = cluster.seen.ended(2).with(2) { member in
                member.directory = .unknown("permission denied")
                member.unservedSince = cluster.seen.now.monotonic - duration
            }
            return plan(seen).steps.map(\.kind)
        }
        #expect(next(after: .seconds(59)).isEmpty)
        #expect(next(after: .seconds(60)) == ["RollBackMember"])
    }

    @Test(arguments: [true, false])
    func `a member's disk error rolls back an update only if the update changed its Pod`(
        changesPod: Bool
    ) {
        var cluster = DryRun()
        cluster.edit { spec in
            spec.settings.snapshotCount = 77
            if changesPod { spec.pod.labels = ["user": "other"] }
        }
        while cluster.record.members[2].lastGood == nil { _ = cluster.turn() }
        var seen = cluster.seen
        for _ in 0..<4 { seen = seen.ended(2, .diskFailure("permission denied"), served: false) }
        #expect(plan(seen).steps.map(\.kind).contains("RollBackMember") == changesPod)
    }

    @Test(arguments: [UnavailableReason.Cause.outOfMemory, .podCannotRun, nil])
    func `a spec.pod edit is applied to a member that is OOM-killed or whose Pod cannot run`(
        cause: UnavailableReason.Cause?
    ) {
        var cluster = DryRun()
        cluster.edit { $0.pod.labels = ["fixed": "true"] }
        while cluster.record.rollout == nil { _ = cluster.turn() }
        let seen = cluster.seen.unreachable(2, for: .seconds(60), cause: cause)
        let expected: [Step] =
            cause == nil ? [] : [.reconfigure(member: "orders-2", keepsEngine: true)]
        #expect(plan(seen).steps == expected)
    }

    @Test
    func `an unschedulable update is rolled back after 10 minutes, a spec revert or quorum loss`() {
        var cluster = DryRun()
        cluster.edit { $0.pod.nodeSelector = ["pool": "new"] }
        while cluster.record.members[2].next == nil { _ = cluster.turn() }
        func seen(after seconds: Int) -> Observation {
            cluster.seen.unreachable(2, for: .seconds(seconds), awaits: .node)
        }
        let waiting = plan(seen(after: 599))
        #expect(waiting.steps.isEmpty)
        #expect(waiting.notes.contains { $0.message.contains("up to 10m for an autoscaler") })
        var reverted = seen(after: 60)
        reverted.spec.pod.nodeSelector = [:]
        let down = seen(after: 60).unreachable(1, for: .seconds(5))
        for given in [seen(after: 600), reverted, down] {
            #expect(plan(given).steps.map(\.kind) == ["RollBackMember"])
        }
    }

    @Test(arguments: [(UnavailableReason.Awaited.volume, 600), (.node, 300)])
    func `a volume that is being detached delays a replacement`(
        awaited: UnavailableReason.Awaited,
        limit: Int
    ) {
        func steps(after seconds: Int) -> [String] {
            let seen = Orders.healthy().unreachable(2, for: .seconds(seconds), awaits: awaited)
            return plan(seen.verified).steps.map(\.kind)
        }
        #expect(steps(after: limit - 1).isEmpty)
        #expect(steps(after: limit) == ["MarkForRemoval"])
    }

    @Test(arguments: [true, false])
    func `repeated member removals that no user requested cause a warning`(isRequested: Bool) {
        let seen = Orders.voters(5).with { record in
            var departure = MemberRemoval(.removed, "", at: Orders.now.wall)
            departure.isRequested = isRequested ? true : nil
            for name in ["orders-3", "orders-4"] {
                record.update(name) { $0.departure = departure }
            }
            record.forget("orders-4")
        }
        let warnings = status(of: seen, plan: plan(seen), failure: nil, previous: nil).warnings
        let isReported = warnings?.contains { $0.contains("keeps removing members") } == true
        #expect(isReported != isRequested)
    }

    @Test func `reapplying a manifest after a kubectl rollout restart starts no second rollout`() {
        var cluster = EtcdCluster(metadata: Metadata(name: "orders"))
        cluster.spec.restartedAt = "1"
        let slots = [ClusterRecord.Slot(member: "orders-0", domain: "d.svc")]
        var record = ClusterRecord(cluster: cluster, uid: "u", token: "t", slots: slots, source: "")
        func apply(_ value: String?) -> String? {
            cluster.spec.restartedAt = record.restartedAt(declared: value)
            record.accept(cluster)
            return cluster.spec.restartedAt
        }
        let (first, second) = ("2027-01-01T00:00:00Z", "2027-01-02T00:00:00Z")
        let accepted = ["2", "1", first, second, "1", nil, "3"].map(apply)
        #expect(accepted == ["2", "1", first, second, second, second, "3"])
    }

    @Test func `an unreachable removed member is cleaned up without being stopped`() {
        var seen = Orders.healthy().unreachable(2, for: .seconds(400)).with { record in
            record.update("orders-2") {
                $0.departure = MemberRemoval(.unhealthy, "", at: Orders.now.wall)
            }
        }
        seen.memberList?.entries.removeLast()
        #expect(plan(seen).steps == [.trash(member: "orders-2")])
    }

    @Test func `an unreachable majority never triggers a recovery`() {
        var seen = Orders.healthy().unreachable(1, for: .seconds(900)).lost(2)
        seen.memberList = nil
        seen.quorumLostSince = .zero
        #expect(plan(seen).steps.isEmpty)
    }

    @Test
    func `quorum recovery picks no member to recover from while another may still be running`() {
        var seen = Orders.voters(5).ended(0).unreachable(1, for: .seconds(900))
            .lost(2).lost(3).lost(4).withWALs()
            .with {
                $0.advance(.beginSwitch(Recovery(why: "a majority is lost", at: Orders.now.wall)))
            }
        seen.memberList = nil
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).waitingFor == "orders-1 to be reachable")
    }

    @Test func `a new member is not added as a learner while it is unreachable`() {
        var seen = Orders.joining().unreachable(3, for: .seconds(900)).verified
        seen.spec.replicas = 4
        #expect(plan(seen).steps.isEmpty)
    }

    @Test func `a Pod edit is applied to a new member that cannot be scheduled`() {
        var seen = Orders.joining().unreachable(3, for: .seconds(900)).verified
        seen.spec.replicas = 4
        seen.spec.pod.nodeSelector = ["disk": "ssd"]
        #expect(plan(seen).steps.map(\.kind) == ["BeginRollout"])
        let target = seen.known.target(for: seen.spec)
        let rollout = Rollout(target: target, goal: target, program: "a", sha256: "")
        seen = seen.with { $0.rollout = rollout }
        #expect(seen.view.specForNewMembers.pod == seen.spec.pod)
    }

    @Test func `a Pod edit is applied to a cluster that never bootstrapped`() {
        let planned = Orders.record(.planned, launched: false)
        var seen = Orders.cluster(planned, directory: .gone, running: false)
        seen.spec.pod.nodeSelector = ["disk": "ssd"]
        #expect(plan(seen.unreachable(1, for: .seconds(900))).steps == [.allocate(members: 3)])
    }

    @Test
    func `a rollout halts if the new member's image is missing, but not if it is unreachable`() {
        var seen = Orders.joining().unreachable(3, for: .seconds(90)).with { record in
            var target = record.applied
            target.spec.engine = .etcd(version: "3.5", binary: "", image: "etcd")
            record.rollout = Rollout(target: target, goal: target, program: "p", sha256: "s")
            let embedded = ["--compatibility=3.5"]
            record.members[0].launch = MemberLaunchConfig(
                program: "a",
                sha256: "",
                arguments: embedded
            )
            record.members[3].launch = nil
        }
        #expect(!plan(seen).steps.map(\.kind).contains("HaltRollout"))
        var absence = UnavailableReason("no such image", isTransient: false)
        absence.blamesConfiguration = true
        seen.members[3].directory = .unreachable(absence)
        #expect(plan(seen).steps.map(\.kind) == ["HaltRollout"])
    }

    @Test func `a cluster is not Ready until clients can reach its voters`() {
        func ready(_ seen: Observation) -> Condition? {
            status(of: seen, plan: plan(seen), failure: nil, previous: nil).condition(.ready)
        }
        #expect(ready(Orders.healthy())?.status == .true)
        let pending = Orders.healthy().with(1) { $0.receivesClients = false }
        #expect(ready(pending)?.reason == "MemberPending")
    }

    @Test func `a recovered cluster's first member gets its own host name`() {
        let slots = (0..<3).map { ClusterRecord.Slot(member: "orders-\($0)", domain: "d.svc") }
        let cluster = EtcdCluster(metadata: Metadata(name: "orders"))
        let record = ClusterRecord(cluster: cluster, uid: "u", token: "t", slots: slots, source: "")
        let source = Recovery.Source(
            survivor: "orders-1",
            lastTerm: 1,
            lastIndex: 1,
            undecided: 0,
            token: "t2"
        )
        #expect(record.seeds(of: source)?.members[0].peerURL == "http://orders-3.d.svc:2380")
    }
}

extension Observation {
    func unreachable(
        _ index: Int,
        for duration: Duration,
        isTransient: Bool = false,
        cause: UnavailableReason.Cause? = nil,
        awaits: UnavailableReason.Awaited? = nil
    ) -> Observation {
        var absence = UnavailableReason(
            "its node is not ready",
            isTransient: isTransient,
            cause: cause
        )
        absence.awaits = awaits
        return with(index) { member in
            member.process = .unreachable
            member.directory = .unreachable(absence)
            member.probe = Probe(.unreachable)
            member.servingSince = nil
            member.unservedSince = now.monotonic - duration
        }
    }
}
