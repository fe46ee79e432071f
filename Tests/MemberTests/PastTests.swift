import DiskIO
import EtcdProto
import Foundation
import Keyspace
import KeyspaceDoubles
import Member
import StorageDoubles
import SwiftProtobuf
import TestKit
import Testing

/// Snapshots of past revisions, built from a base snapshot and deltas.
@Suite struct PastTests {
    /// Puts, deletions and transactions of several changes.
    private static func change(_ owner: SnapshotTests.Owner, _ random: inout Generator) {
        let keys = (0..<3).map { _ in Data("k\(random.below(40))".utf8) }
        let value = Data(random.bytes(random.below(50)))
        let lease = Int64(1 + random.below(9))
        switch random.below(8) {
        case 0: owner.apply { $0.deleteRange.key = keys[0] }
        case 1:
            owner.apply { request in
                request.deleteRange.key = Data("k1".utf8)
                request.deleteRange.rangeEnd = Data("k2".utf8)
            }
        case 2:
            owner.apply { request in
                request.txn.success = Set(keys).sorted(by: { $0.lexicographicallyPrecedes($1) })
                    .map { key in
                        var operation = RequestOp()
                        operation.requestPut.key = key
                        operation.requestPut.value = value
                        return operation
                    }
            }
        case 3:
            owner.grant(lease)
            owner.put("k\(random.below(40))", random.bytes(9), lease: lease)
        case 4: owner.apply { $0.leaseRevoke.id = lease }
        default:
            owner.apply { request in
                request.put.key = keys[0]
                request.put.value = value
            }
        }
    }

    /// The watch events after a revision, split at random into deltas.
    private static func deltas(
        _ view: any BackendView,
        after revision: Int64,
        _ random: inout Generator
    ) throws -> [Delta] {
        var events: [Event] = []
        try view.scan(.key, from: RecordKey(Revision(main: revision + 1)).bytes) { key, value in
            guard let row = RecordKey(key), let record = Record(value.indices.map { value[$0] })
            else { return false }
            var event = Event()
            event.kv = record.keyValue
            event.kv.modRevision = row.revision.main
            event.type = row.isTombstone ? .delete : .put
            events.append(event)
            return true
        }
        var deltas: [Delta] = []
        for event in events {
            let isNew = event.kv.modRevision != deltas.last?.last
            if deltas.isEmpty || isNew && random.chance(0.2) {
                deltas.append(.init())
                deltas[deltas.count - 1].first = event.kv.modRevision
            }
            deltas[deltas.count - 1].last = event.kv.modRevision
            deltas[deltas.count - 1].events.append(event)
        }
        for index in deltas.indices {
            deltas[index].leases = Set(deltas[index].events.map(\.kv.lease)).filter { $0 != 0 }
                .map { lease in .with { ($0.id, $0.ttl) = (lease, term(of: lease)) } }
        }
        return deltas
    }

    /// The TTL that the deltas record for a lease.
    private static func term(of lease: Int64) -> Int64 { 100 + lease }

    /// The granted TTL of each lease.
    private static func leases(_ view: any BackendView) throws -> [Int64: Int64] {
        var rows: [[UInt8]] = []
        try view.scan(.lease, from: []) { _, value in
            rows.append(value.indices.map { value[$0] })
            return true
        }
        let leases = try rows.map { try LeasepbLease(serializedBytes: $0) }
        return Dictionary(uniqueKeysWithValues: leases.map { ($0.id, $0.ttl) })
    }

    @Test(arguments: Seed.batch(3))
    func `a compacted snapshot keeps keys and revision, but no history or alarm`(seed: Seed) throws
    {
        var random = seed.generator()
        let backend = MemoryBackend()
        let owner = try SnapshotTests.Owner(backend, seed)
        for _ in 0..<200 { Self.change(owner, &random) }
        owner.apply { $0.put.key = Data("last".utf8) }
        owner.apply { $0.deleteRange.key = Data("last".utf8) }
        owner.apply { request in
            request.alarm.action = .activate
            request.alarm.alarm = .nospace
        }
        try owner.commit()
        let file = try MemoryDisk().open("/compacted", .create)
        _ = try SnapshotFile.save(CompactedView(of: backend.openView()), to: file)
        let keyspace = try Keyspace(backend: ReadOnlyBackend(SnapshotView(of: file)))
        let everything = RangeRequest.with { ($0.key, $0.rangeEnd) = (Data([0]), Data([0])) }
        let live = try owner.keyspace.range(everything).kvs
        #expect(keyspace.revision == owner.keyspace.revision)
        #expect(try keyspace.range(everything).kvs == live)
        var rows = 0
        for bucket in [Bucket.key, Bucket.alarm] {
            try SnapshotView(of: file).scan(bucket, from: []) { _, _ in
                rows += 1
                return true
            }
        }
        // The last tombstone stays.
        #expect(rows == live.count + 1)
    }

