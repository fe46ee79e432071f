import BackupJobs
import EtcdProto
import Foundation
import SwiftProtobuf
import Testing

/// When a replay drops history.
@Suite struct ReplayRoundTests {
    private static let mebibyte: Int64 = 1 << 20

    private func put(version: Int64, bytes: Int = 1 << 20) -> Event {
        .with { ($0.kv.key, $0.kv.version, $0.kv.value) = (Data([1]), version, Data(count: bytes)) }
    }

    private let deletion = Event.with { ($0.type, $0.kv.key) = (.delete, Data([1])) }

    /// Adds the same segment until the round is full, at most 100 times.
    private func fill(_ round: inout ReplayRound, with events: [Event]) throws -> Int {
        var delta = Delta()
        delta.events = events
        let segment: [UInt8] = try delta.serializedBytes()
        var count = 0
        while !round.isFull, count < 100 {
            round.add(segment)
            count += 1
        }
        return count
    }

    @Test(arguments: [(1, 32), (100, 50)] as [(Int64, Int)])
    func `overwrites end a round at 32 MiB, or half of the snapshot`(size: Int64, count: Int) throws
    {
        var round = ReplayRound(snapshot: size * Self.mebibyte, keptBytes: 0)
        #expect(try fill(&round, with: [put(version: 2)]) == count)
        #expect(round.compacts)
    }

    @Test func `large values count as history once they are deleted, or replaced by small ones`()
        throws
    {
        for end in [deletion, put(version: 2, bytes: 1)] {
            var round = ReplayRound(snapshot: 4096, keptBytes: 0)
            #expect(try fill(&round, with: [put(version: 1), end]) == 32)
        }
    }

    @Test func `a log that only adds keys is one round`() throws {
        var round = ReplayRound(snapshot: 4096, keptBytes: 0)
        #expect(try fill(&round, with: [put(version: 1)]) == 100)
        #expect(!round.compacts)
    }

    @Test func `new keys drop the history of the backup, with which they may exceed the quota`()
        throws
    {
        var round = ReplayRound(snapshot: 2 * Self.mebibyte, keptBytes: 0)
        #expect(!round.compacts)
        _ = try fill(&round, with: [put(version: 1, bytes: 1)])
        #expect(round.compacts)
    }

    @Test func `the room follows the largest size of the database, and not the log`() throws {
        func mebibytes(keys: Int, deletes: Bool = false, keeping kept: Int64 = 0) throws -> Int64 {
            var room = ReplayRoom(snapshot: 0)
            for number in 0..<200 {
                var delta = Delta()
                var (written, deleted) = (put(version: 2), deletion)
                written.kv.key = Data([UInt8(number % keys)])
                deleted.kv.key = written.kv.key
                delta.events = deletes ? [written, deleted] : [written]
                room.add(try delta.serializedBytes())
            }
            return room.bytes(keeping: kept * Self.mebibyte) / Self.mebibyte
        }
        #expect(try mebibytes(keys: 8) == 128 + 3 * 9)
        #expect(try mebibytes(keys: 200) == 128 + 3 * 225)
        #expect(try mebibytes(keys: 200, deletes: true) == 128 + 3)
        #expect(try mebibytes(keys: 8, keeping: 100) == 128 + 250)
    }

    @Test func `an export keeps its history up to its limit`() throws {
        var round = ReplayRound(snapshot: 4096, keptBytes: 60 * Self.mebibyte)
        #expect(try fill(&round, with: [put(version: 2)]) == 60)
    }
}
