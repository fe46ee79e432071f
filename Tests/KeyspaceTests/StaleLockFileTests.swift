import Foundation
import Glibc
import Keyspace
import KeyspaceDoubles
import LMDBStore
import TestKit
import Testing

/// A reader that opens the store in the middle of a defragmentation keeps a `rows.mdb-lock` alive
/// that describes the old `rows.mdb`. LMDB selects a meta page by the transaction ID in that file.
@Suite struct StaleLockFileTests {
    private static let mapSize = 1 << 26
    /// `F_OFD_SETLK`. Unlike a plain record lock, it conflicts with LMDB's in the same process.
    private static let setOpenFileLock: Int32 = 37

    /// Takes the shared lock that a process holds while it has the store open.
    ///
    /// - Returns: The descriptor that holds the lock.
    private func lockAsReader(_ directory: String) throws -> Int32 {
        let descriptor = unsafe Glibc.open(directory + "/rows.mdb-lock", O_RDONLY | O_CLOEXEC)
        var range = flock()
        range.l_type = Int16(F_RDLCK)
        range.l_len = 1
        let result = unsafe Glibc.fcntl(descriptor, Self.setOpenFileLock, &range)
        try #require(result == 0)
        return descriptor
    }

    /// The two counts leave an odd and an even transaction ID in the lock file.
    @Test(arguments: [2, 3] as [UInt8])
    func `a stale lock file does not roll back a defragmented store`(commits: UInt8) throws {
        let directory = try TemporaryDirectory("keyspace-stale-lock")
        defer { directory.remove() }
        let path = directory.path
        let old = try LMDBBackend(directory: path, mapSize: Self.mapSize)
        for number in 1...commits {
            var batch = WriteBatch(number: UInt64(number))
            batch.writes = [.init(bucket: .meta, key: [1], value: [number])]
            try old.commit(batch)
        }
        old.close()
        try leaveCompactCopy(in: path)

        let reader = try lockAsReader(path)
        defer { _ = Glibc.close(reader) }
        let files = FileManager.default
        try files.removeItem(atPath: "\(path)/rows.mdb")
        try files.moveItem(atPath: "\(path)/rows.mdb.compact", toPath: "\(path)/rows.mdb")

        let backend = try LMDBBackend(directory: path, mapSize: Self.mapSize)
        defer { backend.close() }
        #expect(try backend.get(.meta, [1]) == [commits])
    }
}
