import ClusterAPI
import ClusterModel
import Rules
import Testing

/// What an edit does to members that run.
@Suite struct RolloutTests {
    @Test func `no member is added until the sole member's update is confirmed healthy`() throws {
        var cluster = DryRun(replicas: 1)
        cluster.edit { $0.settings.snapshotCount = 77 }
        for _ in 0..<10 where cluster.record.members[0].lastGood == nil { _ = cluster.turn() }
        try #require(cluster.record.members[0].lastGood != nil)
        cluster.edit { $0.replicas = 3 }
        let done = cluster.settle()
        #expect(done.prefix { !$0.hasPrefix("allocate") }.contains("mark orders-0 as updated"))
        #expect(cluster.seen.serving.count == 3)
    }

    @Test func `a sole member whose new Pod is never ready is rolled back before a scale-up`()
        throws
    {
        var cluster = DryRun(replicas: 1)
        cluster.edit { $0.settings.snapshotCount = 77 }
        for _ in 0..<10 where cluster.record.members[0].lastGood == nil { _ = cluster.turn() }
        cluster.edit { $0.replicas = 3 }
        let now = cluster.seen.now.monotonic
        let seen = cluster.seen.with { $0.members[0].launch?.pod = ClusterSpec.Pod() }.with(0) {
            ($0.receivesClients, $0.podFault) = (false, "container exporter failed")
            $0.servingSince = now - .seconds(60)
        }
        try #require(seen.spec.replicas == 3)
        #expect(plan(seen).steps.map(\.kind) == ["RollBackMember"])
    }

