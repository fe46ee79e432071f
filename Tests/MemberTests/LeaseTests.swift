import EtcdProto
import Foundation
import Keyspace
import Member
import Raft
import TestKit
import Testing

/// Leases in a one-member cluster, with ticks of 100 ms and an election timeout of 10 ticks.
@Suite struct LeaseTests {
    @Test func `a lease and its keys expire after the TTL, and not before`() throws {
        let lone = try LoneMember()
        let grant = try lone.grant(0, ttl: 5)
        #expect(grant.id > 0 && grant.ttl == 5)
        try lone.propose { request in
            request.put.key = Data("k".utf8)
            request.put.lease = grant.id
        }
        #expect(try lone.remaining(grant.id) == 4)
        lone.tick(50)
        #expect(lone.has(grant.id))
        #expect(lone.member.keyspace.keyCount == 1)
        lone.tick()
        #expect(!lone.has(grant.id))
        #expect(lone.member.keyspace.keyCount == 0)
        #expect(try lone.remaining(grant.id) == nil)
        #expect(lone.renew(grant.id) == .notFound)
    }

    @Test func `generated lease IDs are positive and unique`() throws {
        let lone = try LoneMember()
        let ids = try (0..<300).map { _ in try lone.grant(0, ttl: 60).id }
        #expect(Set(ids).count == 300)
        #expect(ids.allSatisfy { $0 > 0 })
    }

    @Test func `a short TTL is raised to one and a half election timeouts`() throws {
        #expect(try LoneMember().grant(1, ttl: 1).ttl == 2)
        let slow = try LoneMember {
            $0.tickMilliseconds = 500
            $0.electionTicks = 11
        }
        // 16 ticks of half a second.
        #expect(try slow.grant(1, ttl: 1).ttl == 8)
    }

    @Test func `a lease that is renewed in time does not expire`() throws {
        let lone = try LoneMember()
        try lone.grant(1, ttl: 5)
        for _ in 0..<20 {
            lone.tick(50)
            #expect(lone.renew(1) == .renewed(ttl: 5))
            #expect(try lone.remaining(1) == 4)
        }
        lone.tick(51)
        #expect(lone.renew(1) == .notFound)
    }

    @Test func `expired leases are revoked in batches of 100, and ten batches a tick`() throws {
        let lone = try LoneMember()
        let member = lone.member
        for id in 1...1_600 as ClosedRange<Int64> { try lone.grant(id, ttl: id <= 100 ? 6 : 5) }
        lone.tick(50)
        member.tick()
        var hasMore = true
        while hasMore {
            hasMore = lone.takeTurn()
            #expect(member.lastLogIndex.rawValue - member.appliedIndex.rawValue <= 100)
        }
        #expect(member.keyspace.allLeases.count == 600)
        lone.tick(9)
        #expect(member.keyspace.allLeases.count == 100)
        lone.tick()
        #expect(member.keyspace.allLeases.isEmpty)
    }

    @Test func `a restart keeps leases and their keys, and resets their TTLs`() throws {
        let lone = try LoneMember()
        try lone.grant(1, ttl: 5)
        try lone.propose { request in
            request.put.key = Data("k".utf8)
            request.put.lease = 1
        }
        lone.tick(40)
        try lone.restart()
        #expect(lone.member.keyspace.lease(LeaseID(1))?.sortedKeys == [Array("k".utf8)])
        // The TTL, plus an election timeout for the time without a leader.
        lone.tick(60)
        #expect(lone.has(1))
        lone.tick()
        #expect(!lone.has(1))
        #expect(lone.member.keyspace.keyCount == 0)
    }

    @Test func `time that a stalled member spends without Raft ticks counts towards lease expiry`()
        throws
    {
        let lone = try LoneMember()
        try lone.grant(1, ttl: 5)
        lone.tick(1, missed: 48)
        #expect(try lone.remaining(1) == 0)
        #expect(lone.has(1))
        lone.tick(2)
        #expect(!lone.has(1))
    }

