import EtcdProto
import Foundation
import Keyspace
import Member
import Raft
import SwiftProtobuf
import Testing

/// What a member does between the turns in which it applies one large entry.
@Suite struct LargeEntryTests {
    private let lone: LoneMember

    init() throws {
        lone = try LoneMember { $0.limits.keysPerTurn = 2 }
        try lone.grant(1, ttl: 60)
        try lone.grant(2, ttl: 60)
        for number in 0..<20 { try lone.propose { $0.put.key = Data("k\(number)".utf8) } }
    }

    private let deletion = InternalRaftRequest.with {
        ($0.deleteRange.key, $0.deleteRange.rangeEnd) = (Data("k".utf8), Data("l".utf8))
    }

    @Test
    func `a lease is renewed while a large entry is applied, unless a committed entry revokes it`()
        throws
    {
        let member = lone.member
        var deleted: Int64?
        member.propose(deletion) {
            if case .success(.deleteRange(let response)) = $0 { deleted = response.deleted }
        }
        member.propose(.with { $0.leaseRevoke.id = 2 }) { _ in }
        while member.committedIndex < member.appliedIndex + 2 { lone.takeTurn() }
        var renewals: [Int64: Member.Renewal] = [:]
        for id: Int64 in [1, 2] { member.renewLease(LeaseID(id)) { renewals[id] = $0 } }
        lone.takeTurn()
        #expect(deleted == nil)
        #expect(renewals == [1: .renewed(ttl: 60)])
        lone.settle()
        #expect(deleted == 20)
        #expect(renewals[2] == .notFound)
    }

    @Test func `a crash while applying a large entry loses none of it`() throws {
        let revision = lone.member.keyspace.revision
        lone.member.propose(deletion) { _ in }
        while lone.member.keyspace.keyCount > 10 { lone.takeTurn() }
        #expect(lone.member.keyspace.revision == revision)
        try lone.crash()
        #expect(lone.member.keyspace.keyCount == 0)
        #expect(lone.member.keyspace.revision == revision + 1)
    }
}