    @Test func `rule 18: a rollout restarts members one at a time, the leader last`() {
        var cluster = DryRun()
        cluster.edit { $0.settings.snapshotCount = 77 }
        let done = cluster.settle()
        #expect(
            done == [
                "roll out generation 1",
                "restart orders-2 with the new configuration", "start orders-2",
                "compare the members' data hashes", "mark orders-2 as updated",
                "restart orders-1 with the new configuration", "start orders-1",
                "compare the members' data hashes", "mark orders-1 as updated",
                "transfer leadership to orders-1",
                "restart orders-0 with the new configuration", "start orders-0",
                "compare the members' data hashes", "mark orders-0 as updated",
                "complete the rollout",
            ]
        )
        #expect(cluster.flags("snapshot-count").allSatisfy { $0 == "--snapshot-count=77" })
        #expect(cluster.record.applied.spec.settings.snapshotCount == 77)
        #expect(cluster.mostAway == 1)
        #expect(plan(cluster.seen).phase == .running)
    }

    @Test func `rule 35: a requested restart moves every member to the new binary, once`() {
        var cluster = DryRun()
        cluster.edit { $0.restartedAt = "now" }
        // The rollout must not appear complete before it has begun.
        #expect(plan(cluster.seen).notes.contains { $0.reason == .rollingOut })
        let done = cluster.settle()
        #expect(done.count { $0.hasPrefix("start orders-") } == 3, "\(done)")
        #expect(cluster.record.members.allSatisfy { $0.launch?.program == "new" })
        #expect(cluster.mostAway == 1 && cluster.record.rollout == nil)
        // Any other edit keeps the binary.
        cluster.edit { $0.settings.snapshotCount = 77 }
        #expect(!cluster.settle().isEmpty)
        #expect(cluster.record.members.allSatisfy { $0.launch?.restartedAt == "now" })
    }

    @Test(arguments: 1...2)
    func `a small cluster restarts in place and keeps its endpoints`(replicas: Int) {
        var cluster = DryRun(replicas: replicas)
        let slots = cluster.record.slots
        cluster.edit { $0.settings.snapshotCount = 77 }
        let done = cluster.settle()
        #expect(cluster.record.slots == slots, "\(done)")
        #expect(cluster.mostAway == 1, "\(done)")
        let flags = cluster.flags("snapshot-count")
        #expect(flags.allSatisfy { $0 == "--snapshot-count=77" }, "\(done)")
        #expect(cluster.record.rollout == nil, "\(done)")
    }

    @Test(arguments: 1...2)
    func `a small cluster rolls back a configuration that fails or hangs`(replicas: Int) {
        var cluster = DryRun(replicas: replicas)
        cluster.flaw = { $0.arguments.contains("--nonsense=1") ? "no such flag" : nil }
        cluster.edit { $0.settings.extraArgs = [.init(name: "nonsense", value: "1")] }
        var hung = cluster
        let done = cluster.settle()
        #expect(cluster.seen.serving.count == replicas, "\(done)")
        #expect(cluster.record.rollout?.halted != nil, "\(done)")

        hung.flaw = { _ in nil }
        for _ in 0..<10 where hung.record.members.allSatisfy({ $0.lastGood == nil }) { hung.turn() }
        var seen = hung.seen.hanging(replicas - 1, for: .seconds(60))
        seen.memberList = nil
        // The operator may be the one that is cut off.
        #expect(plan(seen).steps.isEmpty)
        for index in 0..<replicas { seen.members[index].probe = Probe(.noLeader) }
        if replicas == 2 {
            // The other member may only be in an election.
            #expect(plan(seen).steps.isEmpty)
            seen = seen.hanging(0, for: .seconds(60)).with(0) { $0.probe = Probe(.noLeader) }
        }
        #expect(plan(seen).steps.map(\.kind) == ["RollBackMember"])
    }

    @Test func `a cluster grows to nine members and shrinks to one without an outage`() {
        var cluster = DryRun(replicas: 1)
        for wanted in [9, 1] {
            cluster.edit { $0.replicas = wanted }
            let done = cluster.settle()
            #expect(cluster.record.members.count == wanted, "\(done)")
            #expect(cluster.surprise == nil && cluster.mostAway == 0, "\(done)")
            let ports = cluster.record.slots.map(\.clientPort)
            #expect(Set(ports).count == wanted, "\(ports)")
        }
    }

    @Test func `a scale-down first removes the member that has lost its data`() {
        var cluster = DryRun(replicas: 4)
        // Another member has used up this hour's one replacement.
        cluster.seen = cluster.seen.lost(2).with { record in
            record.allocateMember(in: Orders.slot(7))
            record.update("orders-4") {
                $0.isVoter = true
                $0.departure = MemberRemoval(.dataLost, "", at: Orders.now.wall)
            }
            record.forget("orders-4")
        }
        cluster.edit { spec in
            spec.replicas = 2
            spec.settings.snapshotCount = 77
        }
        let done = cluster.settle()
        #expect(
            done.first { $0.hasSuffix(" for removal") } == "mark orders-2 for removal",
            "\(done)"
        )
        #expect(done.count { $0.hasPrefix("compare") } < 9, "\(done)")
        #expect(cluster.record.members.count == 2 && cluster.record.rollout == nil, "\(done)")
    }

    @Test
    func `changing spec.engine to upstream etcd replaces each member instead of restarting it`() {
        var cluster = DryRun()
        cluster.edit { $0.engine = .etcd(version: nil, binary: "/usr/bin/etcd") }
        let done = cluster.settle()
        #expect(cluster.record.members.map(\.ordinal) == [4, 5, 6], "\(done)")
        #expect(cluster.record.members.allSatisfy { $0.launch?.program == "new" })
        #expect(cluster.mostAway == 0)
        #expect(!done.contains { $0.hasSuffix("with the new configuration") })
    }

    @Test func `rule 22: incompatible heartbeat and election timeouts are changed in two stages`() {
        let slow = Duration.milliseconds(500)
        var cluster = DryRun()
        cluster.edit { spec in
            spec.settings.heartbeatInterval = slow
            spec.settings.electionTimeout = .seconds(5)
        }
        var pairs: Set<[String]> = []
        for _ in 0..<400 {
            for member in cluster.record.members {
                let launch = member.launch?.arguments ?? []
                pairs.insert(
                    launch.filter {
                        $0.hasPrefix("--heartbeat-interval") || $0.hasPrefix("--election-timeout")
                    }
                )
            }
            cluster.turn()
        }
        #expect(
            pairs == [
                ["--heartbeat-interval=100", "--election-timeout=1000"],
                ["--heartbeat-interval=100", "--election-timeout=5000"],
                ["--heartbeat-interval=500", "--election-timeout=5000"],
            ]
        )
        #expect(cluster.record.applied.spec.settings.heartbeatInterval == slow)
        #expect(cluster.record.rollout == nil)
        #expect(cluster.mostAway == 1)
    }

    @Test func `rule 18: a rollout restarts no member while the cluster has another problem`() {
        var cluster = DryRun()
        cluster.edit { $0.settings.snapshotCount = 77 }
        let begun = cluster.seen.with { record in
            record.rollout = Rollout(
                target: record.accepted,
                goal: record.accepted,
                program: "old",
                sha256: "old"
            )
        }
        func held(_ seen: Observation) -> String? {
            let plan = plan(seen)
            let isHarmless = plan.steps.allSatisfy { !$0.isDisruptive }
            #expect(isHarmless, "\(plan.steps)")
            return plan.notes.first { $0.reason == .rolloutHeld }?.message
        }
        #expect(plan(begun).steps == [.update(member: "orders-2")])
        #expect(
            held(begun.hanging(1, for: .seconds(1)))?.contains("all voters to be healthy") == true
        )
        var suspicious = begun
        suspicious.fleet.suspicion = "too many"
        #expect(held(suspicious)?.contains("too many") == true)
        var corrupt = begun
        corrupt.alarms = [Alarm(.corrupt, memberID: "1")]
        #expect(plan(corrupt).steps == [.compareHashes])
        var leaderless = begun
        for index in 0..<3 { leaderless.members[index].probe.leaderID = nil }
        #expect(held(leaderless)?.contains("a leader") == true)
        var unknown = begun
        unknown.memberList = nil
        #expect(held(unknown)?.contains("quorum") == true)
        var alarmed = begun
        alarmed.alarms = [Alarm(.corrupt, memberID: "1")]
        alarmed.comparisons = [comparison(6, [7, 7, 0]), comparison(1, [7, 7, 0])]
        #expect(held(alarmed)?.contains("the CORRUPT alarm") == true)
        var joining = begun
        joining.memberList?.entries.append(
            .init(id: "f9", name: "", isLearner: true, peerURLs: ["http://127.0.0.1:5001"])
        )
        #expect(held(joining)?.contains("a membership change") == true)
        let misplaced = begun.ended(1).with(1) { $0.directory = .foreign("it is another's") }
        #expect(held(misplaced)?.contains("the problem with orders-1") == true)
    }

    @Test func `under NOSPACE, a raised quota is rolled out instead of compacting history`() {
        var cluster = DryRun()
        for index in 0..<3 { cluster.seen.members[index].probe.dbSize = 9 << 30 }
        cluster.seen.alarms = [Alarm(.noSpace, memberID: "1")]
        cluster.edit { $0.storage.quota = Quantity(bytes: 16 << 30) }
        var done: [Step] = []
        for _ in 0..<300 { done += cluster.turn().steps }
        #expect(cluster.record.applied.spec.storage.quota == Quantity(bytes: 16 << 30))
        #expect(!done.contains(.compact))
        #expect(done.contains { if case .disarm = $0 { true } else { false } })
    }

    /// A member without data can change its engine at the same time.
    @Test(arguments: [ClusterSpec().engine, .etcd(version: nil, binary: "/bin/etcd")])
    func `a member that cannot start with its flags gets the corrected ones`(
        engine: ClusterSpec.Engine
    ) {
        var cluster = DryRun()
        cluster.flaw = { $0.arguments.contains("--nonsense=1") ? "no such flag" : nil }
        cluster.seen = cluster.seen.with { record in
            record.activity = .bootstrapping
            record.applied.spec.settings.extraArgs = [.init(name: "nonsense", value: "1")]
            record.accepted = record.applied
            for member in record.members {
                record.update(member.name) { member in
                    member.launch?.arguments.append("--nonsense=1")
                    (member.launched, member.hasLog) = (false, false)
                }
            }
        }
        cluster.seen.spec = cluster.record.accepted.spec
        for index in 0..<3 {
            cluster.seen.members[index].directory = .empty
            for _ in 0..<2 {
                cluster.seen = cluster.seen.ended(index, .configuration("no flag"), served: false)
                cluster.seen.members[index].exits.record(
                    .init(
                        cause: .configuration(""),
                        at: cluster.seen.now.monotonic,
                        witnessed: true
                    ),
                    served: false,
                    ranFor: .zero
                )
            }
        }
        cluster.seen.memberList = nil
        cluster.edit {
            $0.settings.extraArgs = []
            $0.engine = engine
        }
        var done: [Step] = []
        for _ in 0..<100 { done += cluster.turn().steps }
        #expect(done.contains(.reconfigure(member: "orders-0")), "\(done)")
        #expect(cluster.seen.serving.count == 3, "\(done)")
        #expect(cluster.record.activity.hasBootstrapped, "\(done)")
        #expect(cluster.record.rollout == nil, "\(done)")
    }

    @Test
    func `correcting a member's flags does not switch it between etcd and etcd-member`() {
        var record = Orders.record(.serving)
        let flags = MemberFlags(record: record, spec: record.applied.spec)
        let right = MemberLaunchConfig(
            program: "/bin/own",
            sha256: "0",
            arguments: flags.arguments(record.members[0])
        )
        record.members[0].launch = right
        record.members[0].launch?.arguments.append("--nonsense=1")
        var target = record.applied
        target.spec.engine = .etcd(version: nil, binary: "/bin/etcd")
        record.rollout = Rollout(
            target: target,
            goal: target,
            program: "/bin/etcd",
            sha256: "1"
        )
        #expect(record.reconfiguredLaunch(of: record.members[0], keepsEngine: true) == right)
        // An engine change that was reverted midway leaves members of both engines.
        record.applied = target
        #expect(record.reconfiguredLaunch(of: record.members[0], keepsEngine: true) == right)
        let other = record.reconfiguredLaunch(of: record.members[0], keepsEngine: false)
        #expect(other?.program == "/bin/etcd")
        record.reconfigure(record.members[0], keepsEngine: true)
        #expect(record.members[0].launch == right)
    }

    @Test(arguments: [Activity.bootstrapping, .serving])
    func `correcting a failed member's flags marks the new spec as applied only during bootstrap`(
        phase: Activity
    ) {
        var record = Orders.record(phase)
        record.members[0].launch = MemberLaunchConfig(
            program: "/bin/old",
            sha256: "0",
            arguments: []
        )
        var target = record.applied
        target.spec.settings.snapshotCount = 77
        record.rollout = Rollout(target: target, goal: target, program: "/bin/x", sha256: "1")
        record.reconfigure(record.members[0])
        #expect(record.members[0].launch?.program == "/bin/x")
        #expect((record.applied == target) == (phase == .bootstrapping))
    }

    /// After a restore the sole member keeps its working configuration, while the record may still
    /// have an applied spec that no member runs.
    @Test func `new members join with the edited spec if the previous spec has an invalid flag`() {
        var cluster = DryRun(replicas: 1)
        cluster.flaw = { $0.arguments.contains("--nonsense=1") ? "no such flag" : nil }
        cluster.seen = cluster.seen.with {
            $0.applied.spec.settings.extraArgs = [.init(name: "nonsense", value: "1")]
        }
        cluster.edit {
            $0.replicas = 3
            $0.settings.snapshotCount = 77
        }
        let done = cluster.settle()
        let flags = cluster.flags("snapshot-count")
        #expect(flags == Array(repeating: "--snapshot-count=77", count: 3), "\(done)")
    }

    @Test func `a change of address or ports replaces the members one at a time`() {
        for network in [
            ClusterSpec.Network(basePort: 30_000), .init(address: "127.0.0.2"),
            .init(address: "::1", basePort: 31_000),
        ] {
            var cluster = DryRun()
            cluster.edit { $0.network = network }
            let done = cluster.settle()
            let slots = cluster.record.members.map(\.slot)
            let block = network.basePort == 0 ? 23_790 : network.basePort
            #expect(slots.allSatisfy { $0.address == network.address }, "\(done)")
            #expect(slots.allSatisfy { $0.block == block } && slots.count == 3, "\(done)")
            #expect(cluster.mostAway == 0 && cluster.record.rollout == nil, "\(done)")
            #expect(plan(cluster.seen).phase == .running)
            // Omitting the base port, or stating the current one, changes nothing.
            for base in [0, block] {
                cluster.edit { $0.network.basePort = base }
                #expect(cluster.settle().isEmpty)
            }
        }
    }

    @Test func `rule 36: members are spread over storage.paths, and move there one at a time`() {
        var cluster = DryRun()
        cluster.edit { $0.storage.paths = ["/a", "/b"] }
        let done = cluster.settle()
        let disks = cluster.record.members.map { $0.disk ?? "none" }
        #expect(Set(disks) == ["/a", "/b"] && disks.count == 3, "\(done)")
        #expect(cluster.mostAway == 0 && cluster.record.rollout == nil, "\(done)")
        // A member that a recovery built in the state directory is moved there too.
        cluster.seen = cluster.seen.with { record in
            let old = record.members[0]
            record.members[0] = .init(
                name: old.name,
                ordinal: old.ordinal,
                slot: old.slot,
                id: old.id,
                launched: true,
                hasLog: true,
                launch: old.launch
            )
        }
        #expect(!plan(cluster.seen).steps.isEmpty)
        let again = cluster.settle()
        #expect(cluster.record.members.allSatisfy { $0.disk != nil }, "\(again)")
        #expect(plan(cluster.seen).phase == .running)
    }

    @Test func `a port change that is reverted early replaces no member`() {
        var cluster = DryRun()
        cluster.edit { $0.network.basePort = 30_000 }
        cluster.turn()
        #expect(cluster.record.rollout?.target.spec.network.basePort == 30_000)
        cluster.edit { $0.network.basePort = 0 }
        let done = cluster.settle()
        #expect(cluster.record.members.map(\.ordinal) == [0, 1, 2], "\(done)")
        #expect(cluster.record.rollout == nil && cluster.mostAway == 0, "\(done)")
    }

    @Test func `a rollout's KV hash check does not wait for a member that was removed by hand`() {
        var cluster = DryRun(replicas: 5)
        cluster.edit { $0.settings.snapshotCount = 77 }
        for _ in 0..<100 where cluster.record.members.allSatisfy({ $0.lastGood == nil }) {
            cluster.turn()
        }
        #expect(cluster.record.members[4].lastGood != nil)
        let removed = cluster.record.members[0].id
        cluster.seen.memberList?.entries.removeAll { $0.id == removed }
        cluster.seen.members[0].probe = Probe(.exited)
        cluster.seen.members[0].process = .none
        cluster.seen.members[0].servingSince = nil
        #expect(cluster.settle().contains("mark orders-4 as updated"))
    }
}
