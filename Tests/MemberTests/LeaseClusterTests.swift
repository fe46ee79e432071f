import EtcdProto
import Foundation
import Keyspace
import Member
import Raft
import SimulationKit
import Storage
import StorageDoubles
import StoreSimulator
import TestKit
import Testing

/// Leases while leaders change.
@Suite struct LeaseClusterTests {
    private func cluster(seed: UInt64 = 1) throws -> World {
        let world = try World(members: 3, seed: seed)
        try world.startAll()
        world.run(atMost: 10_000) { world.leader != nil }
        let leader = try #require(world.leader)
        let write = world.put("first", "v", on: leader)
        world.run(atMost: 5_000) { write.result != nil }
        return world
    }

    private func propose(
        _ world: World,
        on index: Int,
        _ fill: (inout InternalRaftRequest) -> Void
    ) throws {
        var request = InternalRaftRequest()
        fill(&request)
        var result: Result<ApplyResponse, EtcdError>?
        world.machines[index].member?.propose(request) { result = $0 }
        world.wake(index)
        world.run(atMost: 5_000) { result != nil }
        _ = try #require(result).get()
    }

    /// A lease with a key.
    private func grant(_ id: Int64, ttl: Int64, _ world: World, on index: Int) throws {
        try propose(world, on: index) { request in
            request.leaseGrant.id = id
            request.leaseGrant.ttl = ttl
        }
        try propose(world, on: index) { request in
            request.put.key = Data("leased\(id)".utf8)
            request.put.lease = id
        }
    }

    private func renew(_ id: Int64, _ world: World, on index: Int) -> Member.Renewal? {
        var renewal: Member.Renewal?
        world.machines[index].member?.renewLease(LeaseID(id)) { renewal = $0 }
        world.wake(index)
        world.run(atMost: 8_000) { renewal != nil }
        return renewal
    }

    private func has(_ id: Int64, _ world: World, on index: Int) -> Bool {
        world.machines[index].member?.keyspace.lease(LeaseID(id)) != nil
    }

    private func others(_ world: World, than index: Int) -> [Int] {
        world.machines.indices.filter { $0 != index }
    }

