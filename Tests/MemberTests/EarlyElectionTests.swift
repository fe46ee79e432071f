import EtcdProto
import Keyspace
import Member
import Raft
import SimulationKit
import StorageDoubles
import StoreSimulator
import TestKit
import Testing

/// Elections that do not wait for Raft's timer, and the evidence that must not start one.
@Suite struct EarlyElectionTests {
    private func cluster(
        _ size: Int = 3,
        seed: UInt64,
        preVote: Bool = true
    ) throws -> (world: World, leader: Int, followers: [Int]) {
        var options = WorldOptions()
        options.members = size
        options.preVote = preVote
        let world = try World(Seed(seed), options)
        try world.startAll()
        world.run(milliseconds: 8_000 + Int(seed) * 7)
        let leader = try #require(world.leader)
        return (world, leader, world.machines.indices.filter { $0 != leader })
    }

    private func millisecondsToWrite(_ world: World, on index: Int) -> Int {
        let start = world.now
        let write = world.put("k", "v", on: index)
        world.run(atMost: 10_000) { write.result != nil }
        #expect(write.isSuccess)
        #expect(world.violations.isEmpty)
        return world.now - start
    }

    @Test(arguments: [3, 5], 1...5 as ClosedRange<UInt64>)
    func `the lowest ID starts a cluster's first election`(size: Int, seed: UInt64) throws {
        var options = WorldOptions()
        options.members = size
        let world = try World(Seed(seed), options)
        try world.startAll()
        // The members apply their first entries, and Raft's timers elect none of them.
        world.drops = { $0.kind == .preVote }
        world.run(milliseconds: 500)
        let lowest = try #require(world.machines.map(\.id).min())
        let index = try #require(world.machines.firstIndex { $0.id == lowest })
        let node = lowest.node
        world.drops = { $0.kind == .preVote && $0.from != node }
        world.machines[index].member?.peerConnected(world.machines[(index + 1) % size].id)
        world.wake(index)
        world.run(milliseconds: 100)
        #expect(world.leader == index)
        #expect(world.violations.isEmpty)
    }

    @Test(arguments: 1...5 as ClosedRange<UInt64>)
    func `no member gives up its leader to start a first election`(seed: UInt64) throws {
        let (world, leader, followers) = try cluster(seed: seed)
        for index in followers {
            let member = try #require(world.machines[index].member)
            member.peerConnected(world.machines[leader].id)
            #expect(member.hasLeader)
        }
    }

    @Test(arguments: [3, 5], 1...30 as ClosedRange<UInt64>)
    func `a killed leader is replaced without an election timeout`(size: Int, seed: UInt64) throws {
        let (world, leader, followers) = try cluster(size, seed: seed)
        let member = try #require(world.machines[followers[0]].member)
        let term = member.term
        world.crash(leader)
        world.run(milliseconds: 6)
        let elapsed = millisecondsToWrite(world, on: followers[0])
        // Five members may split the vote once.
        let isSplit = size == 5 && member.term == term + 2
        #expect(elapsed < (isSplit ? 300 : 100))
        #expect(isSplit || member.term == term + 1)
    }

    @Test(arguments: [0, 1], 1...5 as ClosedRange<UInt64>)
    func `after the leader crashes, the follower with the longer log is elected within 100 ms`(
        behind: Int,
        seed: UInt64
    ) throws {
        let (world, leader, followers) = try cluster(seed: seed)
        let node = world.machines[followers[behind]].id.node
        world.drops = { $0.kind == .append && $0.to == node }
        _ = millisecondsToWrite(world, on: leader)
        world.crash(leader)
        world.drops = nil
        world.run(milliseconds: 100)
        #expect(world.leader == followers[1 - behind])
    }

