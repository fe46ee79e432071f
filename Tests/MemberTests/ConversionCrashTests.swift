import DiskIO
import EtcdProto
import Keyspace
import KeyspaceDoubles
import Member
import Raft
import Storage
import StorageDoubles
import Testing

/// The file operations of converting etcd's data directory, under power loss and a full disk.
@Suite struct ConversionCrashTests {
    private static let segment = "wal/0000000000000000-0000000000000000.wal"

    /// The files of an etcd that has logged its bootstrap entries and applied nothing.
    private func etcdDisk() throws -> MemoryDisk {
        let disk = MemoryDisk()
        let cluster = try InitialCluster(parsing: "a=http://a:1", token: "t")
        let id = try #require(cluster.member(named: "a")).id
        try disk.createDirectory("/data/member/snap")
        let log = try Startup.openLog(
            on: disk,
            directory: "/data/member/wal",
            first: .bootstrap(cluster, member: id),
            applied: .zero
        )
        log.wal.close()
        let database = try disk.open("/data/member/snap/db", .create)
        _ = try SnapshotFile.write(MemoryBackend().openView(), to: database)
        try database.sync()
        try disk.syncDirectory("/data/member/snap")
        return disk
    }

    private func convert(_ disk: MemoryDisk) throws -> Bool {
        let conversion = Conversion(dataDirectory: "/data", walDirectory: nil, on: disk) { _ in
            MemoryBackend()
        }
        let version = ServerVersion(major: 3, minor: 5)
        return try conversion.run(maxLearners: 1, version: version) { _ in }
    }

    @Test func `converting an etcd data directory resumes after a power loss at any point`()
        throws
    {
        let disk = try etcdDisk()
        let log = try disk.read("/data/member/\(Self.segment)")
        let database = try disk.read("/data/member/snap/db")
        disk.recordMoments()
        #expect(try convert(disk))
        var betweenRenames = 0
        for moment in disk.moments {
            for seed in UInt64(0)..<4 {
                let after = moment.afterPowerLoss(seed: seed)
                if try after.status("/data/member") == nil {
                    betweenRenames += 1
                    #expect(try after.status("/data/.touch")?.isDirectory == true)
                }
                _ = try convert(after)
                #expect(try after.list("/data") == ["member", "member.etcd"])
                #expect(try after.list("/data/member") == ["snap", "store", "wal"])
                #expect(try after.read("/data/member/\(Self.segment)") == log)
                #expect(try after.read("/data/member.etcd/\(Self.segment)") == log)
                #expect(try after.read("/data/member.etcd/snap/db") == database)
                #expect(try !convert(after))
            }
        }
        #expect(betweenRenames > 0)
    }

    @Test func `a conversion reports insufficient space before writing anything`() throws {
        let disk = try etcdDisk()
        disk.setCapacity(10 << 20)
        let error = #expect(throws: ConversionError.self) { try convert(disk) }
        guard case .tooLittleSpace? = error else {
            Issue.record("the conversion failed with \(String(describing: error))")
            return
        }
        #expect(try disk.list("/data") == ["member"])
    }
}
