import Adapters
import ClusterAPI
import ClusterModel
import Controller
import MachineOperator
import NIOCore
import NIOPosix
import Testing

/// The state that the workers of one machine share.
@Suite struct FleetMemoryTests {
    private func record(_ name: String, replacing: Bool = false) -> ClusterRecord {
        var record = ClusterRecord(
            cluster: EtcdCluster(metadata: Metadata(name: name)),
            uid: name,
            token: name,
            slots: (0..<3).map { .init(address: "127.0.0.1", block: 4000, number: $0) },
            source: "a.yaml"
        )
        if replacing {
            record.members[0].departure = MemberRemoval(.dataLost, "", at: Timestamp(seconds: 0))
        }
        return record
    }

    /// The fleet's observation for a cluster whose members have failed since the given times.
    private func observe(
        _ fleet: Controller.Fleet,
        _ name: String,
        failing: [Int?] = [nil, nil, nil],
        replacing: Bool = false,
        hasQuorum: Bool = true,
        replicas: Int = 3,
        at seconds: Int = 100
    ) -> FleetObservation {
        let record = record(name, replacing: replacing)
        let now = Instant(monotonic: .seconds(seconds), wall: Timestamp(seconds: 0))
        var seen = Observation(name: record.cluster, spec: ClusterSpec(), now: now)
        seen.spec.replicas = replicas
        seen.record = .read(record)
        if hasQuorum { seen.memberList = MemberList(clusterID: record.clusterID, entries: []) }
        for member in record.members {
            seen.memberList?.entries.append(
                .init(id: member.id ?? "", name: member.name, isLearner: false)
            )
        }
        seen.members = zip(record.members, failing).map { member, since in
            var observed = MemberObservation(
                name: member.name,
                directory: .intact,
                process: .running(processID: 7, since: .zero)
            )
            observed.failingSince = since.map { .seconds($0) }
            observed.probe = Probe(.serving)
            observed.probe.clusterID = record.clusterID
            observed.probe.memberID = member.id
            return observed
        }
        return fleet.observe(seen, record)
    }

    @Test
    func `rule 16: health probes are deemed unreliable if over a third of members fail at once`() {
        let fleet = Controller.Fleet()
        _ = observe(fleet, "a", failing: [90, nil, nil])
        _ = observe(fleet, "b")
        #expect(observe(fleet, "c", failing: [95, 97, nil]).suspicion == nil)
        // Four of nine, within ten seconds.
        let suspicion = observe(fleet, "c", failing: [95, 97, 100]).suspicion
        #expect(suspicion?.hasPrefix("4 of 9 managed members") == true)
        // Every cluster is warned for ten minutes. After that, the failures count as real.
        #expect(observe(fleet, "b", at: 689).suspicion != nil)
        #expect(observe(fleet, "b", at: 700).suspicion == nil)
    }

    @Test
    func `rule 16: failures 20 seconds apart are blamed on the members, not on health probes`() {
        let fleet = Controller.Fleet()
        _ = observe(fleet, "a", failing: [10, 30, 50])
        #expect(observe(fleet, "b", failing: [70, 90, nil]).suspicion == nil)
    }

    @Test
    func `rule 16: with only three members, health probes are deemed reliable even if all fail`() {
        let fleet = Controller.Fleet()
        #expect(observe(fleet, "a", failing: [90, 90, 90]).suspicion == nil)
    }

    @Test func `rule 15: each cluster sees how many other clusters are replacing a member`() {
        let fleet = Controller.Fleet()
        #expect(observe(fleet, "a", replacing: true).replacing == 0)
        #expect(observe(fleet, "b", replacing: true).replacing == 1)
        #expect(observe(fleet, "c").replacing == 2)
        _ = observe(fleet, "a")
        #expect(observe(fleet, "c").replacing == 1)
        fleet.forget(ClusterName(name: "b"))
        #expect(observe(fleet, "c").replacing == 0)
        // A cluster without quorum, or scaled to zero, does not block repairs of the others.
        _ = observe(fleet, "a", replacing: true, hasQuorum: false)
        _ = observe(fleet, "b", replacing: true, replicas: 0)
        #expect(observe(fleet, "c").replacing == 0)
    }