    @Test(arguments: 1...5)
    func `a new leader resets lease TTLs, and then expires the leases`(seed: UInt64) throws {
        let world = try cluster(seed: seed)
        let first = try #require(world.leader)
        try grant(1, ttl: 5, world, on: (first + 1) % 3)
        world.run(milliseconds: 4_000)
        world.crash(first)
        world.run(atMost: 10_000) { world.leader.map { $0 != first } ?? false }
        let second = try #require(world.leader)
        let promotedAt = world.now
        world.run(atMost: 60_000) { !has(1, world, on: second) }
        #expect(!has(1, world, on: second))
        #expect(world.now - promotedAt >= 5_000)
        // The TTL, an election timeout, the skipped election timeout, and a tick or two.
        #expect(world.now - promotedAt < 7_400)
        #expect(world.machines[second].member?.value(of: "leased1") == nil)
        let isQuiet = world.converges(within: 20_000)
        #expect(isQuiet)
        for index in world.machines.indices { #expect(!has(1, world, on: index)) }
        #expect(world.violations.isEmpty)
    }

    /// Raft puts an empty entry in place of a membership change that overlaps another.
    @Test func `an empty entry within a term extends no lease`() throws {
        let world = try cluster()
        let leader = try #require(world.leader)
        try grant(1, ttl: 5, world, on: leader)
        world.run(milliseconds: 3_000)
        let member = try #require(world.machines[leader].member)
        let before = member.appliedIndex
        member.receive(
            Message(
                kind: .propose,
                to: NodeID(rawValue: world.machines[leader].id.rawValue),
                from: NodeID(rawValue: world.machines[(leader + 1) % 3].id.rawValue),
                entries: [Entry(term: .zero, index: .zero, data: [])]
            )
        )
        world.wake(leader)
        world.run(milliseconds: 500)
        #expect(member.appliedIndex > before && has(1, world, on: leader))
        world.run(milliseconds: 3_000)
        #expect(!has(1, world, on: leader))
    }

    @Test
    func `only the leader renews leases, and followers respond that they are not primary`() throws {
        let world = try cluster()
        let leader = try #require(world.leader)
        try grant(1, ttl: 5, world, on: leader)
        for index in others(world, than: leader) {
            #expect(renew(1, world, on: index) == .notPrimary)
        }
        #expect(renew(1, world, on: leader) == .renewed(ttl: 5))
        #expect(renew(2, world, on: leader) == .notFound)
    }

    @Test func `leases and their keys survive a restart of all members`() throws {
        let world = try cluster(seed: 3)
        try grant(1, ttl: 60, world, on: try #require(world.leader))
        world.run(milliseconds: 2_000)
        for index in world.machines.indices { world.crash(index, tear: .nothing) }
        let isQuiet = world.converges(within: 20_000)
        #expect(isQuiet)
        for machine in world.machines {
            let lease = machine.member?.keyspace.lease(LeaseID(1))
            #expect(lease?.sortedKeys == [Array("leased1".utf8)])
            #expect(lease?.grantedTTL == 60)
        }
        #expect(world.violations.isEmpty)
    }

    @Test func `a new leader does not report a lease as missing before it has caught up`() throws {
        let world = try cluster(seed: 2)
        // Only the leader learns that this entry is committed.
        let first = try #require(world.leader)
        world.drops = { $0.kind == .heartbeat || ($0.kind == .append && $0.entries.isEmpty) }
        try propose(world, on: first) { request in
            request.leaseGrant.id = 1
            request.leaseGrant.ttl = 60
        }
        world.crash(first)
        world.drops = nil
        var answers = 0
        var isKnown = false
        world.run(atMost: 10_000) {
            guard let leader = world.leader, leader != first else { return false }
            world.machines[leader].member?.leaseInfo(LeaseID(1), keys: false) { result in
                answers += 1
                switch result {
                case .success(let info): isKnown = info != nil
                case .failure(let error): #expect(error == .leaderChanged)
                }
                if case .success(nil) = result { Issue.record("it was granted") }
            }
            return isKnown
        }
        #expect(isKnown)
        #expect(answers > 1)
    }

    @Test(arguments: 1...5)
    func `a deposed leader does not revoke a lease that the new leader renews`(seed: UInt64) throws
    {
        let world = try cluster(seed: seed)
        let old = try #require(world.leader)
        try grant(1, ttl: 5, world, on: old)
        world.run(milliseconds: 4_500)
        world.partition([old])
        world.run(atMost: 10_000) { world.leader.map { $0 != old } ?? false }
        let successor = try #require(world.leader)
        for round in 0..<10 {
            let renewal = renew(1, world, on: successor)
            // The new leader is not the primary lessor until its first entry is applied.
            #expect(renewal == .renewed(ttl: 5) || (round == 0 && renewal == .notPrimary))
            world.run(milliseconds: 2_000)
            if round == 5 { world.healNetwork() }
        }
        #expect(has(1, world, on: successor))
        let isQuiet = world.converges(within: 20_000)
        #expect(isQuiet)
        #expect(world.violations.isEmpty)
    }

    @Test func `a deposed leader drops a lease revocation that it could not propose`() throws {
        let world = try cluster()
        let old = try #require(world.leader)
        let (heir, other) = (others(world, than: old)[0], others(world, than: old)[1])
        try grant(1, ttl: 5, world, on: old)
        world.run(milliseconds: 4_400)
        // Raft takes no proposals during a transfer whose target never hears of it, so the
        // revocation stays queued at the old leader.
        world.drops = { $0.kind == .timeoutNow }
        let member = try #require(world.machines[old].member)
        let before = member.lastLogIndex
        member.transferLeadership(to: world.machines[heir].id)
        world.wake(old)
        world.run(milliseconds: 900)
        #expect(member.isLeader)
        #expect(member.lastLogIndex == before)
        var renewal: Member.Renewal?
        member.renewLease(LeaseID(1)) { renewal = $0 }
        world.wake(old)
        world.run(milliseconds: 10)
        #expect(renewal == nil, "its time is over")

        // Transfer to another member before the first transfer times out.
        world.drops = nil
        member.transferLeadership(to: world.machines[other].id)
        world.wake(old)
        world.run(atMost: 1_000) { world.leader == other }
        #expect(world.leader == other)
        #expect(member.lastLogIndex <= before + 1, "nothing but the new leader's first entry")
        for _ in 0..<10 {
            world.run(milliseconds: 500)
            #expect(renew(1, world, on: other) == .renewed(ttl: 5))
        }
        #expect(renewal == .notPrimary)
        #expect(world.violations.isEmpty)
    }

    @Test func `renewing an expired lease waits for its revocation and then fails`() throws {
        let world = try cluster()
        let leader = try #require(world.leader)
        try grant(1, ttl: 5, world, on: leader)
        // The followers hear nothing, so the revocation is not committed.
        world.run(milliseconds: 4_900)
        world.drops = { $0.kind == .append }
        world.run(milliseconds: 500)
        #expect(has(1, world, on: leader))
        var renewal: Member.Renewal?
        world.machines[leader].member?.renewLease(LeaseID(1)) { renewal = $0 }
        world.wake(leader)
        world.run(milliseconds: 300)
        #expect(renewal == nil)
        world.drops = nil
        world.run(atMost: 5_000) { renewal != nil }
        #expect(renewal == .notFound)
        #expect(!has(1, world, on: leader))
    }

    @Test func `a renewal that waits for a quorum keeps its lease, while others expire`() throws {
        let world = try cluster()
        let leader = try #require(world.leader)
        let member = try #require(world.machines[leader].member)
        for id: Int64 in [1, 2] { try grant(id, ttl: 5, world, on: leader) }
        world.run(milliseconds: 4_600)
        // Entries are still committed, but no round is confirmed.
        world.drops = { $0.kind == .heartbeatResponse }
        var renewal: Member.Renewal?
        member.renewLease(LeaseID(1)) { renewal = $0 }
        world.wake(leader)
        world.run(milliseconds: 800)
        #expect(renewal == nil)
        #expect(has(1, world, on: leader))
        #expect(!has(2, world, on: leader))
        world.drops = nil
        world.run(atMost: 5_000) { renewal != nil }
        #expect(renewal == .renewed(ttl: 5))
        #expect(world.violations.isEmpty)
    }

    @Test func `one quorum round acknowledges all earlier renewals, and no later one`() throws {
        let world = try cluster()
        let leader = try #require(world.leader)
        let member = try #require(world.machines[leader].member)
        try grant(1, ttl: 60, world, on: leader)
        var held: [Raft.Message] = []
        world.drops = { message in
            guard message.kind == .heartbeatResponse, !message.context.isEmpty else { return false }
            held.append(message)
            return true
        }
        var acknowledged = 0
        for count in [100, 10] {
            for _ in 0..<count {
                member.renewLease(LeaseID(1)) { if $0 == .renewed(ttl: 60) { acknowledged += 1 } }
            }
            world.wake(leader)
            world.run(milliseconds: 30)
        }
        #expect(acknowledged == 0)
        var rounds: Set<[UInt8]> = []
        for expected in [100, 110] {
            let responses = held
            held = []
            rounds.formUnion(responses.map { $0.context })
            for response in responses { member.receive(response) }
            world.wake(leader)
            world.run(milliseconds: 30)
            #expect(acknowledged == expected)
        }
        #expect(rounds.count == 2)
    }

    @Test(arguments: 1...3)
    func `a leader that was paused before its first commit does not renew a revoked lease`(
        seed: UInt64
    ) throws {
        let world = try cluster(seed: seed)
        let first = try #require(world.leader)
        try grant(1, ttl: 60, world, on: first)
        world.run(milliseconds: 500)
        let paused = others(world, than: first)[0]
        let member = try #require(world.machines[paused].member)
        let node = world.machines[paused].id.node
        // The acknowledgements of its first entry stay in its sockets.
        var held: [Raft.Message] = []
        world.drops = { message in
            guard message.kind == .appendResponse, message.to == node else { return false }
            held.append(message)
            return true
        }
        world.machines[first].member?.transferLeadership(to: world.machines[paused].id)
        world.wake(first)
        world.run(milliseconds: 250)
        let committed = member.committedIndex
        try #require(member.isLeader && committed < member.lastLogIndex)

        world.stage.pause(paused, for: 8_000_000)
        world.drops = { $0.to == node || $0.from == node }
        world.run(atMost: 5_000) { world.leader != paused }
        try propose(world, on: try #require(world.leader)) { $0.leaseRevoke.id = 1 }
        world.run(atMost: 10_000) { !world.stage.isPaused(paused) }
        world.run(milliseconds: 10)

        var renewal: Member.Renewal?
        member.renewLease(LeaseID(1)) { renewal = $0 }
        for message in held { member.receive(message) }
        world.wake(paused)
        world.run(milliseconds: 200)
        #expect(member.isLeader && member.appliedIndex > committed)
        #expect(has(1, world, on: paused))
        #expect(renewal == nil)
        world.drops = nil
        world.run(atMost: 8_000) { renewal != nil }
        #expect(renewal == .notPrimary)
        #expect(world.violations.isEmpty)
    }

    @Test func `a restarted member catches up on lease grants and expiries`() throws {
        let world = try cluster(seed: 4)
        let leader = try #require(world.leader)
        let down = others(world, than: leader)[0]
        try grant(1, ttl: 5, world, on: leader)
        world.run(milliseconds: 500)
        world.crash(down)
        try grant(2, ttl: 60, world, on: leader)
        world.run(milliseconds: 7_000)
        let isQuiet = world.converges(within: 20_000)
        #expect(isQuiet)
        #expect(!has(1, world, on: down))
        #expect(
            world.machines[down].member?.keyspace.lease(LeaseID(2))?.sortedKeys
                == [Array("leased2".utf8)]
        )
        #expect(world.violations.isEmpty)
    }
}
