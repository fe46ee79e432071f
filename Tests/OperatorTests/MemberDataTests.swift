import ClusterAPI
import ClusterModel
import DiskIO
import ProcessesAndFiles
import Storage
import StorageDoubles
import Testing

/// Which member a data directory belongs to, and which data in the trash can be deleted.
@Suite struct MemberDataTests {
    /// Two members' data directories were swapped, and then their member directories.
    @Test
    func `member data counts as intact if the WAL is its own, even with another's identity file`()
        throws
    {
        let disk = MemoryDisk()
        let record = Sample.record(.serving)
        let cluster = try StateDirectory(creating: "/state", on: disk).cluster(Sample.name)
        try cluster.writeSentinel(record.uid)
        let member = cluster.member("orders-0")
        let other = cluster.member("orders-1")
        try other.stamp(record)
        try disk.rename(other.path, to: member.path)
        try Sample.beginLog(of: 0, record, in: member, on: disk)
        #expect(member.state(in: record) == .intact)
        // Every start writes the marker file first.
        try member.stamp(record)
        // Without the WAL the marker file decides, and it has been corrected.
        try disk.removeAll(member.data)
        #expect(member.state(in: record) == .empty)
    }

    @Test
    func `locked and symlinked directories in the trash are not offered for purging`()
        async throws
    {
        let stage = try WorkerStage()
        try await stage.bringUp()
        let disk = stage.disk
        let prefix = "\(stage.cluster.trash)/2026-11-22T100000Z"
        let locked = "\(prefix)-orders-7/data"
        let linked = "\(prefix)-orders-8"
        let unused = "\(prefix)-orders-9/data"
        for data in [locked, "/ssd/data", unused] {
            try disk.createDirectory(data + "/member")
            try disk.replace(data + "/member/db", with: [UInt8](repeating: 1, count: 7_001))
        }
        try disk.createDirectory(linked)
        try disk.link(linked + "/data", to: "/ssd/data")
        let lock = try disk.lock(locked + "/member/lock")
        defer { lock.release() }

        let used = Int64.max - (try disk.freeSpace("/state"))
        disk.setCapacity(used + (1 << 20))
        await stage.pass(2)
        let condition = try #require(try stage.cluster.status()?.condition(.degraded))
        #expect(condition.reason == "DiskPressure")
        // The linked directory is on another disk.
        #expect(condition.message.contains("13.6 KiB of trash"), "\(condition.message)")
        #expect(try stage.cluster.trash(onDiskOf: "/state").map(\.path) == [unused])
    }
}