    @Test func `rule 16: at most two clusters replace a member at a time`() {
        let fleet = Controller.Fleet()
        let names = ["a", "b", "c"].map { ClusterName(name: $0) }
        // No cluster was being repaired when the three were observed.
        for name in names { #expect(observe(fleet, name.name).replacing == 0) }
        let step = Step.markForRemoval(
            member: "x",
            MemberRemoval(.dataLost, "", at: Timestamp(seconds: 0))
        )
        #expect(names.map { fleet.acquirePermit(for: step, of: $0) == nil } == [true, true, false])
        let awaited = "member replacement in 2 other clusters to finish"
        #expect(fleet.acquirePermit(for: step, of: names[2]) == awaited)
        _ = observe(fleet, "a")
        #expect(fleet.acquirePermit(for: step, of: names[2]) == nil)
        // A scale-down does not count as a repair.
        let fewer = Step.markForRemoval(
            member: "x",
            MemberRemoval(.scaledDown, "", at: Timestamp(seconds: 0))
        )
        #expect(fleet.acquirePermit(for: fewer, of: ClusterName(name: "d")) == nil)
    }

    @Test
    func `clusters on separate machines may replace, defragment and test restores concurrently`() {
        let fleet = Controller.Fleet(sharesMachine: false)
        let removal = MemberRemoval(.dataLost, "", at: Timestamp(seconds: 0))
        for name in ["a", "b", "c"] {
            #expect(observe(fleet, name, replacing: true).replacing == 0)
            let cluster = ClusterName(name: name)
            for step in [Step.markForRemoval(member: "x", removal), .defragment(member: "x")] {
                #expect(fleet.acquirePermit(for: step, of: cluster) == nil)
            }
            #expect(fleet.begin(.drilling, of: cluster, at: .zero))
        }
    }

    @Test func `rule 16: at most two clusters are defragmented at a time`() {
        let fleet = Controller.Fleet()
        let names = ["a", "b", "c"].map { ClusterName(name: $0) }
        let step = Step.defragment(member: "x")
        #expect(names.map { fleet.acquirePermit(for: step, of: $0) == nil } == [true, true, false])
        // An observation during the defragmentation does not release the permit.
        _ = observe(fleet, "a")
        #expect(fleet.acquirePermit(for: step, of: names[2]) != nil)
        fleet.releasePermit(for: step, of: names[0])
        #expect(fleet.acquirePermit(for: step, of: names[2]) == nil)
    }

    @Test
    func `rule 16: health probes are deemed reliable again once the failing cluster is removed`() {
        let fleet = Controller.Fleet()
        _ = observe(fleet, "a", failing: [90, 90, 90])
        #expect(observe(fleet, "b").suspicion != nil)
        fleet.forget(ClusterName(name: "a"))
        #expect(observe(fleet, "b").suspicion == nil)
    }

    @Test func `connections to members that are no longer probed are closed`() async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let members = EtcdMembers(group: group)
        let urls = try (0..<3).map { _ in
            let listener = try Listener()
            defer { listener.stop() }
            return "http://127.0.0.1:\(listener.port)"
        }
        let looks = await members.look(at: urls)
        #expect(looks.map(\.probe.verdict) == [.unreachable, .unreachable, .unreachable])
        #expect(members.held == urls.sorted())
        _ = await members.look(at: [urls[1]])
        #expect(members.held == [urls[1]])
        await members.close()
        #expect(members.held.isEmpty)
        try await group.shutdownGracefully()
    }

    @Test func `concurrent backup jobs are limited, and a hung one frees its slot after an hour`() {
        let fleet = Controller.Fleet()
        let names = ["a", "b", "c", "d"].map { ClusterName(name: $0) }
        func begin(_ job: BackgroundJob.Kind, _ seconds: Int) -> [Bool] {
            names.map { fleet.begin(job, of: $0, at: .seconds(seconds)) }
        }
        #expect(begin(.upkeep, 0) == [true, true, false, false])
        #expect(begin(.drilling, 0) == [true, false, false, false])
        #expect(begin(.following, 0) == [true, true, true, true])
        fleet.end(.upkeep, of: names[1])
        #expect(fleet.begin(.upkeep, of: names[2], at: .seconds(10)))
        #expect(!fleet.begin(.upkeep, of: names[3], at: .seconds(3599)))
        #expect(fleet.begin(.upkeep, of: names[3], at: .seconds(3600)))
    }
}
