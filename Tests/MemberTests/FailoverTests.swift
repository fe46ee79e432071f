import EtcdProto
import Foundation
import Keyspace
import Member
import Raft
import SimulationKit
import StoreSimulator
import TestKit
import Testing

/// Requests that wait on a follower while the leader changes.
@Suite struct FailoverTests {
    private let world: World
    private let old: Int
    private let follower: Int
    private let other: Int
    private let member: Member

    init() throws {
        var options = WorldOptions()
        // Longer than any test waits, so that no response comes from a timeout.
        options.requestTimeoutTicks = 600
        let world = try World(Seed(1), options)
        try world.startAll()
        world.run(milliseconds: 6_000)
        let leader = try #require(world.leader)
        self.world = world
        old = leader
        follower = (leader + 1) % 3
        other = (leader + 2) % 3
        member = try #require(world.machines[(leader + 1) % 3].member)
    }

    /// Loses the leader's messages without closing its connections, as a power loss does.
    private func silenceLeader() {
        let node = world.machines[old].id.node
        world.drops = { $0.from == node || $0.to == node }
        world.run(milliseconds: 20)
    }

    private func transferLeadership() {
        world.machines[old].member?.transferLeadership(to: world.machines[other].id)
        world.wake(old)
    }

    /// Checks how often the key `k` was written, once all members agree.
    private func expectWrites(_ count: Int64) throws {
        let isQuiet = world.converges(within: 20_000)
        #expect(isQuiet)
        var request = RangeRequest()
        request.key = Data("k".utf8)
        let version: Int64 = try member.keyspace.range(request).kvs.first?.version ?? 0
        #expect(version == count)
        #expect(world.violations.isEmpty)
    }

    @Test(arguments: [false, true])
    func `a write after the leader was killed is applied once`(restarts: Bool) throws {
        silenceLeader()
        world.crash(old)
        world.drops = nil
        if restarts { try world.start(old) }
        let write = world.put("k", "v", on: follower)
        world.run(atMost: 10_000) { write.result != nil }
        #expect(write.isSuccess)
        try expectWrites(1)
    }

    @Test func `a write to a follower is applied once if the leader has been silent for 700 ms`()
        throws
    {
        silenceLeader()
        world.run(milliseconds: 700)
        let write = world.put("k", "v", on: follower)
        world.run(atMost: 10_000) { write.result != nil }
        #expect(write.isSuccess)
        try expectWrites(1)
    }

    @Test
    func `a follower still forwards writes to a disconnected leader that it hears from`() throws {
        let term = member.term
        member.peerDisconnected(world.machines[old].id)
        let write = world.put("k", "v", on: follower)
        world.run(milliseconds: 200)
        #expect(write.isSuccess)
        #expect(member.term == term)
        try expectWrites(1)
    }

    @Test func `forwarded proposals fail when the new leader has committed an entry`() throws {
        silenceLeader()
        let applied = member.appliedIndex
        let write = world.put("k", "v", on: follower)
        var change: EtcdError?
        member.updateMember(member.memberID, peerURLs: ["http://moved:2380"]) { result in
            if case .failure(let error) = result { change = error }
        }
        world.run(atMost: 10_000) { member.appliedIndex > applied }
        #expect(write.error == .timeoutDueToLeaderFail)
        #expect(change == .timeoutDueToLeaderFail)
        try expectWrites(0)
    }

    @Test func `a linearizable read is repeated on the new leader`() throws {
        let write = world.put("k", "v", on: old)
        world.run(atMost: 1_000) { write.result != nil }
        silenceLeader()
        let read = world.get("k", on: follower)
        world.run(atMost: 10_000) { read.result != nil }
        #expect((try? read.result?.get()) == "v")
        try expectWrites(1)
    }

    @Test func `a forwarded write succeeds if the leader replicated it before crashing`() throws {
        let node = world.machines[old].id.node
        world.drops = { $0.kind == .appendResponse && $0.to == node }
        let write = world.put("k", "v", on: follower)
        world.run(milliseconds: 50)
        #expect(write.result == nil)
        world.crash(old)
        world.drops = nil
        world.run(atMost: 10_000) { write.result != nil }
        #expect(write.isSuccess)
        try expectWrites(1)
    }

    @Test func `a write that the former leader forwards after a transfer succeeds`() throws {
        var delayed: [Message] = []
        world.drops = { message in
            if message.kind == .propose { delayed.append(message) }
            return message.kind == .propose
        }
        let applied = member.appliedIndex
        let write = world.put("k", "v", on: follower)
        world.run(milliseconds: 20)
        transferLeadership()
        world.run(milliseconds: 500)
        #expect(world.leader == other)
        #expect(member.appliedIndex > applied)
        world.drops = nil
        for message in delayed { world.machines[old].member?.receive(message) }
        world.wake(old)
        world.run(atMost: 1_000) { write.result != nil }
        #expect(write.isSuccess)
        try expectWrites(1)
    }

    @Test func `a write lost in a leadership transfer fails after an election timeout`() throws {
        world.drops = { $0.kind == .propose }
        let write = world.put("k", "v", on: follower)
        world.run(milliseconds: 20)
        transferLeadership()
        world.run(milliseconds: 1_300)
        #expect(write.error == .timeoutDueToLeaderFail)
        try expectWrites(0)
    }
}
