import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import MachineOperator
import ProcessesAndFiles
import StorageDoubles
import Testing

/// Leader changes and slow disks, as tracked over successive reconciles.
@Suite struct LeaderMemoryTests {
    private let record = Sample.record(.serving)

    /// All members serve and report this leader; nil means that they have none.
    private func seen(_ leader: Int?, term: UInt64, at seconds: Int) -> Observation {
        let now = Instant(monotonic: .seconds(seconds), wall: Timestamp(seconds: 0))
        var seen = Observation(name: Sample.name, spec: ClusterSpec(), now: now)
        seen.record = .read(record)
        seen.members = record.members.map { member in
            var observed = MemberObservation(
                name: member.name,
                directory: .intact,
                process: .running(processID: 7, since: .zero),
                probe: Probe(leader == nil ? .noLeader : .serving)
            )
            observed.probe.clusterID = record.clusterID
            observed.probe.memberID = member.id
            observed.probe.leaderID = leader.flatMap { record.members[$0].id }
            observed.probe.term = term
            return observed
        }
        return seen
    }

    private func losses(_ memory: LeaderHistory) -> [LeaderLoss] {
        var blank = seen(0, term: 1, at: 0)
        memory.fill(&blank)
        return blank.leaderLosses
    }

    @Test func `rule 17: a leader change or a re-election is counted as a leadership loss`() {
        var memory = LeaderHistory()
        memory.update(seen(0, term: 2, at: 1), record)
        memory.update(seen(0, term: 2, at: 2), record)
        #expect(losses(memory).isEmpty)
        memory.update(seen(nil, term: 3, at: 3), record)
        memory.update(seen(1, term: 3, at: 4), record)
        #expect(losses(memory) == [LeaderLoss(member: "orders-0", at: .seconds(4))])
        // It was re-elected between two probes, which only the term reveals.
        memory.update(seen(1, term: 5, at: 5), record)
        #expect(losses(memory).map(\.member) == ["orders-0", "orders-1"])
        memory.update(seen(1, term: 5, at: 304), record)
        #expect(losses(memory).count == 2)
        memory.update(seen(1, term: 5, at: 305), record)
        #expect(losses(memory).map(\.member) == ["orders-1"])
    }

    @Test(arguments: [(1, 1), (2, 0)])
    func `a leader whose quorum has exited has not lost its leadership`(exits: Int, lost: Int) {
        var memory = LeaderHistory()
        memory.update(seen(0, term: 2, at: 1), record)
        var back = seen(0, term: 3, at: 4)
        for index in 1...exits {
            back.members[index].process = .running(processID: 9, since: .seconds(3))
        }
        memory.update(back, record)
        #expect(losses(memory).count == lost)
    }

    @Test func `rule 17: a leader's exit or a requested transfer is not a lost leadership`() {
        var memory = LeaderHistory()
        memory.update(seen(0, term: 2, at: 1), record)
        var ended = seen(nil, term: 2, at: 2)
        ended.members[0].process = .none
        memory.update(ended, record)
        // It is running again by the time another member leads.
        var back = seen(1, term: 3, at: 4)
        back.members[0].process = .running(processID: 9, since: .seconds(3))
        memory.update(back, record)
        #expect(losses(memory).isEmpty)
        memory.recordTransfer(at: .seconds(5))
        memory.update(seen(2, term: 4, at: 6), record)
        #expect(losses(memory).isEmpty)
        var told = seen(2, term: 4, at: 6)
        memory.fill(&told)
        #expect(told.leaderMovedAt == .seconds(5))
        // Changes during a gap in observation are not counted.
        memory.reset()
        memory.update(seen(0, term: 9, at: 900), record)
        #expect(losses(memory).isEmpty)
    }

    @Test func `stale reports of who leads are not counted as leadership losses`() {
        var memory = LeaderHistory()
        let reports: [(leader: Int, term: UInt64)] = [(0, 2), (0, 3), (1, 3), (0, 2), (1, 3)]
        for (time, report) in reports.enumerated() {
            memory.update(seen(report.leader, term: report.term, at: time), record)
        }
        #expect(losses(memory).map(\.member) == ["orders-0"])
        // The leader crashes, and is still named after its restart.
        for var restarted in [seen(1, term: 3, at: 10), seen(2, term: 4, at: 11)] {
            restarted.members[1].process = .running(processID: 9, since: .seconds(9))
            memory.update(restarted, record)
        }
        #expect(losses(memory).count == 1)
    }

    @Test func `rule 17: a member's slow fsync count covers only the last five minutes`() {
        var memory = MemberHistory()
        memory.recordSlowSyncs(2, at: .seconds(10))
        memory.recordSlowSyncs(1, at: .seconds(20))
        var member = MemberObservation(name: "orders-0", directory: .intact)
        memory.recordSlowSyncs(0, at: .seconds(310))
        memory.fill(&member)
        #expect(member.slowSyncs == 3)
        memory.recordSlowSyncs(0, at: .seconds(311))
        memory.fill(&member)
        #expect(member.slowSyncs == 1)
    }

    @Test func `new "slow fdatasync" lines in a member's log are counted across log rotations`()
        throws
    {
        let disk = MemoryDisk()
        let path = "/log/member.log"
        let slow = "{\"level\":\"warn\",\"msg\":\"slow fdatasync\",\"took\":\"1.2s\"}\n"
        try disk.createDirectory("/log")
        func append(_ text: String) throws {
            let file = try disk.open(path, .createOrOpen)
            defer { file.close() }
            try file.write(Array(text.utf8), at: try file.size())
        }
        var counter = LogCounter()
        func count() -> Int { counter.count(["slow fdatasync", "other"], in: path, on: disk) }
        #expect(count() == 0)
        try append(slow + slow)
        // Lines that exist at the first read are not counted.
        #expect(count() == 0)
        try append(
            slow + #"{"msg":"write","key":"slow fdatasync"}"# + "\n" + slow + slow.prefix(30)
        )
        #expect(count() == 2)
        #expect(count() == 0)
        // A line counts once it is terminated.
        try append(String(slow.dropFirst(30)))
        #expect(count() == 1)
        // The next run has a file of its own, which may be as long as the last.
        try disk.rename(path, to: path + ".1")
        try append(slow + "other\n")
        #expect(count() == 2)
        // The file is truncated.
        let file = try disk.open(path, .write)
        try file.truncate(to: 0)
        file.close()
        try append(slow)
        #expect(count() == 1)
        // Only a bounded amount of a flood of lines is read.
        try append(slow)
        try append(String(repeating: String(repeating: "x", count: 99) + "\n", count: 4000))
        #expect(count() == 0)
        try append(slow)
        #expect(count() == 1)
        try disk.remove(path)
        #expect(count() == 0)
    }

    @Test func `rule 9: the ballast file is deleted to free space when the disk is full`() throws {
        let disk = MemoryDisk()
        try disk.createDirectory("/state")
        let ballast = Ballast(path: "/state/ballast", on: disk)
        func size() throws -> Int64? { try disk.status("/state/ballast")?.size }
        // It is not created while there is little free space.
        #expect(try ballast.adjust(to: 300 << 20) == 300 << 20)
        #expect(try size() == nil)
        _ = try ballast.adjust(to: 1 << 30)
        #expect(try size() == 16 << 20)
        #expect(try ballast.adjust(to: 5 << 20) == 5 << 20)
        #expect(try size() == 16 << 20)
        disk.setCapacity(16 << 20)
        #expect(try ballast.adjust(to: 0) == 16 << 20)
        #expect(try size() == nil)
        #expect(try ballast.adjust(to: 0) == 0)
    }
}
