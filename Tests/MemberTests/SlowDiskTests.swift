import EtcdProto
import Foundation
import Keyspace
import Member
import Raft
import SimulationKit
import StorageDoubles
import StoreSimulator
import TestKit
import Testing

/// Three members, some of whose disks stall.
@Suite struct SlowDiskTests {
    private let world: World
    private let leader: Int
    private let follower: Int

    init() throws {
        var options = WorldOptions()
        options.pendingBytes = 256 << 10
        let world = try World(Seed(1), options)
        try world.startAll()
        world.run(milliseconds: 6_000)
        let leader = try #require(world.leader)
        (self.world, self.leader, follower) = (world, leader, (leader + 1) % 3)
    }

    private func stall(_ machines: Int...) {
        for machine in machines { world.stage.stallDisk(machine, for: 1_000_000_000) }
    }

    /// Writes every 100 ms, and returns how many writes succeeded within 200 ms.
    @discardableResult
    private func write(_ count: Int, on machine: Int, bytes: Int = 1) -> Int {
        (0..<count).count { _ in
            let write = world.put("k", String(repeating: "v", count: bytes), on: machine)
            world.run(milliseconds: 100)
            world.run(atMost: 100) { write.result != nil }
            return write.isSuccess
        }
    }

    private func expectRecovery() {
        for machine in 0..<3 { world.stage.healDisk(machine) }
        let isQuiet = world.converges(within: 30_000)
        #expect(isQuiet)
        world.run(milliseconds: 500)
        for machine in 0..<3 {
            #expect(world.machines[machine].member?.diskStall == nil)
            #expect(world.machines[machine].member?.isBehind == false)
        }
        #expect(world.violations.isEmpty)
    }

    @Test func `a follower serves through a short disk stall, and rejects clients in a long one`()
        throws
    {
        let member = try #require(world.machines[follower].member)
        stall(follower)
        #expect(write(20, on: follower) == 20)
        #expect(!member.isBehind && member.diskStall == nil)
        write(20, on: leader)
        #expect(member.isBehind && member.pendingSyncMilliseconds >= 3_000)
        #expect(member.diskStall?.contains("WAL sync") == true)
        // Until the next tick, it still describes the sync that was late.
        world.stage.healDisk(follower)
        #expect(world.run(atMost: 1_000) { member.pendingSyncMilliseconds < 1_000 })
        #expect(member.diskStall?.hasSuffix(" 0s") != true)
        expectRecovery()
    }

    @Test(arguments: [false, true])
    func `a leader with a stalled disk transfers leadership without failing a write`(
        throughLeader: Bool
    ) {
        stall(leader)
        #expect(write(25, on: throughLeader ? leader : follower) == 25)
        #expect(world.leader != leader)
        expectRecovery()
    }

    @Test func `the leader keeps its leadership if every member's disk is stalled`() {
        let term = world.machines[leader].member?.term
        stall(0, 1, 2)
        #expect(write(50, on: leader) == 0)
        #expect(world.machines[follower].member?.isBehind == false)
        expectRecovery()
        #expect(world.machines[leader].member?.term == term)
    }

    @Test func `no write is acknowledged while a majority's disks are stalled`() {
        stall(follower, (leader + 2) % 3)
        #expect(write(10, on: leader) == 0)
        expectRecovery()
    }

    @Test func `a member that loses power after applying unsynced entries catches up`() throws {
        stall(follower)
        #expect(write(10, on: follower) == 10)
        world.crash(follower, tear: .nothing)
        world.stage.healDisk(follower)
        try world.start(follower)
        expectRecovery()
        #expect(write(1, on: follower) == 1)
    }

    @Test func `a member with a stalled disk stops applying at its memory limit`() throws {
        let member = try #require(world.machines[follower].member)
        let applied = member.appliedIndex
        stall(follower)
        #expect(write(100, on: leader, bytes: 16 << 10) == 100)
        #expect(member.appliedIndex > applied && member.appliedIndex < applied + 40)
        expectRecovery()
    }
}

