import EtcdProto
import Foundation
import Keyspace
import KeyspaceDoubles
import SwiftProtobuf
import TestKit
import Testing

/// Ranges that are reversed, sorted or filtered, which the index answers as far as it can.
@Suite struct SortedRangeTests {
    private let backend = MemoryBackend()
    private let everything = RangeRequest.with { ($0.key, $0.rangeEnd) = (Data([0]), Data([0])) }

    /// Keys from `k10000` on, all committed. Each has its last digit as the value.
    private func filled(keys: Int) throws -> Driver {
        var driver = try Driver(backend)
        for number in 0..<keys { _ = driver.put("k\(10_000 + number)", "\(number % 10)") }
        try driver.flush()
        return driver
    }

    private func found(_ request: RangeRequest, _ keyspace: Keyspace, keys: Int = .max) throws
        -> RangeRecords
    {
        var walk = try RangeWalk(request, keyspace)
        return try #require(try walk.step(keyspace, keys: keys))
    }

    @Test func `the last keys of a range are found without visiting the others`() throws {
        let keyspace = try filled(keys: 1_000).keyspace
        let request = everything.with { ($0.sortOrder, $0.limit) = (.descend, 2) }
        let response = try found(request, keyspace, keys: 2).rows(keyspace).response
        #expect(response.kvs.map(\.key) == [bytes("k10999"), bytes("k10998")])
        #expect(response.more && response.count == 1_000)
    }

    @Test(arguments: [RangeRequest.SortTarget.key, .create, .mod, .version])
    func `a sorted and filtered range reads only the records that it returns`(
        target: RangeRequest.SortTarget
    ) throws {
        let keyspace = try filled(keys: 200).keyspace
        let request = everything.with {
            ($0.sortTarget, $0.sortOrder, $0.limit) = (target, .descend, 3)
            ($0.minModRevision, $0.maxCreateRevision) = (20, 100)
        }
        var records = try found(request, keyspace)
        var (reads, passed, isFinished) = (0, 0, false)
        while !isFinished {
            // One byte allows one record.
            isFinished = records.read(keyspace, bytes: 1) { _, _ in passed += 1 }
            reads += 1
        }
        #expect(reads == 3 && passed == 3 && records.hasMore)
    }

    @Test(arguments: [0, 5] as [Int64])
    func `a sort by value is abandoned only if the values within its limit are too large`(
        limit: Int64
    ) throws {
        let keyspace = try filled(keys: 200).keyspace
        keyspace.mostHeldBytes = 5
        let request = everything.with {
            ($0.sortTarget, $0.sortOrder, $0.limit) = (.value, .descend, limit)
        }
        var records = try found(request, keyspace)
        var passed: Int64 = 0
        let isFinished = records.read(keyspace, bytes: .max) { _, _ in passed += 1 }
        #expect(isFinished && passed == limit)
        #expect(records.abandonedBytes == (limit == 0 ? 6 : 0))
    }

    @Test(arguments: Seed.batch(2))
    func `a descending range mirrors the ascending one in an index of three levels`(seed: Seed)
        throws
    {
        var random = seed.generator()
        var driver = try filled(keys: 5_000)
        for _ in 0..<40 {
            let first = 10_000 + random.below(5_020)
            var request = RangeRequest.with { $0.key = bytes("k\(first)") }
            request.rangeEnd =
                random.chance(0.2) ? Data([0]) : bytes("k\(first - 5 + random.below(400))")
            request.keysOnly = random.chance(0.5)
            request.revision = driver.keyspace.revision - Int64(random.below(3))
            var wanted = try driver.keyspace.range(request)
            request.sortOrder = .descend
            request.limit = Int64(1 + random.below(500))
            wanted.more = wanted.count > request.limit
            wanted.kvs = wanted.kvs.suffix(Int(request.limit)).reversed()
            var walk = try RangeWalk(request, driver.keyspace)
            var records: RangeRecords?
            while records == nil {
                _ = driver.delete("k\(first + random.below(400))")
                records = try walk.step(driver.keyspace, keys: 1 + random.below(200))
            }
            let isEqual = records?.rows(driver.keyspace).response == wanted
            #expect(isEqual, "\(request)")
        }
    }

    @Test(arguments: Seed.batch(4))
    func `a sort of changed keys in a cold transaction matches a sort of the plain range`(
        seed: Seed
    ) throws {
        var random = seed.generator()
        var driver = try filled(keys: 300)
        for _ in 0..<300 {
            let key = "k\(10_000 + random.below(300))"
            _ = random.chance(0.2) ? driver.delete(key) : driver.put(key, "\(random.below(5))")
        }
        try driver.flush()
        let keyspace = driver.keyspace
        (keyspace.prefetches, backend.isCold) = (true, true)
        for _ in 0..<12 {
            var request = everything.with { $0.revision = Int64(300 + random.below(200)) }
            let all = try keyspace.range(request).kvs
            request.sortTarget = random.pick([.key, .version, .create, .mod, .value])
            request.sortOrder = random.pick([.ascend, .descend])
            request.limit = random.pick([1, 7, 1_000])
            request.minCreateRevision = random.pick([0, 30])
            let sorted = request.sorted(all.filter(request.admits))
            let response = try readCold(request, keyspace)
            let isEqual = response.kvs == Array(sorted.prefix(Int(request.limit)))
            #expect(isEqual && response.more == (sorted.count > request.limit), "\(request)")
        }
    }

    /// Applies a transaction with the range as a member does, in slices and with prefetches.
    private func readCold(_ range: RangeRequest, _ keyspace: Keyspace) throws -> RangeResponse {
        let request = InternalRaftRequest.with {
            $0.txn.success = [.with { $0.requestRange = range }]
        }
        var work = 50
        let index = keyspace.consistentIndex + 1
        var outcome = keyspace.begin(try LogRequest(request), index: index, term: 2, work: &work)
        while outcome == nil {
            if let prefetch = keyspace.takePrefetch(following: { [] }) {
                keyspace.notePrefetched(try prefetch.run(on: backend.openView()))
            }
            work = 50
            outcome = keyspace.resume(work: &work)
        }
        var response: RangeResponse?
        if case .txn(let txn) = outcome?.response {
            response = txn.responses.first?.responseRange
        }
        return try #require(response)
    }
}
