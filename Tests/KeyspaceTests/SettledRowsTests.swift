import EtcdProto
import Foundation
import Keyspace
import KeyspaceDoubles
import SwiftProtobuf
import TestKit
import Testing

/// A scan of the backend's rows must report the same state as a keyspace opened on them.
@Suite struct SettledRowsTests {
    private func compare(_ backend: any Backend, holding most: Int) throws {
        let view = try backend.openView()
        defer { view.close() }
        let rows = try KeyspaceSummary(of: view, holding: most)
        let keyspace = try Keyspace(backend: ReadOnlyBackend(view))
        #expect(try rows.hash == keyspace.hashKV(at: 0))
        let everything = RangeRequest.with {
            $0.key = Data([0])
            $0.rangeEnd = Data([0])
            $0.countOnly = true
        }
        #expect(try rows.keyCount == keyspace.range(everything).count)
    }

    /// Writes the placeholder row with which a restore bumps the revision.
    private func raise(_ backend: any Backend, to revision: Int64) throws {
        var batch = WriteBatch(number: 1)
        batch.records = [.init(key: RecordKey(Revision(main: revision)), value: [])]
        try backend.commit(batch)
        try backend.renewReader()
    }

    // With a budget of one byte, each key needs its own scan.
    @Test(arguments: Seed.batch(40), [1, 1 << 20])
    func `scanning the backend gives the same hash and key count as opening the keyspace`(
        seed: Seed,
        most: Int
    ) throws {
        var random = seed.generator()
        let keyCount = 1 + random.below(30)
        var requests = RandomRequests(random, keyCount: keyCount)
        var driver = try Driver(MemoryBackend())
        for lease in 1...3 { driver.grant(Int64(lease)) }
        // Delete so few rows per step that some remain.
        driver.keyspace.compactionBatchLimit = 1 + random.below(5)
        for step in 1...120 {
            requests.revision = driver.keyspace.revision
            requests.compacted = driver.keyspace.compactRevision
            switch random.below(12) {
            case 0: _ = driver.compact(driver.keyspace.revision - Int64(random.below(9)))
            case 1, 2, 3: _ = driver.delete(requests.delete())
            case 4, 5: _ = driver.txn(requests.txn())
            default: _ = driver.put(requests.put())
            }
            guard step.isMultiple(of: 8) else { continue }
            // Include compactions that are unfinished or have not begun.
            if random.chance(0.5) { try driver.finishCompaction() }
            if random.chance(0.5) { _ = driver.keyspace.compactStep() }
            try driver.flush()
            try compare(driver.backend, holding: most)
        }
    }

    @Test
    func `a backend scan's key count omits a key that was deleted at the compacted revision`()
        throws
    {
        var driver = try Driver(MemoryBackend())
        _ = driver.put("a")
        _ = driver.put("b")
        _ = driver.delete("a")
        _ = driver.compact(4)
        try driver.finishCompaction()
        try driver.flush()
        try compare(driver.backend, holding: 1)
        _ = driver.put("a")
        try driver.flush()
        try compare(driver.backend, holding: 1)
        // Where no key is left, the rows of the compacted revision count again.
        _ = driver.delete("a")
        _ = driver.delete("b")
        try driver.flush()
        try compare(driver.backend, holding: 1)
    }

    @Test
    func `a backend scan's hash and key count are correct after a restore's revision bump`() throws
    {
        let backend = MemoryBackend()
        try raise(backend, to: 100)
        var driver = try Driver(backend)
        _ = driver.compact(100)
        try driver.finishCompaction()
        try driver.flush()
        try compare(backend, holding: 1)
        try raise(backend, to: 200)
        try compare(backend, holding: 1)
    }

    @Test
    func `a backend scan's hash and key count ignore revisions that compaction has yet to delete`()
        throws
    {
        var driver = try Driver(MemoryBackend())
        for _ in 0..<3 { for name in ["a", "b", "c", "d"] { _ = driver.put(name) } }
        _ = driver.delete("b")
        _ = driver.compact(driver.keyspace.revision)
        _ = driver.put("c")
        try driver.flush()
        // With one byte no two keys are held at once.
        for most in [1, 1 << 20] { try compare(driver.backend, holding: most) }
    }
}