    @Test(arguments: 1...15 as ClosedRange<UInt64>)
    func `a silent leader is replaced after one election timeout`(seed: UInt64) throws {
        let (world, leader, _) = try cluster(seed: seed)
        world.crash(leader, tear: .nothing)
        world.run(milliseconds: 750)
        #expect(world.leader == nil)
        world.run(milliseconds: 350)
        #expect(world.leader != nil)
    }

    @Test func `without pre-vote a killed leader is replaced after the timeout`() throws {
        let (world, leader, followers) = try cluster(seed: 1, preVote: false)
        world.crash(leader)
        world.run(milliseconds: 6)
        #expect(millisecondsToWrite(world, on: followers[0]) > 750)
    }

    @Test(arguments: World.Refusal.allCases, [3, 5])
    func `a minority whose connections are refused does not depose the leader`(
        refusal: World.Refusal,
        size: Int
    ) throws {
        let (world, leader, followers) = try cluster(size, seed: 1)
        let term = world.machines[leader].member?.term
        world.refuse(Array(followers.prefix(size / 2)), at: leader, refusal, milliseconds: 3_000)
        world.run(milliseconds: 5_000)
        #expect(world.leader == leader)
        #expect(world.machines[leader].member?.term == term)
        #expect(millisecondsToWrite(world, on: followers[0]) < 100)
    }

    @Test(arguments: 1...5 as ClosedRange<UInt64>)
    func `no follower campaigns early while a proxy in front of the leader restarts`(seed: UInt64)
        throws
    {
        let (world, leader, followers) = try cluster(seed: seed)
        world.refuse(followers, at: leader, .inboundProxy, milliseconds: 500)
        world.run(milliseconds: 3_000)
        #expect(world.leader == leader)
        #expect(followers.allSatisfy { world.machines[$0].member?.counters.earlyCampaigns == 0 })
    }

    @Test func `a write that was forwarded to a killed leader fails at once`() throws {
        let (world, leader, followers) = try cluster(seed: 1)
        world.drops = { $0.kind == .propose }
        let write = world.put("k", "v", on: followers[0])
        world.run(milliseconds: 10)
        world.crash(leader)
        world.run(milliseconds: 100)
        #expect(write.error == .timeoutDueToLeaderFail)
    }

    /// With a head start, the follower that would win is cut off that long before the other.
    @Test(
        arguments: [(World.Refusal.everything, 0), (.unnoticed, 0), (.unnoticed, 900)],
        1...10 as ClosedRange<UInt64>
    )
    func `a deposed leader acknowledges no renewal, and its successor restarts the TTL`(
        fault: (refusal: World.Refusal, headStart: Int),
        seed: UInt64
    ) throws {
        let (refusal, headStart) = fault
        let (world, leader, followers) = try cluster(seed: seed)
        let old = try #require(world.machines[leader].member)
        let follower = try #require(world.machines[followers[0]].member)
        var grant = InternalRaftRequest()
        (grant.leaseGrant.id, grant.leaseGrant.ttl) = (1, 5)
        old.propose(grant) { _ in }
        world.wake(leader)
        world.run(milliseconds: 110 * Int(seed))
        if headStart > 0 {
            let winner = try #require(
                followers.max { world.machines[$0].id < world.machines[$1].id }
            )
            world.refuse([winner], at: leader, refusal, milliseconds: 60_000)
            world.run(milliseconds: headStart)
        }
        var isRenewed = false
        world.refuse(followers, at: leader, refusal, milliseconds: 60_000)
        let cutAt = world.now
        world.run(milliseconds: 100)
        #expect(world.leader != leader)
        for _ in 0..<150 {
            old.renewLease(LeaseID(1)) { if $0 == .renewed(ttl: 5) { isRenewed = true } }
            world.wake(leader)
            world.run(milliseconds: 20)
        }
        #expect(!isRenewed)
        world.run(atMost: 20_000) { follower.keyspace.lease(LeaseID(1)) == nil }
        #expect(follower.keyspace.lease(LeaseID(1)) == nil)
        #expect(world.now >= cutAt + 5_000)
    }
}
