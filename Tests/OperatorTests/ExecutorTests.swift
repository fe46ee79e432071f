import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import MachineOperator
import ProcessesAndFiles
import StorageDoubles
import Testing

@Suite struct ExecutorTests {
    /// An in-memory machine on which a three-member cluster has begun to bootstrap.
    private struct Desk {
        let disk = MemoryDisk()
        let members: FakeMembers
        var record: ClusterRecord?
        let cluster = EtcdCluster(metadata: Metadata(name: "orders"))

        init() async throws {
            members = FakeMembers(disk: disk, withLog: [])
            try await run(.allocate(members: 3))
            try await run(.begin)
        }

        func executor(at root: String = "/state") throws -> Executor {
            Executor(
                on: try StateDirectory(creating: root, on: disk).cluster(Sample.name),
                root: root,
                runtime: members
            )
        }

        let data = "/state/clusters/default/orders/members/orders-0/data"

        /// Runs a step with an observation of one member, whose data is intact.
        @discardableResult
        mutating func run(
            _ step: Step,
            at root: String = "/state"
        ) async throws -> Executor.Outcome {
            let now = Instant(monotonic: .seconds(100), wall: Timestamp(seconds: 1_800_000_000))
            var seen = Observation(name: cluster.name, spec: cluster.spec, now: now)
            seen.members = [MemberObservation(name: "orders-0", directory: .intact)]
            return try await executor(at: root).run(step, &record, cluster, source: "a.yaml", seen)
        }

        /// Begins a recovery from this surviving member.
        mutating func recover(from survivor: String) throws {
            var recovery = Recovery(why: "the others are gone", at: Timestamp(seconds: 0))
            recovery.source = Recovery.Source(
                survivor: survivor,
                lastTerm: 1,
                lastIndex: 1,
                undecided: 0,
                token: "orders-next"
            )
            recovery.retiring = [survivor]
            record?.advance(.serve)
            record?.advance(.beginSwitch(recovery))
        }
    }