    @Test func `a lease granted or renewed right after the member was stalled gets its full TTL`()
        throws
    {
        let lone = try LoneMember()
        try lone.grant(1, ttl: 5)
        lone.tick(20)
        // Two seconds without a tick. Requests are handled before the late tick.
        lone.member.noticeLateness(ticks: 20)
        #expect(lone.renew(1) == .renewed(ttl: 5))
        #expect(try lone.remaining(1) == 4)
        try lone.grant(2, ttl: 5)
        lone.tick(1, missed: 19)
        lone.tick(50)
        #expect(lone.has(1))
        #expect(lone.has(2))
        lone.tick()
        #expect(!lone.has(1))
        #expect(!lone.has(2))
    }

    // MARK: Checkpoints

    @Test func `without checkpoints a restart resets a lease to its full TTL`() throws {
        let lone = try LoneMember()
        try lone.grant(1, ttl: 600)
        lone.tick(4_000)
        #expect(lone.member.keyspace.lease(LeaseID(1))?.remainingTTL == 0)
        try lone.restart()
        #expect(try lone.remaining(1) == 600)
    }

    @Test(arguments: [true, false])
    func `with checkpoints a lease keeps its remaining TTL across a restart`(isNew: Bool) throws {
        let lone = try LoneMember { configuration in
            configuration.leaseCheckpoint = true
            configuration.leaseCheckpointPersist = !isNew
            configuration.serverVersion = ServerVersion(major: 3, minor: isNew ? 6 : 5)
        }
        try lone.grant(1, ttl: 600)
        lone.tick(3_000)
        #expect(lone.member.keyspace.lease(LeaseID(1))?.remainingTTL == 0)
        lone.tick()
        #expect(lone.member.keyspace.lease(LeaseID(1))?.remainingTTL == 300)
        lone.tick(1_000)
        try lone.restart()
        #expect(try lone.remaining(1) == 300)
        lone.tick(3_010)
        #expect(lone.has(1))
        lone.tick()
        #expect(!lone.has(1))
    }

    @Test func `before 3.6, a lease checkpoint does not survive a restart by default`() throws {
        let lone = try LoneMember { configuration in
            configuration.leaseCheckpoint = true
            configuration.serverVersion = ServerVersion(major: 3, minor: 5)
        }
        try lone.grant(1, ttl: 600)
        lone.tick(3_001)
        #expect(lone.member.keyspace.lease(LeaseID(1))?.remainingTTL == 300)
        try lone.restart()
        #expect(lone.member.keyspace.lease(LeaseID(1))?.remainingTTL == 0)
    }

    @Test func `a lease renewal clears the checkpoint before it responds`() throws {
        let lone = try LoneMember { $0.leaseCheckpoint = true }
        try lone.grant(1, ttl: 600)
        lone.tick(3_001)
        #expect(lone.member.keyspace.lease(LeaseID(1))?.remainingTTL == 300)
        var renewal: Member.Renewal?
        lone.member.renewLease(LeaseID(1)) { renewal = $0 }
        #expect(renewal == nil)
        lone.settle()
        #expect(renewal == .renewed(ttl: 600))
        #expect(lone.member.keyspace.lease(LeaseID(1))?.remainingTTL == 0)
        try lone.restart()
        #expect(try lone.remaining(1) == 600)
    }

    @Test
    func `an in-flight checkpoint does not shorten a lease that is renewed meanwhile`() throws {
        let lone = try LoneMember { $0.leaseCheckpoint = true }
        try lone.grant(1, ttl: 600)
        lone.tick(3_000)
        // It is proposed in this tick and not applied yet when the renewal comes.
        lone.member.tick()
        #expect(lone.renew(1) == .renewed(ttl: 600))
        #expect(lone.member.keyspace.lease(LeaseID(1))?.remainingTTL == 0)
    }

    @Test
    func `a lease renewal also clears a TTL checkpoint that is proposed while it is in flight`()
        throws
    {
        let lone = try LoneMember {
            $0.leaseCheckpoint = true
            $0.leaseCheckpointSeconds = 1
        }
        try lone.grant(1, ttl: 8)
        lone.tick(25)
        var renewal: Member.Renewal?
        lone.member.renewLease(LeaseID(1)) { renewal = $0 }
        // The log is slow, and the next checkpoint follows the entry that clears the last.
        for _ in 0..<11 { lone.member.tick() }
        lone.settle()
        #expect(renewal == .renewed(ttl: 8))
        #expect(lone.member.keyspace.lease(LeaseID(1))?.remainingTTL == 0)
    }
}
