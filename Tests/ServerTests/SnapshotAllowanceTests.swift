import Keyspace
import LMDBStore
import Server
import Testing

@Suite struct SnapshotAllowanceTests {
    private static let mebibyte: Int64 = 1 << 20

    @Test func `many slow snapshots enlarge a database no more than the first few`() throws {
        let directory = try TemporaryDirectory()
        let backend = try LMDBBackend(directory: directory.path, mapSize: 256 << 20)
        defer { withExtendedLifetime(directory) { backend.close() } }
        try backend.suspendSyncs()
        var revision: Int64 = 0
        // Keeps the last 100 values.
        func write() throws {
            revision += 1
            var batch = WriteBatch(number: UInt64(revision))
            let value = [UInt8](repeating: 1, count: 100_000)
            batch.records = [.init(key: RecordKey(Revision(main: revision)), value: value)]
            if revision > 100 { batch.deletions = [RecordKey(Revision(main: revision - 100))] }
            try backend.commit(batch)
            try backend.renewReader()
        }
        for _ in 0..<120 { try write() }
        for _ in 0..<30 {
            let view = try backend.openView()
            let (size, inUse) = (backend.sizeOnDisk, backend.sizeInUse)
            let allowance = SnapshotAllowance(size: size, inUse: inUse, quota: nil)
            var pinned: Int64 = 0
            while allowance.verdict(size: backend.sizeOnDisk, pinned: pinned) == .keepView {
                try write()
                pinned = try backend.bytesPinned(by: view)
            }
            #expect(pinned >= 100_000)
            // Writes go on while the pages move to a file.
            for _ in 0..<4 { try write() }
            view.close()
            for _ in 0..<5 { try write() }
        }
        #expect(backend.sizeOnDisk - backend.sizeInUse < 3 * Self.mebibyte)
    }

    @Test func `a snapshot of a fragmented database may pin half of its free pages`() {
        let size = 100 * Self.mebibyte
        let allowance = SnapshotAllowance(size: size, inUse: size / 2, quota: nil)
        #expect(allowance.verdict(size: size, pinned: size / 4) == .keepView)
        #expect(allowance.verdict(size: size, pinned: size / 4 + 1) == .releaseView)
        #expect(allowance.verdict(size: size + 1, pinned: 1) == .releaseView)
        #expect(allowance.verdict(size: size + 1, pinned: 0) == .keepView)
    }

    @Test func `a snapshot gives way before its view fills the quota`() {
        let size = 100 * Self.mebibyte
        let allowance = SnapshotAllowance(size: size, inUse: size, quota: size + 1000)
        #expect(allowance.verdict(size: size + 500, pinned: 500) == .keepView)
        #expect(allowance.verdict(size: size + 501, pinned: 501) == .releaseView)
        #expect(allowance.verdict(size: size + 800, pinned: 800) == .abort)
        // New data fills it, with or without the snapshot.
        #expect(allowance.verdict(size: size + 800, pinned: 10) == .keepView)
        let full = SnapshotAllowance(size: size, inUse: size, quota: size)
        #expect(full.verdict(size: size + 800, pinned: 800) == .releaseView)
    }
}
