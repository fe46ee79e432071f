import DiskIO
import Keyspace
import LMDBStore
import TestKit
import Testing

/// Unused space comes back in steps, between commits that go on changing the rows.
@Suite final class UpkeepTests {
    private let sample: SampleDatabase
    private var backend: LMDBBackend
    private var live: [Int64] = []
    private var size = 400
    private var copy: String { sample.path + "/rows.mdb.compact" }

    init() throws {
        sample = try SampleDatabase()
        backend = try sample.open()
    }

    deinit {
        backend.close()
        sample.directory.remove()
    }

    private func commit(puts: Int = 0, deleting isDead: (Int64) -> Bool = { _ in false }) throws {
        let first = (live.last ?? 1) + 1
        let (added, dead) = (first..<first + Int64(puts), live.dropLast().filter(isDead))
        try backend.commit(SampleDatabase.batch(puts: added, size: size, deletes: dead))
        try backend.renewReader()
        live = live.dropLast().filter { !isDead($0) } + live.suffix(1) + added
    }

    /// Returns the number of empty commits that it took.
    private func finishUpkeep() throws -> Int {
        var commits = 0
        while backend.upkeep != .idle {
            try commit()
            commits += 1
            try #require(commits < 100)
        }
        return commits
    }

    /// Leaves pages a third full, which LMDB does not merge.
    private func thinOut() throws {
        try commit(puts: 80_000)
        try commit { $0 % 3 != 0 }
    }

    private func expectLiveRows() throws {
        var found: [Int64] = []
        try backend.scan(.key, from: []) { key, _ in
            found += RecordKey(key).map { [$0.revision.main] } ?? []
            return true
        }
        #expect(found.elementsEqual(live))
    }

    @Test func `the size in use leaves out the unused part of pages`() throws {
        try commit(puts: 9_000)
        let before = backend.sizeInUse
        try commit { $0 % 3 != 0 }
        #expect(abs(backend.sizeInUse - before / 3) < before / 100)
        #expect(backend.upkeep == .idle)
    }

    @Test(arguments: [(400, 80_000), (4_000, 8_000)])
    func `an idle backend gives back the space of deleted records`(size: Int, count: Int) throws {
        self.size = size
        try commit(puts: count)
        try commit { $0 % 3 != 0 }
        #expect(backend.upkeep == .due)
        #expect(try finishUpkeep() > 2)
        #expect(backend.sizeOnDisk < backend.sizeInUse * 13 / 10)
        #expect(try FileDisk().size(of: sample.path) < backend.sizeOnDisk + (16 << 10))
        try expectLiveRows()
    }

    @Test func `a view of the replaced file still reads, and is asked to let go`() throws {
        try commit(puts: 100)
        let (view, before) = (try backend.openView(), try backend.allRows())
        try commit { $0 % 3 != 0 }
        #expect(try backend.defragment() == nil)
        #expect(try view.allRows() == before)
        #expect(try backend.bytesPinned(by: view) > backend.mostPinnedBytes)
    }

    @Test func `a copy that runs unasked loses no change, and survives a restart`() throws {
        try thinOut()
        try commit()
        var steps: Int64 = 0
        while try FileDisk().status(copy) != nil {
            steps += 1
            try commit(puts: 100) { $0 % 50 == steps }
        }
        #expect(steps >= 2 && backend.takeUpkeepFailure() == nil)
        // The deletions have left free pages in the copy too.
        #expect(backend.sizeOnDisk < backend.sizeInUse * 2)
        backend.close()
        backend = try sample.open()
        try expectLiveRows()
    }

    @Test func `a backend that closes during a copy leaves none behind`() throws {
        try thinOut()
        try commit()
        try #require(try FileDisk().status(copy) != nil)
        backend.close()
        #expect(try FileDisk().status(copy) == nil)
    }

    @Test func `upkeep that fails is reported once, and commits go on`() throws {
        try FileDisk().createDirectory(copy)
        try thinOut()
        try commit(puts: 1)
        #expect(backend.takeUpkeepFailure()?.path == copy)
        try commit(puts: 1)
        #expect(backend.takeUpkeepFailure() == nil && backend.upkeep == .idle)
        try expectLiveRows()
    }
}