    @Test(arguments: Seed.batch(6))
    func `a snapshot plus incremental backups reproduces the keyspace at any revision`(seed: Seed)
        throws
    {
        var random = seed.generator()
        let backend = MemoryBackend()
        let owner = try SnapshotTests.Owner(backend, seed)
        for _ in 0..<100 { Self.change(owner, &random) }
        try owner.commit()
        let base = try backend.openView()
        let taken = owner.keyspace.revision
        for _ in 0..<200 { Self.change(owner, &random) }
        try owner.commit()
        // They may begin before the snapshot was taken.
        let start = taken - Int64(random.below(20))
        let deltas = try Self.deltas(backend.openView(), after: start, &random)
        let disk = MemoryDisk()
        for round in 0..<20 {
            let revision = Int64(random.below(Int(owner.keyspace.revision - 1))) + 2
            let past = PointInTimeView(
                of: base,
                { body throws(BackendError) in
                    for delta in deltas { try body(delta) }
                },
                at: revision
            )
            let file = try disk.open("/\(round)", .create)
            _ = try SnapshotFile.save(past, to: file)
            let keyspace = try Keyspace(backend: ReadOnlyBackend(SnapshotView(of: file)))
            #expect(keyspace.revision == revision)
            #expect(try keyspace.hashKV(at: 0) == owner.keyspace.hashKV(at: revision))
            // A key with an unknown lease would never expire.
            let leases = try Self.leases(SnapshotView(of: file))
            let known = try Self.leases(base)
            let everything = RangeRequest.with { ($0.key, $0.rangeEnd) = (Data([0]), Data([0])) }
            let leased = try keyspace.range(everything).kvs.filter { $0.lease != 0 }
            // Any other lease may have been revoked.
            #expect(Set(leases.keys) == Set(leased.map(\.lease)))
            for pair in leased {
                let term = try #require(leases[pair.lease])
                // A lease that the base lacks, on a key that was written after the base.
                let isNew = known[pair.lease] == nil && pair.modRevision > taken
                #expect(!isNew || term == Self.term(of: pair.lease))
            }
        }
    }

    @Test(arguments: Seed.batch(6))
    func `a standby backend fed with incremental backups ends up with its source's keys`(seed: Seed)
        throws
    {
        var random = seed.generator()
        let source = MemoryBackend()
        let owner = try SnapshotTests.Owner(source, seed)
        for _ in 0..<100 { Self.change(owner, &random) }
        try owner.commit()
        let file = try MemoryDisk().open("/base", .create)
        _ = try SnapshotFile.save(source.openView(), to: file)
        let backend = MemoryBackend()
        #expect(try StagedStore(backend) == nil)
        let base = try StagedStore(backend, loaded: SnapshotFile.load(file, into: backend))
        for _ in 0..<200 { Self.change(owner, &random) }
        try owner.commit()
        let deltas = try Self.deltas(source.openView(), after: base.revision - 5, &random)
        var skipping = base
        #expect(throws: BackendError.self) { try skipping.apply(deltas[deltas.count - 1]) }
        for delta in deltas {
            // Each step is a new process.
            var staged = try #require(try StagedStore(backend))
            try staged.apply(delta)
            if random.chance(0.2) { try staged.compact() }
        }
        let summary = try #require(try StagedStore(backend)).finish()
        #expect(summary.revision == owner.keyspace.revision)
        #expect(try StagedStore(backend) == nil)
        let everything = RangeRequest.with { ($0.key, $0.rangeEnd) = (Data([0]), Data([0])) }
        let found = try Keyspace(backend: backend).range(everything).kvs
        #expect(found == (try owner.keyspace.range(everything).kvs))
        let leases = try Self.leases(backend.openView())
        #expect(Set(leases.keys) == Set(found.map(\.lease)).subtracting([0]))
    }

    @Test func `a promoted standby has no lease that was revoked after its snapshot`() throws {
        var random = Seed(1).generator()
        let source = MemoryBackend()
        let owner = try SnapshotTests.Owner(source, Seed(1))
        for lease: Int64 in [1, 2, 3] { owner.grant(lease) }
        owner.put("held", [1], lease: 1)
        owner.put("released", [1], lease: 2)
        try owner.commit()
        let file = try MemoryDisk().open("/base", .create)
        _ = try SnapshotFile.save(source.openView(), to: file)
        let backend = MemoryBackend()
        var staged = try StagedStore(backend, loaded: SnapshotFile.load(file, into: backend))
        owner.grant(4)
        owner.put("brief", [1], lease: 4)
        for lease: Int64 in [2, 3, 4] { owner.apply { $0.leaseRevoke.id = lease } }
        try owner.commit()
        for delta in try Self.deltas(source.openView(), after: staged.revision, &random) {
            try staged.apply(delta)
        }
        _ = try staged.finish()
        #expect(try Self.leases(backend.openView()) == [1: 60])
    }

    @Test func `a revision missing between a snapshot and its incremental backups is an error`()
        throws
    {
        var random = Seed(1).generator()
        let backend = MemoryBackend()
        let owner = try SnapshotTests.Owner(backend, Seed(1))
        for _ in 0..<50 { Self.change(owner, &random) }
        try owner.commit()
        let base = try backend.openView()
        let taken = owner.keyspace.revision
        for _ in 0..<50 { Self.change(owner, &random) }
        try owner.commit()
        let deltas = try Self.deltas(backend.openView(), after: taken + 1, &random)
        let past = PointInTimeView(
            of: base,
            { body throws(BackendError) in
                for delta in deltas { try body(delta) }
            },
            at: owner.keyspace.revision
        )
        let file = try MemoryDisk().open("/past", .create)
        let error = #expect(throws: SnapshotError.self) { try SnapshotFile.save(past, to: file) }
        #expect(error?.description.contains("revision \(taken + 1) is missing") == true)
    }
}
