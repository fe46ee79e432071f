import DiskIO
import Keyspace
import KeyspaceDoubles
import LMDBStore
import Member
import Raft
import Server
import StorageDoubles
import Testing

/// A keyspace's directories, and replacing its store with a received snapshot.
@Suite struct StoreDirectoriesTests {
    private let directory: TemporaryDirectory
    private let disk = FileDisk()
    private let store: StoreDirectories

    init() throws {
        directory = try TemporaryDirectory()
        store = StoreDirectories(in: directory.path, on: disk) { directory throws(BackendError) in
            try LMDBBackend(directory: directory, mapSize: 16 << 20)
        }
    }

    /// Writes rows at an index. Without an index, they look like an interrupted load.
    private func write(_ index: UInt8?, into backend: any Backend) throws {
        var batch = WriteBatch(number: 1)
        batch.writes = [.init(bucket: .members, key: [1], value: [index ?? 0])]
        if let index {
            let value: [UInt8] = [0, 0, 0, 0, 0, 0, 0, index]
            batch.writes.append(.init(bucket: .meta, key: MetaKey.consistentIndex, value: value))
        }
        try backend.commit(batch)
        backend.close()
    }

    private func currentIndex() throws -> UInt64 {
        let backend = try store.open()
        defer { backend.close() }
        return try backend.consistentIndex().rawValue
    }

    @Test func `installing a loaded snapshot replaces the current database`() throws {
        try write(3, into: store.open())
        #expect(try store.prepared()?.rawValue == nil)
        try write(9, into: store.prepare())
        #expect(try store.prepared()?.rawValue == 9)
        #expect(try currentIndex() == 3)
        try store.adopt()
        #expect(try currentIndex() == 9)
        #expect(try store.prepared()?.rawValue == nil)
        #expect(try disk.list(directory.path) == ["store"])
    }

    @Test
    func `a partially received snapshot is not reported as ready to replace the database`() throws {
        try write(nil, into: store.prepare())
        #expect(try store.prepared()?.rawValue == nil)
        try write(9, into: store.prepare())
        #expect(try store.prepared()?.rawValue == 9)
        try store.discard()
        #expect(try store.prepared()?.rawValue == nil)
    }

    @Test func `a crash between the two renames of a snapshot installation loses nothing`() throws {
        try write(3, into: store.open())
        try write(9, into: store.prepare())
        try disk.rename(directory.path + "/store", to: directory.path + "/store.replaced")
        #expect(try currentIndex() == 9)
        #expect(try disk.list(directory.path) == ["store"])
    }

    @Test
    func `a snapshot installation that crashed before deleting the old database is completed`()
        throws
    {
        try write(3, into: store.open())
        try write(9, into: store.prepare())
        try disk.rename(directory.path + "/store", to: directory.path + "/store.replaced")
        try disk.rename(directory.path + "/store.incoming", to: directory.path + "/store")
        #expect(try currentIndex() == 9)
        #expect(try disk.list(directory.path) == ["store"])
    }
}
