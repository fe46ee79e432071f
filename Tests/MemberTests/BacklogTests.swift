import EtcdProto
import Foundation
import Keyspace
import Member
import Raft
import SimulationKit
import StoreSimulator
import TestKit
import Testing

/// Writes that arrive faster than a member's database commits them.
@Suite struct BacklogTests {
    private func cluster() throws -> (world: World, leader: Int) {
        var options = WorldOptions()
        options.pendingBytes = 256 << 10
        // A slow disk multiplies both delays, which leaves the WAL's at zero.
        options.syncDelay = 0...0
        options.backendDelay = 50...50
        let world = try World(Seed(1), options)
        try world.startAll()
        world.run(milliseconds: 6_000)
        let leader = try #require(world.leader)
        return (world, leader)
    }

    @Test(arguments: [(0, 0), (0, 1), (1, 1)])
    func `writes wait for a slow database`(slow: Int, contacted: Int) throws {
        let (world, leader) = try cluster()
        world.stage.slowDisk((leader + slow) % 3, factor: 20, for: 1_000_000_000)
        let value = String(repeating: "v", count: 64 << 10)
        for _ in 0..<10 {
            let writes = (0..<3).map { world.put("k\($0)", value, on: (leader + contacted) % 3) }
            world.run(atMost: 10_000) { writes.allSatisfy { $0.result != nil } }
            let succeeded = writes.filter(\.isSuccess).count
            #expect(succeeded == 3)
        }
        #expect(world.violations.isEmpty)
    }

    @Test func `a follower with a slow database holds a bounded number of entries`() throws {
        let (world, leader) = try cluster()
        let follower = (leader + 1) % 3
        world.stage.slowDisk(follower, factor: 20, for: 1_000_000_000)
        let value = String(repeating: "v", count: 16 << 10)
        var most: UInt64 = 0
        for _ in 0..<600 {
            world.put("k", value, on: leader)
            world.run(milliseconds: 20)
            guard let member = world.machines[follower].member else { continue }
            most = max(most, member.committedIndex.rawValue - member.appliedIndex.rawValue)
        }
        // The limit is 16 entries, and one append has up to 64.
        #expect(most > 0 && most < 128)
        world.stage.healDisk(follower)
        let isQuiet = world.converges(within: 60_000)
        #expect(isQuiet)
        #expect(world.violations.isEmpty)
    }

    @Test func `over the limit only writes that add no data are accepted, and apply in order`()
        throws
    {
        let lone = try LoneMember { $0.limits.waitingBytes = 1_000 }
        lone.tick(30)
        var put = InternalRaftRequest()
        put.put.key = Data("k".utf8)
        put.put.value = Data(count: 2_000)
        var deletion = InternalRaftRequest()
        deletion.deleteRange.key = Data("k".utf8)
        var compaction = InternalRaftRequest()
        compaction.compaction.revision = 2
        var (refused, applied) = ([Int](), [Int]())
        for (number, request) in [put, put, deletion, compaction].enumerated() {
            lone.member.propose(request) { result in
                switch result {
                case .success: applied.append(number)
                case .failure(let error): if error == .tooManyRequests { refused.append(number) }
                }
            }
        }
        lone.settle()
        #expect(refused == [1] && applied == [0, 2, 3])
        try lone.propose { $0 = put }
    }
}