    @Test func `a member's data directory follows the state directory when that is moved`()
        async throws
    {
        var desk = try await Desk()
        try await desk.run(.start(member: "orders-0", as: .new))
        try desk.disk.rename("/state", to: "/moved")
        try await desk.run(.start(member: "orders-1", as: .new), at: "/moved")
        let data = desk.members.commands.map { command in
            command.filter { $0.hasPrefix("--data-dir=") }
        }
        let folder = "clusters/default/orders/members"
        #expect(
            data == [
                ["--data-dir=/state/\(folder)/orders-0/data"],
                ["--data-dir=/moved/\(folder)/orders-1/data"],
            ]
        )
    }

    /// Every step that starts something on a member's data, moves it, reads it or writes into it.
    static let usingData: [Step] = [
        .start(member: "orders-0", as: .existing), .resetFailedStart(member: "orders-0"), .discard,
        .trash(member: "orders-0"), .putAside(member: "orders-1", from: "orders-0"),
        .putBack(member: "orders-1", from: "orders-0"),
        .rebuild(.chooseSurvivor(member: "orders-0")),
        .rebuild(.salvage), .rebuild(.retireOld),
    ]

    @Test(arguments: usingData)
    func `rule 12: no step touches a data directory whose lock is held`(step: Step) async throws {
        var desk = try await Desk()
        try await desk.run(.start(member: "orders-0", as: .new))
        _ = try await desk.run(.stop(members: ["orders-0"]))
        try desk.recover(from: "orders-0")
        if step == .resetFailedStart(member: "orders-0") {
            try desk.disk.removeAll(desk.data + "/member/wal")
        }
        let lock = try desk.disk.lock(desk.data + "/member/lock")
        let error = await #expect(throws: OperatorError.self) {
            try await desk.run(step)
        }
        #expect(error?.code == .foreign)
        #expect(desk.members.commands.count == 1)
        #expect(try desk.disk.list(desk.data) == ["member"])
        #expect(try desk.disk.list(desk.data + "/member").contains("lock"))
        lock.release()
    }

    @Test
    func `rule 12: deleting a cluster fails while a former member's data directory is locked`()
        async throws
    {
        var desk = try await Desk()
        let folder = "/state/clusters/default/orders"
        for place in ["members/trash/2026-11-22T10-00-00Z-orders-7", "members/.orders-1"] {
            let old = "\(folder)/\(place)/data/member"
            try desk.disk.createDirectory(old)
            let lock = try desk.disk.lock(old + "/lock")
            let error = await #expect(throws: OperatorError.self) {
                try await desk.run(.discard)
            }
            #expect(error?.code == .foreign)
            lock.release()
        }
        // It is not moved while the members' disk is unmounted either.
        let sentinel = "/state/clusters/default/orders/members/.sentinel"
        let uid = try desk.disk.read(sentinel)
        try desk.disk.remove(sentinel)
        let second = await #expect(throws: OperatorError.self) {
            try await desk.run(.discard)
        }
        #expect(second?.code == .state && second?.what.contains("mounted") == true)
        try desk.disk.replace(sentinel, with: uid)
        guard case .discarded(let place) = try await desk.run(.discard) else {
            Issue.record("it was not discarded")
            return
        }
        #expect(place.hasPrefix("/state/trash/20") && place.hasSuffix("Z-default-orders"))
        #expect(try desk.disk.status(place + "/cluster.json") != nil)
    }

    @Test func `rule 17: deleting a cluster during a restore keeps the replaced data in the trash`()
        async throws
    {
        var desk = try await Desk()
        try await desk.run(.start(member: "orders-0", as: .new))
        _ = try await desk.run(.stop(members: ["orders-0"]))
        try desk.recover(from: "orders-0")
        // The data that the restore replaced can be recovered only from there.
        try await desk.run(.rebuild(.retireOld))
        guard case .discarded(let place) = try await desk.run(.discard) else {
            Issue.record("it was not discarded")
            return
        }
        let kept = try desk.disk.list(place + "/members/trash")
        #expect(kept.count == 1 && kept[0].hasSuffix("Z-orders-0"))
        #expect(try desk.disk.list("\(place)/members/trash/\(kept[0])/data/member").contains("wal"))
    }

    @Test func `a member starts even if its copy of the cluster record cannot be written`()
        async throws
    {
        var desk = try await Desk()
        try await desk.run(.start(member: "orders-0", as: .new))
        _ = try await desk.run(.stop(members: ["orders-0"]))
        desk.record?.accepted.metadata.generation = 7
        desk.disk.setCapacity(0)
        let outcome = try await desk.run(.start(member: "orders-0", as: .existing))
        guard case .changed("no process", _) = outcome else {
            Issue.record("\(outcome)")
            return
        }
    }

    @Test func `the ports of a rebuilt cluster record are not allocated to another cluster`()
        async throws
    {
        let disk = MemoryDisk()
        let ports = Ports(records: []) { _, _ in .free }
        let executor = Executor(
            on: try StateDirectory(creating: "/state", on: disk).cluster(Sample.name),
            runtime: FakeMembers(disk: disk, withLog: []),
            ports: ports
        )
        var record: ClusterRecord?
        let cluster = EtcdCluster(metadata: Metadata(name: "orders"))
        let rebuilt = Sample.record(.bootstrapping)
        _ = try await executor.run(.rebuildRecord(rebuilt), &record, cluster, source: "a.yaml")
        let others = try ports.allocate(3, in: .init(), uid: "b")
        #expect(others[0].clientPort == 23_810)
    }

    @Test
    func `rules 1 and 11: a missing disk blocks a restore, and leftover data blocks a bootstrap`()
        async throws
    {
        let disk = MemoryDisk()
        var cluster = EtcdCluster(metadata: Metadata(name: "orders"))
        cluster.spec.storage.paths = ["/ssd"]
        func run(_ step: Step, _ record: inout ClusterRecord?, at root: String) async throws {
            let directory = try StateDirectory(creating: root, on: disk).cluster(Sample.name)
            let members = FakeMembers(disk: disk, withLog: [])
            let executor = Executor(on: directory, root: root, runtime: members)
            _ = try await executor.run(step, &record, cluster, source: "a.yaml")
        }
        var record: ClusterRecord?
        try await run(.allocate(members: 3), &record, at: "/state")
        let planned = record
        var wanted = ClusterSpec.Restore()
        wanted.id = "back"
        let restore = Step.rebuild(
            .beginRestore(PreparedRestore(wanted, tried: Timestamp(seconds: 0)))
        )
        await #expect(throws: OperatorError.self) {
            try await run(restore, &record, at: "/state")
        }
        #expect(record == planned)
        try disk.createDirectory("/ssd")
        try await run(restore, &record, at: "/state")
        #expect(record?.restores?.map(\.id) == ["back"])

        // The state directory is lost, and the disk of the members is not.
        var other: ClusterRecord?
        let error = await #expect(throws: OperatorError.self) {
            try await run(.allocate(members: 3), &other, at: "/new")
        }
        #expect(error?.place.hasPrefix("/ssd/etcd-operator-") == true && other == nil)
    }
}
