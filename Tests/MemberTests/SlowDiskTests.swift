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

    @Test func `a follower serves through a short stall, and sends clients away in a long one`()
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
    func `a stalled leader hands over without failing a write`(throughLeader: Bool) {
        stall(leader)
        #expect(write(25, on: throughLeader ? leader : follower) == 25)
        #expect(world.leader != leader)
        expectRecovery()
    }

    @Test func `the leader stays if every disk is stalled`() {
        let term = world.machines[leader].member?.term
        stall(0, 1, 2)
        #expect(write(50, on: leader) == 0)
        #expect(world.machines[follower].member?.isBehind == false)
        expectRecovery()
        #expect(world.machines[leader].member?.term == term)
    }

    @Test func `a stalled member acknowledges nothing`() {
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

    @Test func `a stalled member stops applying at its limit on memory`() throws {
        let member = try #require(world.machines[follower].member)
        let applied = member.appliedIndex
        stall(follower)
        #expect(write(100, on: leader, bytes: 16 << 10) == 100)
        #expect(member.appliedIndex > applied && member.appliedIndex < applied + 40)
        expectRecovery()
    }
}
