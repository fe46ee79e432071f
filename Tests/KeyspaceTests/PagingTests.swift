import EtcdProto
import Foundation
import Keyspace
import KeyspaceDoubles
import SwiftProtobuf
import TestKit
import Testing

/// Pages at an old revision, whose counts derive from those of earlier pages.
@Suite struct PagingTests {
    private func filled(keys: Int) throws -> Driver {
        var driver = try Driver(MemoryBackend())
        for number in 0..<keys { _ = driver.put("k\(1_000 + number)") }
        return driver
    }

    private func page(from key: Data, to end: Data, at revision: Int64) -> RangeRequest {
        .with {
            $0.key = key
            $0.rangeEnd = end
            $0.revision = revision
            $0.limit = 10
        }
    }

    @Test(arguments: Seed.batch(8))
    func `paginated range counts are exact for any start key, while keys change`(seed: Seed) throws
    {
        var random = seed.generator()
        var driver = try filled(keys: 200)
        var snapshots: [(revision: Int64, keys: [Data])] = []
        for round in 0..<300 {
            if round % 100 == 0 {
                let all = page(from: Data([0]), to: Data([0]), at: 0).with { $0.limit = 0 }
                let response = try driver.keyspace.range(all)
                snapshots.append((response.header.revision, response.kvs.map(\.key)))
            }
            let snapshot = random.pick(snapshots)
            let from = bytes("k\(1_000 + random.below(260))")
            let end = random.pick([Data([0]), bytes("k1150")])
            let inside = snapshot.keys.filter { key in
                guard !key.lexicographicallyPrecedes(from) else { return false }
                return end == Data([0]) || key.lexicographicallyPrecedes(end)
            }
            let request = page(from: from, to: end, at: snapshot.revision)
            var walk = try RangeWalk(request, driver.keyspace)
            var rows: RangeRows?
            while rows == nil {
                let records = try walk.step(driver.keyspace, keys: 1 + random.below(40))
                rows = records?.rows(driver.keyspace)
                _ = driver.put("k\(1_000 + random.below(260))")
                _ = driver.delete("k\(1_000 + random.below(260))")
            }
            let response = try #require(rows?.response)
            #expect(response.count == Int64(inside.count))
            #expect(response.kvs.map(\.key) == Array(inside.prefix(10)))
            #expect(response.more == (inside.count > 10))
        }
    }

    @Test
    func `a paginated range does not rescan all remaining keys to count them for each page`() throws
    {
        var driver = try filled(keys: 1_000)
        let revision = driver.keyspace.revision
        var response = try driver.keyspace.range(page(from: bytes("k"), to: bytes("l"), at: 0))
        _ = driver.put("other")
        var remaining: Int64 = 1_000
        while response.more, let last = response.kvs.last?.key {
            let request = page(from: last + Data([0]), to: bytes("l"), at: revision)
            var walk = try RangeWalk(request, driver.keyspace)
            // Ten keys to subtract and ten to return.
            let rows = try walk.step(driver.keyspace, keys: 20)?.rows(driver.keyspace)
            response = try #require(rows?.response)
            remaining -= 10
            #expect(response.count == remaining)
        }
        #expect(remaining == 10)
    }

    @Test func `a range count inside a transaction is not cached for later reads`() throws {
        var driver = try filled(keys: 30)
        var request = TxnRequest()
        request.success = [
            RequestOp.with { $0.requestPut.key = bytes("k2000") },
            RequestOp.with { $0.requestRange = page(from: bytes("k"), to: bytes("l"), at: 0) },
            RequestOp.with { $0.requestPut.key = bytes("k2001") },
        ]
        _ = driver.txn(request)
        let revision = driver.keyspace.revision
        _ = driver.put("other")
        let later = page(from: bytes("k"), to: bytes("l"), at: revision)
        #expect(try driver.keyspace.range(later).count == 32)
    }
}
