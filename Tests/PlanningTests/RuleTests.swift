import ClusterAPI
import ClusterModel
import Rules
import Testing

@Suite struct RuleTests {
    @Test
    func `rule 13: during a defragmentation, only member starts and quorum recovery may begin`() {
        var seen = Orders.healthy().hanging(2, for: .seconds(99))
        #expect(plan(seen).steps == [.restart(member: "orders-2")])
        seen.runningStep = .defragment(member: "orders-1")
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).waitingFor == "completion of: defragment orders-1")
        #expect(plan(seen.ended(0)).steps == [.start(member: "orders-0", as: .existing)])
        var lost = seen.lost(0).lost(2)
        lost.quorumLostSince = .zero
        #expect(plan(lost).steps == [.rebuild(.beginRecovery)])
    }

    @Test func `rule 13: the operator takes no action if its cluster state file is corrupt`() {
        var seen = Orders.healthy().ended(0)
        seen.record = .unusable("cluster.json: checksum differs")
        let plan = plan(seen)
        #expect(plan.steps.isEmpty)
        #expect(plan.reason == "cluster.json: checksum differs")
        #expect(plan.blockedBy == .recordUnusable)
        #expect(plan.notes.map(\.reason) == [.recordUnusable])
    }

    @Test func `rule 13: the operator takes no action while it cannot list the host's processes`() {
        var seen = Orders.healthy().ended(0)
        seen.processesUnknown = "/proc: too many open files"
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.map(\.reason) == [.processesUnknown])
    }

    @Test
    func `rule 13: the operator takes no action if its cluster state file lists a member twice`() {
        let seen = Orders.healthy().ended(0).with { $0.members.append($0.members[0]) }
        #expect(plan(seen).notes.map(\.reason) == [.recordUnusable])
        #expect(plan(seen).steps.isEmpty)
    }

    @Test func `rule 13: a member with another cluster's data is not started, but the others are`()
    {
        let seen = Orders.cluster(Orders.record(.serving), running: false)
            .with(1) { $0.directory = .foreign("identity.json names cluster u9") }
        let plan = plan(seen)
        #expect(
            plan.steps == [
                .start(member: "orders-0", as: .existing),
                .start(member: "orders-2", as: .existing),
            ]
        )
        #expect(plan.notes.map(\.reason) == [.foreignData])
    }

    @Test
    func `rule 13: the operator takes no action if a quorum reports an unexpected cluster ID`() {
        let seen = Orders.healthy().ended(2)
            .with(0) { $0.probe.clusterID = "bad" }.with(1) { $0.probe.clusterID = "bad" }
        #expect(plan(seen).steps.isEmpty && plan(seen).blockedBy == .foreignCluster)
        let one = Orders.healthy().ended(2).with(0) { $0.probe.clusterID = "bad" }
        #expect(plan(one).steps == [.start(member: "orders-2", as: .existing)])
    }

    @Test func `rule 13: a paused cluster is not deleted or stopped, and no member is restarted`() {
        var seen = Orders.healthy().ended(0)
        seen.spec.paused = true
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen.with { $0.want(.down) }).steps.isEmpty)
        #expect(plan(seen.with { $0.want(.deleted) }).phase == .paused)
    }

    @Test func `rule 12: a member whose data another process holds is not started`() {
        let seen = Orders.cluster(Orders.record(.serving), running: false)
            .with(0) { $0.process = .foreign("process 99 (etcd) uses its data directory") }
        #expect(!plan(seen).steps.contains(.start(member: "orders-0", as: .existing)))
        #expect(plan(seen).notes.map(\.reason) == [.foreignProcess])
    }

    @Test
    func `rule 10: a cluster whose spec is missing keeps running, and exited members restart`() {
        var seen = Orders.healthy()
        seen.missing = SpecMissing(
            lasting: .seconds(86_400),
            sourceReadable: true,
            vanishedTogether: 1
        )
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen.ended(1)).steps == [.start(member: "orders-1", as: .existing)])
    }

    @Test
    func `a missing spec deletes a cluster only if its policy was Delete and the CRD is intact`() {
        let record = Orders.record(.serving)
        var spec = ClusterSpec()
        var missing = SpecMissing(lasting: .seconds(600), sourceReadable: true, vanishedTogether: 1)
        #expect(missing.verdict(spec, record) == .retain)
        missing.lastPolicy = .delete
        let unaccepted = DeletionVerdict.held("its last accepted spec has the policy Retain")
        #expect(missing.verdict(spec, record) == unaccepted)
        spec.deletionPolicy = .delete
        #expect(missing.verdict(spec, record) == .due)
        #expect(missing.verdict(nil, nil) == .held("its record cannot be read"))
        missing.doubt = "the CRD was deleted"
        #expect(missing.verdict(spec, record) == .held("the CRD was deleted"))
        missing.lastPolicy = .retain
        #expect(missing.verdict(spec, record) == .retain)
    }

    @Test(arguments: [
        (SpecMissing(lasting: .seconds(599), sourceReadable: true, vanishedTogether: 1), false),
        (SpecMissing(lasting: .seconds(601), sourceReadable: false, vanishedTogether: 1), false),
        (SpecMissing(lasting: .seconds(601), sourceReadable: true, vanishedTogether: 2), false),
        (SpecMissing(lasting: .seconds(601), sourceReadable: true, vanishedTogether: 1), true),
    ])
    func `rule 10: deletionPolicy Delete waits ten minutes, and holds if other specs vanish too`(
        missing: SpecMissing,
        deletes: Bool
    ) {
        var seen = Orders.healthy()
        seen.spec.deletionPolicy = .delete
        seen.missing = missing
        #expect(plan(seen).steps == (deletes ? [.setDesiredState(.deleted)] : []))
        let reasons = plan(seen).notes.map(\.reason)
        #expect(reasons.contains(.deletionPending) == (missing.lasting < .seconds(600)))
        let isHeld = !missing.sourceReadable || missing.vanishedTogether > 1
        #expect(reasons.contains(.deletionHeld) == isHeld)
    }

    @Test func `rule 12: a deleted cluster's members are stopped before their data is set aside`() {
        let seen = Orders.healthy().with { $0.want(.deleted) }.undeclared
        #expect(plan(seen).steps == [.stop(members: ["orders-1", "orders-2"])])
        let stopped = Orders.cluster(Orders.record(.serving), running: false)
            .with { $0.want(.deleted) }.undeclared
        #expect(plan(stopped).steps == [.discard])
        let held = stopped.with(1) { $0.process = .foreign("process 99") }
        #expect(plan(held).steps.isEmpty)
    }

    @Test func `rule 10: a deletion is canceled if the spec returns before the data is trashed`() {
        // Otherwise an empty cluster would replace it.
        #expect(plan(Orders.healthy().with { $0.want(.deleted) }).steps == [.setDesiredState(.up)])
        let stopped = Orders.cluster(Orders.record(.serving), running: false).with { record in
            record.want(.down)
            record.want(.deleted)
        }
        #expect(plan(stopped).steps == [.setDesiredState(.down)])
    }

    @Test func `rule 12: a cluster is not Stopped while a foreign process uses its data`() {
        let seen = Orders.cluster(Orders.record(.serving), running: false)
            .with { $0.want(.down) }.with(1) { $0.process = .foreign("process 99") }
        #expect(plan(seen).phase == .stopping)
        #expect(plan(seen).blockedBy == .foreignProcess)
    }

    @Test func `editing replicas or basePort before the first start reallocates the members`() {
        let planned = Orders.cluster(
            Orders.record(.planned, launched: false),
            directory: .gone,
            running: false
        )
        var fewer = planned
        fewer.spec.replicas = 1
        #expect(plan(fewer).steps == [.allocate(members: 1)])
        var elsewhere = planned
        elsewhere.spec.network.basePort = 4000
        #expect(plan(elsewhere).steps == [.allocate(members: 3)])
        #expect(plan(elsewhere).notes.isEmpty)
    }

    @Test func `setting basePort to the ports in use, or unsetting it, is not a change`() {
        var seen = Orders.healthy()
        seen.spec.network.basePort = 23_790
        #expect(plan(seen).notes.isEmpty)
        seen = seen.with { $0.applied.spec.network.basePort = 23_790 }
        seen.spec.network.basePort = 0
        #expect(plan(seen).notes.isEmpty)
    }

    @Test func `rule 14: the down command stops every member, and no exited member is restarted`() {
        let seen = Orders.healthy().ended(0).with { $0.want(.down) }
        #expect(plan(seen).steps == [.stop(members: ["orders-1", "orders-2"])])
        let stopped = Orders.cluster(Orders.record(.serving), running: false)
            .with { $0.want(.down) }
        #expect(plan(stopped).steps.isEmpty)
        #expect(plan(stopped).phase == .stopped)
    }

    @Test
    func `rule 14: replicas 0 stops the members, and raising it starts the existing ones first`() {
        var seen = Orders.healthy()
        seen.spec.replicas = 0
        #expect(plan(seen).steps == [.stop(members: ["orders-1", "orders-2"])])
        var asleep = Orders.cluster(Orders.record(.serving), running: false)
        asleep.spec.replicas = 0
        #expect(plan(asleep).steps.isEmpty)
        #expect(plan(asleep).phase == .hibernated)
        asleep.spec.replicas = 5
        #expect(plan(asleep).steps.count == 3)
        #expect(plan(asleep).notes.map(\.reason) == [.scaling])
    }

    @Test func `the down command stops the leader once all followers have stopped`() {
        let seen = Orders.healthy().with { $0.want(.down) }.ended(1, .stopped).ended(
            2,
            .stopped
        )
        #expect(plan(seen).steps == [.stop(members: ["orders-0"])])
    }

    @Test func `a rollout's reason lists the changed spec fields`() {
        var seen = Orders.healthy()
        seen.spec.settings.snapshotCount = 77
        seen.spec.network.basePort = 4000
        seen.spec.settings.extraArgs = [.init(name: "max-txn-ops", value: "256")]
        seen.spec.engine = .etcd(version: nil, binary: "/usr/bin/etcd")
        seen.spec.upgrade.backupFirst = .never
        let plan = plan(seen)
        #expect(plan.steps == [.beginRollout(seen.known.target(for: seen.spec))])
        let expected = [
            "spec.engine.type embedded -> etcd",
            "spec.engine.etcd.binary absent -> /usr/bin/etcd",
            "spec.settings.snapshotCount 10000 -> 77",
            "spec.settings.extraArgs “{}” -> “{max-txn-ops: 256}”",
            "spec.network.basePort 0 -> 4000",
        ]
        #expect(plan.reason == expected.joined(separator: ", "))
    }

    @Test func `rule 16: one failed probe causes no action against a member`() {
        for verdict in Probe.Verdict.allCases {
            let seen = Orders.healthy().with(1) { $0.probe = Probe(verdict) }
            #expect(plan(seen).steps.isEmpty)
        }
    }

    @Test func `rule 17: a member that was removed by hand is replaced instead of restarted`() {
        var seen = Orders.healthy().ended(2)
        seen.memberList?.entries.removeLast()
        let plan = plan(seen)
        #expect(plan.steps.map(\.description) == ["mark orders-2 for removal"])
        #expect(plan.notes.map(\.reason) == [.memberRemoved])
    }

    @Test func `rule 17: an unknown member in the member list is reported`() {
        var seen = Orders.healthy()
        seen.memberList?.entries.append(.init(id: "77", name: "stray", isLearner: false))
        #expect(plan(seen).notes.map(\.reason) == [.unknownMember])
    }

    @Test func `the plan for a healthy cluster is empty`() {
        let plan = plan(Orders.healthy())
        #expect(plan.steps.isEmpty && !plan.isChanging && plan.notes.isEmpty)
        #expect(plan.recheckAfter == .seconds(10))
    }
}
