import Keyspace
import LMDBStore
import Testing

@Suite struct PinnedPagesTests {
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
            let most = backend.mostPinnedBytes
            var pinned: Int64 = 0
            while pinned <= most {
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
}
