import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import MachineOperator
import ProcessesAndFiles
import Rules
import StorageDoubles
import Testing

/// The renames that move swapped directories back to their members, with a crash after each.
@Suite struct MixedUpDirectoriesTests {
    private static let names = ["orders-0", "orders-1", "orders-2"]

    private static func members(_ disk: any Disk) throws -> ClusterDirectory {
        try StateDirectory(creating: "/state", on: disk).cluster(Sample.name)
    }

    /// The argument gives the owner of the directory at each member's path.
    @Test(arguments: [[1, 0, 2], [2, 1, 0], [1, 2, 0], [2, 0, 1]])
    func `swapped member directories are moved back after an operator crash at any point`(
        order: [Int]
    ) async throws {
        let disk = MemoryDisk()
        try mixUp(disk, order)
        disk.recordMoments()
        try await putBack(disk)
        try check(disk)
        let moments = disk.moments
        #expect(moments.count > 6)
        for moment in moments {
            for left in [moment, moment.afterPowerLoss(seed: 1)] {
                let next = try await putBack(left)
                #expect(next == Self.names.map { .start(member: $0, as: .existing) })
                try check(left)
            }
        }
    }

    @Test func `data swapped with an empty directory is moved back after a crash at any point`()
        async throws
    {
        let disk = MemoryDisk()
        let cluster = try Self.members(disk)
        let record = Sample.record(.serving)
        try cluster.writeSentinel(record.uid)
        for name in Self.names { try cluster.member(name).stamp(record) }
        for (place, owner) in [1: 0, 2: 2] {
            let member = cluster.member(Self.names[place])
            try Sample.beginLog(of: owner, record, in: member, on: disk)
        }
        disk.recordMoments()
        try await putBack(disk)
        #expect(disk.moments.count > 6)
        for moment in [disk] + disk.moments {
            for left in [moment, moment.afterPowerLoss(seed: 1)] {
                try await putBack(left)
                let states = try Self.names.map {
                    try Self.members(left).member($0).state(in: record)
                }
                #expect(states == [.intact, .empty, .intact])
                let folder = cluster.path + "/members"
                #expect(try left.list(folder) == [".sentinel"] + Self.names)
            }
        }
    }

    /// A directory gets its marker file before it is moved back. If the operator crashes in between
    /// and loses its state, two directories claim to belong to the same member.
    @Test
    func `a lost cluster record is rebuilt even if two data directories name the same member`()
        async throws
    {
        let stage = try WorkerStage()
        let record = Sample.record(.serving)
        for (place, owner) in zip(Self.names, [1, 0, 2]) {
            let member = stage.cluster.member(place)
            try member.stamp(record)
            try Sample.beginLog(of: owner, record, in: member, on: stage.disk)
        }
        let stamps = Self.names.map { stage.cluster.member($0).path + "/identity.json" }
        try stage.disk.replace(stamps[0], with: try stage.disk.read(stamps[1]))
        stage.declare("replicas: 3")
        await stage.pass(2)
        #expect(try stage.cluster.record()?.uid == record.uid)
    }

    /// Gives each member a directory with a WAL and a marker file, and swaps the directories.
    private func mixUp(_ disk: MemoryDisk, _ order: [Int]) throws {
        let cluster = try Self.members(disk)
        let record = Sample.record(.serving)
        try cluster.writeSentinel(record.uid)
        for name in Self.names {
            let member = cluster.member(name)
            try member.stamp(record)
            try disk.createDirectory(member.data + "/member/wal")
            try disk.replace(member.data + "/member/wal/0-0.wal", with: Array(name.utf8))
            try disk.rename(member.path, to: "\(cluster.path)/members/.x-\(name)")
        }
        for (place, owner) in zip(Self.names, order) {
            let from = "\(cluster.path)/members/.x-\(Self.names[owner])"
            try disk.rename(from, to: cluster.member(place).path)
        }
        try disk.syncDirectory(cluster.path + "/members")
    }

    /// Reconciles until the plan has steps other than moving directories, and returns those.
    @discardableResult
    private func putBack(_ disk: MemoryDisk) async throws -> [Step] {
        let cluster = try Self.members(disk)
        let executor = Executor(
            on: cluster,
            runtime: FakeMembers(disk: disk, withLog: [])
        )
        var record: ClusterRecord? = Sample.record(.serving)
        let declared = EtcdCluster(metadata: Metadata(name: "orders"))
        for _ in 0..<10 {
            var seen = Observation(
                name: Sample.name,
                spec: declared.spec,
                now: Instant(monotonic: .seconds(100), wall: Timestamp(seconds: 1_800_000_000))
            )
            seen.record = .read(Sample.record(.serving))
            seen.members = Self.names.map { name in
                let state = cluster.member(name).state(in: Sample.record(.serving))
                return MemberObservation(name: name, directory: state)
            }
            let plan = plan(seen)
            switch plan.steps.first {
            case .putAside, .putBack:
                for step in plan.steps {
                    _ = try await executor.run(step, &record, declared, source: "a.yaml")
                }
            default:
                return plan.steps
            }
        }
        Issue.record("it does not end")
        return []
    }

    private func check(_ disk: MemoryDisk) throws {
        let cluster = try Self.members(disk)
        for name in Self.names {
            let log = try disk.read(cluster.member(name).data + "/member/wal/0-0.wal")
            #expect(String(decoding: log, as: UTF8.self) == name)
        }
        #expect(try disk.list(cluster.path + "/members") == [".sentinel"] + Self.names)
    }
}
