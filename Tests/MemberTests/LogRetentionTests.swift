import EtcdProto
import Foundation
import Keyspace
import Member
import Raft
import SimulationKit
import StoreSimulator
import TestKit
import Testing

/// How much of the Raft log stays, in memory and in the WAL.
@Suite struct LogRetentionTests {
    /// Whether the last `count` applied entries are still in the log.
    private func retains(_ member: Member, last count: UInt64) -> Bool {
        member.logTerm(at: member.appliedIndex - count) != nil
    }

    @Test func `a member without followers keeps only a few MiB of large entries`() throws {
        let lone = try LoneMember()
        for _ in 0..<16 {
            try lone.propose { request in
                request.put.key = Data("k".utf8)
                request.put.value = Data(repeating: 7, count: 1 << 20)
            }
        }
        #expect(retains(lone.member, last: 4))
        #expect(!retains(lone.member, last: 10))
        try lone.restart()
        #expect(lone.member.keyspace.revision == 17)
    }

    @Test func `a leader frees its log once an absent follower has caught up`() throws {
        var options = WorldOptions()
        options.catchUpBytes = 0
        let world = try World(Seed(3), options)
        try world.startAll()
        world.run(atMost: 10_000) { world.leader != nil }
        let leader = try #require(world.leader)
        let down = (leader + 1) % 3
        world.crash(down)
        let value = String(repeating: "x", count: 256 << 10)
        for _ in 0..<32 {
            world.put("k", value, on: leader)
            world.run(milliseconds: 200)
        }
        let member = try #require(world.machines[leader].member)
        #expect(retains(member, last: 32))
        #expect(member.cachedEntries.count < 24)

        let isQuiet = world.converges(within: 20_000)
        #expect(isQuiet)
        #expect(world.stage.occasions[.logRead] > 0)
        #expect(world.stage.occasions[.snapshotTaken] == 0)
        world.run(milliseconds: 1_000)
        #expect(!retains(member, last: 32))
        let follower = try #require(world.machines[(leader + 2) % 3].member)
        #expect(retains(follower, last: 32))
        #expect(world.violations.isEmpty)
    }
}
