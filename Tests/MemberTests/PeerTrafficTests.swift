import Member
import Raft
import SimulationKit
import StoreSimulator
import TestKit
import Testing

/// The messages that a read and a write cost.
@Suite struct PeerTrafficTests {
    private func cluster(_ size: Int) throws -> (world: World, leader: Int) {
        let world = try World(members: size)
        try world.startAll()
        world.run(milliseconds: 6_000)
        return (world, try #require(world.leader))
    }

    @Test(arguments: [(3, true), (5, false)])
    func `a linearizable read on a follower needs a heartbeat round with 5 members, not with 3`(
        size: Int,
        isServed: Bool
    ) throws {
        let (world, leader) = try cluster(size)
        world.drops = { $0.kind == .heartbeatResponse }
        let read = world.get("k", on: (leader + 1) % size)
        world.run(milliseconds: 300)
        #expect(read.isSuccess == isServed)
    }

    @Test func `a follower in a newer term ignores a late read index response from the old leader`()
        throws
    {
        let (world, leader) = try cluster(3)
        let reader = (leader + 1) % 3
        let (old, member) = (world.machines[leader].id.node, world.machines[reader].member)
        var responses: [Message] = []
        world.drops = { message in
            if message.kind == .readIndexResponse { responses.append(message) }
            return message.kind == .readIndexResponse || message.kind == .append
        }
        let read = world.get("k", on: reader)
        world.run(milliseconds: 30)
        let response = try #require(responses.first)
        #expect(response.from == old)
        world.partition([leader])
        world.run(atMost: 3_000) { member?.term != response.term }
        member?.receive(response)
        world.wake(reader)
        world.run(milliseconds: 30)
        #expect(read.result == nil)
    }

    @Test func `a follower sends about one append response per write`() throws {
        let (world, leader) = try cluster(3)
        var acknowledgements = 0
        world.drops = { message in
            if message.kind == .appendResponse { acknowledgements += 1 }
            return false
        }
        for number in 0..<50 {
            let write = world.put("k", "\(number)", on: leader)
            world.run(milliseconds: 30)
            #expect(write.isSuccess)
        }
        // Announcing the commit index would double them, but for the ticks in between.
        #expect((100..<130).contains(acknowledgements))
    }
}
