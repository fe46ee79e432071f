import EtcdProto
import Foundation
import Keyspace
import Member
import SwiftProtobuf
import Testing

/// A member whose index is full refuses puts, and deletions that would get it killed.
@Suite struct IndexLimitTests {
    private let lone: LoneMember
    private var keyspace: Keyspace { lone.member.keyspace }

    init() throws {
        lone = try LoneMember { $0.limits.indexBytes = 4_000 }
        lone.tick(30)
    }

    private func put(_ key: String) throws { try lone.propose { $0.put.key = Data(key.utf8) } }

    private func compact() throws {
        let revision = keyspace.revision
        try lone.propose { $0.compaction.revision = revision }
    }

    private func fill(_ key: (Int) -> String) {
        #expect(throws: EtcdError.indexFull) { for number in 0..<200 { try put(key(number)) } }
    }

    @Test func `history fills the index, also after a restart, until it is compacted`() throws {
        fill { _ in "busy" }
        #expect(keyspace.indexHistoryBytes > 3_800)
        try lone.restart()
        lone.tick(30)
        #expect(throws: EtcdError.indexFull) { try put("busy") }
        try lone.grant(1, ttl: 60)
        try compact()
        #expect(keyspace.indexHistoryBytes == 0)
        try put("busy")
    }

    private func delete(_ key: String, _ end: String = "") throws {
        try lone.propose {
            ($0.deleteRange.key, $0.deleteRange.rangeEnd) = (Data(key.utf8), Data(end.utf8))
        }
    }

    @Test func `keys fill the index, until the last deletion is compacted`() throws {
        fill { "key-\($0)" }
        #expect(keyspace.indexHistoryBytes == 0)
        try compact()
        #expect(throws: EtcdError.indexFull) { try put("another") }
        try delete("key-0")
        try compact()
        #expect(keyspace.indexBytes > 4_000)
        try put("a")
        #expect(throws: EtcdError.indexFull) { try put("b") }
        for number in 1...3 { try delete("key-\(number)") }
        try compact()
        try put("b")
        try put("b")
    }

    @Test func `a deletion that does not fit the memory is refused, and a smaller one passes`()
        throws
    {
        for number in 10..<30 { try put("key-\(number)") }
        #expect(throws: EtcdError.deletionTooLarge) { try delete("k", "l") }
        #expect(throws: EtcdError.deletionTooLarge) {
            let range = DeleteRangeRequest.with { ($0.key, $0.rangeEnd) = (Data([0]), Data([0])) }
            try lone.propose { $0.txn.failure = [.with { $0.requestDeleteRange = range }] }
        }
        try delete("key-10", "key-12")
        #expect(keyspace.keyCount == 18)
    }

    @Test func `a transaction may write only as much again as may wait`() throws {
        let lone = try LoneMember { ($0.limits.waitingBytes, $0.maxRequestBytes) = (2_500, 2_000) }
        lone.tick(30)
        let keys = ["a", "b", "c"].map { Data($0.utf8) }
        for key in keys {
            try lone.propose { ($0.put.key, $0.put.value) = (key, Data(count: 999)) }
        }
        let puts = keys.map { key in
            RequestOp.with { ($0.requestPut.key, $0.requestPut.ignoreValue) = (key, true) }
        }
        #expect(throws: EtcdError.rewriteTooLarge) { try lone.propose { $0.txn.success = puts } }
        #expect(lone.member.keyspace.revision == 4)
        try lone.propose { ($0.txn.success, $0.txn.failure) = (Array(puts[1...]), [puts[0]]) }
        #expect(lone.member.keyspace.revision == 5)
    }
}
