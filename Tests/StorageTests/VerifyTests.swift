import DiskIO
import Raft
import Storage
import StorageDoubles
import Testing

/// The check of the last WAL segment that precedes a start of upstream etcd.
@Suite struct VerifyTests {
    private let disk: MemoryDisk
    private let path: String
    /// Checksum, metadata and marker, then entries 1 to 20, then the hard state.
    private let records: [Range<Int>]

    init() throws {
        let disk = MemoryDisk()
        let wal = try makeWAL(on: disk, segmentSize: 16 << 10)
        try wal.append(entries(1...20), hardState: state(commit: 10))
        try wal.sync()
        wal.close()
        self.disk = disk
        path = try lastSegment(on: disk)
        records = try frames(on: disk)
    }

    private func verify() throws -> UInt64? {
        try WAL.verifyLastSegment(on: disk, directory: walDirectory)
    }

    @Test func `verifying an intact WAL returns its last index`() throws {
        #expect(try verify() == 20)
    }

    @Test func `verifying a WAL with a torn write returns the index before it`() throws {
        let start = records[22].lowerBound + 40
        let zeros = [UInt8](repeating: 0, count: records[23].upperBound - start)
        try disk.overwrite(path, at: Int64(start), with: zeros)
        #expect(try verify() == 19)
    }

    @Test(arguments: 0..<8)
    func `verifying a WAL with a damaged frame length fails`(byte: Int) throws {
        try disk.rot(path, at: Int64(records[10].lowerBound + byte), bit: 4)
        #expect(throws: WALError.self) { try verify() }
    }

    @Test func `verifying a WAL tolerates a record of an unknown type`() throws {
        try disk.overwrite(path, at: Int64(records[10].lowerBound + 9), with: [6])
        #expect(try verify() == nil)
    }

    @Test
    func `verifying a WAL whose last segment is empty returns the previous segment's last index`()
        throws
    {
        let disk = MemoryDisk()
        let wal = try makeWAL(on: disk)
        try wal.append(entries(1...60), hardState: nil)
        try wal.sync()
        wal.close()
        #expect(try segmentFiles(on: disk).count == 2)
        #expect(try WAL.verifyLastSegment(on: disk, directory: walDirectory) == 60)
    }
}