/// Three members whose WALs stay fast while some of their databases stall.
@Suite struct SlowDatabaseTests {
    private let world: World
    private let leader: Int

    init() throws {
        var options = WorldOptions()
        // A slow disk multiplies both delays, which leaves the WAL's at zero.
        options.syncDelay = 0...0
        options.backendDelay = 100...100
        let world = try World(Seed(1), options)
        try world.startAll()
        world.run(milliseconds: 6_000)
        let leader = try #require(world.leader)
        (self.world, self.leader) = (world, leader)
    }

    private var transfers: Int {
        world.machines.reduce(0) { $0 + ($1.member?.counters.slowDiskTransfers ?? 0) }
    }

    private func delayCommits(of machines: Int..., seconds: Int) {
        for machine in machines {
            world.stage.slowDisk(machine, factor: 10 * seconds, for: 1_000_000_000)
        }
    }

    private func write(seconds: Int) {
        for _ in 0..<2 * seconds {
            _ = world.put("k", "v", on: leader)
            world.run(milliseconds: 500)
        }
    }

    @Test func `a leader whose database stalled before its election transfers leadership`() {
        let stalled = (leader + 1) % 3
        delayCommits(of: stalled, seconds: 100)
        write(seconds: 12)
        world.machines[leader].member?.transferLeadership(to: world.machines[stalled].id)
        world.wake(leader)
        let isElected = world.run(atMost: 1_000) { world.leader == stalled }
        #expect(isElected)
        write(seconds: 5)
        #expect(world.leader != nil && world.leader != stalled)
        #expect(transfers == 1)
        #expect(world.violations.isEmpty)
    }

    @Test(arguments: [1, 2])
    func `leadership moves to the only member whose backend commits are not stalled`(offset: Int) {
        let (healthy, stalled) = ((leader + offset) % 3, (leader + 3 - offset) % 3)
        delayCommits(of: leader, stalled, seconds: 100)
        write(seconds: 20)
        #expect(world.leader == healthy)
        #expect(world.violations.isEmpty)
    }

    @Test(arguments: [15, 500])
    func `each member transfers leadership at most once if every database is slow`(
        commitSeconds: Int
    ) {
        delayCommits(of: 0, 1, 2, seconds: commitSeconds)
        write(seconds: 120)
        #expect(transfers > 0 && transfers <= 3)
        #expect(world.leader != nil)
        #expect(world.violations.isEmpty)
    }
}

@Suite struct SlowSnapshotSenderTests {
    @Test(arguments: [(15, true), (100, false)])
    func `a leader that sends a snapshot keeps its leadership through a short stall`(
        commitSeconds: Int,
        isKept: Bool
    ) throws {
        var options = WorldOptions()
        (options.syncDelay, options.backendDelay) = (0...0, 100...100)
        (options.snapshotCount, options.catchUpEntries) = (5, 1)
        (options.laggardBytes, options.catchUpBytes) = (16 << 10, 16 << 10)
        options.transferTime = 60_000
        let world = try World(Seed(1), options)
        try world.startAll()
        world.run(milliseconds: 6_000)
        let leader = try #require(world.leader)
        let follower = (leader + 1) % 3
        func write(seconds: Int) {
            for _ in 0..<2 * seconds {
                _ = world.put("k", String(repeating: "v", count: 16 << 10), on: leader)
                world.run(milliseconds: 500)
            }
        }
        world.crash(follower)
        write(seconds: 30)
        try world.start(follower)
        write(seconds: 3)
        world.stage.slowDisk(leader, factor: 10 * commitSeconds, for: 1_000_000_000)
        write(seconds: 30)
        let receiver = try #require(world.machines[follower].member)
        try #require(receiver.appliedIndex.rawValue < 30, "the snapshot is still in transit")
        #expect((world.leader == leader) == isKept)
        #expect(world.violations.isEmpty)
    }
}
