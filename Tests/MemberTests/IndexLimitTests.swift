import EtcdProto
import Foundation
import Keyspace
import Member
import Testing

/// A member whose index is full refuses puts, and nothing else.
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

    @Test func `keys fill the index, and deleted ones count as history`() throws {
        fill { "key-\($0)" }
        #expect(keyspace.indexHistoryBytes == 0)
        try compact()
        #expect(throws: EtcdError.indexFull) { try put("another") }
        try lone.propose {
            ($0.deleteRange.key, $0.deleteRange.rangeEnd) = (Data("k".utf8), Data("l".utf8))
        }
        #expect(keyspace.keyCount == 0 && keyspace.indexHistoryBytes == keyspace.indexBytes)
        try compact()
        try put("another")
        #expect(throws: EtcdError.indexFull) { try put("a third") }
        try compact()
        try put("a third")
        try put("a fourth")
    }
}
