import EtcdProto
import Foundation
import Keyspace
import KeyspaceDoubles
import SwiftProtobuf
import TestKit
import Testing

/// A keyspace whose page cache is cold leaves each read of its database to a prefetch.
@Suite struct ColdReadTests {
    private let backend = MemoryBackend()
    private let keyspace: Keyspace

    init() throws {
        var driver = try Driver(backend)
        for key in ["a", "b", "c"] { _ = driver.put(key, "old") }
        try driver.flush()
        keyspace = driver.keyspace
        keyspace.prefetches = true
        backend.isCold = true
    }

    /// Applies an entry as a member does, and counts its prefetches.
    private func apply(_ request: InternalRaftRequest, at index: UInt64) throws -> (Outcome, Int) {
        var (work, count) = (1_000, 0)
        var outcome = keyspace.begin(try LogRequest(request), index: index, term: 2, work: &work)
        while outcome == nil {
            if let prefetch = keyspace.takePrefetch(following: { [] }) {
                keyspace.notePrefetched(try prefetch.run(on: backend.openView()))
                count += 1
            }
            work = 1_000
            outcome = keyspace.resume(work: &work)
        }
        return (try #require(outcome), count)
    }

    @Test func `only an entry that reads old values waits for a prefetch`() throws {
        #expect(try apply(.with { $0.put.key = bytes("a") }, at: 4).1 == 0)
        let exchange = InternalRaftRequest.with { ($0.put.key, $0.put.prevKv) = (bytes("b"), true) }
        #expect(try apply(exchange, at: 5).1 == 1)
        // Its last version is still in memory.
        #expect(try apply(exchange, at: 6).1 == 0)
    }

    @Test func `the values of a deleted range are prefetched together`() throws {
        let deletion = InternalRaftRequest.with {
            ($0.deleteRange.key, $0.deleteRange.rangeEnd) = (bytes("a"), bytes("z"))
            $0.deleteRange.prevKv = true
        }
        let (outcome, prefetches) = try apply(deletion, at: 4)
        #expect(outcome.changes.count == 3 && prefetches == 1)
    }

    @Test func `a put waits for the previous value that a watcher wants`() throws {
        let hub = WatchHub(revision: keyspace.revision)
        keyspace.watchers = hub
        let request = WatchCreateRequest.with { ($0.key, $0.prevKv) = (bytes("a"), true) }
        hub.create(Watch(request), on: hub.openStream())
        #expect(try apply(.with { $0.put.key = bytes("b") }, at: 4).1 == 0)
        #expect(try apply(.with { $0.put.key = bytes("a") }, at: 5).1 == 1)
    }

    @Test func `a get is prefetched only while the cache is cold`() {
        let request = RangeRequest.with { $0.key = bytes("a") }
        #expect(keyspace.prefetch(for: request)?.count == 1)
        backend.isCold = false
        #expect(keyspace.prefetch(for: request) == nil)
    }

    @Test(arguments: Seed.batch(10))
    func `a cold cache changes no result`(seed: Seed) throws {
        var warm = try Driver(backend.copy())
        var requests = RandomRequests(seed.generator(), keyCount: 20)
        var prefetches = 0
        for index in 4...300 as ClosedRange<UInt64> {
            requests.revision = keyspace.revision
            var request = InternalRaftRequest()
            switch requests.random.below(6) {
            case 0: request.deleteRange = requests.delete()
            case 1, 2: request.txn = requests.txn()
            default: request.put = requests.put(mayIgnore: true)
            }
            let (found, count) = try apply(request, at: index)
            #expect("\(found.result)" == "\(warm.apply(request).result)")
            prefetches += count
            guard let batch = keyspace.sealBatch() else { continue }
            try backend.commit(batch)
            keyspace.committed(batch.number)
        }
        #expect(prefetches > 10)
        #expect(try keyspace.hashKV(at: 0) == warm.keyspace.hashKV(at: 0))
    }
}
