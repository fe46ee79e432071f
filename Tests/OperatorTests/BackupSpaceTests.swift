import Adapters
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import EtcdProto
import FoundationEssentials
import ProcessesAndFiles
import StorageDoubles
import SwiftProtobuf
import Synchronization
import TestKit
import Testing

/// Backups and restores leave the members' reserve of disk space alone.
@Suite(.timeLimit(.minutes(1))) struct BackupSpaceTests {
    private static let snapshot = [UInt8](repeating: 7, count: 512)

    /// A bootstrapped cluster on a disk in memory, with an empty backup store.
    private final class Fixture {
        let disk = MemoryDisk()
        let state: StateDirectory
        let cluster: ClusterDirectory
        private let folder: TemporaryDirectory

        init(_ change: (inout ClusterRecord) -> Void = { _ in }) throws {
            folder = try TemporaryDirectory("backup-space")
            state = try StateDirectory(creating: "/state", on: disk)
            cluster = state.cluster(Sample.name)
            var record = Sample.record(.serving)
            record.accepted.spec.backup.store.folder = folder.path
            change(&record)
            try cluster.save(record)
        }

        deinit { folder.remove() }

        func leaveFree(_ bytes: Int64) throws {
            let used = Int64.max - (try disk.freeSpace("/state"))
            disk.setCapacity(used + bytes)
        }

        /// Stores a full backup at revision 7.
        func storeBackup() throws {
            let series = BackupSeries(of: Sample.name, in: try FolderStore(folder.path))
            let file = try disk.open("/full-1.db", .create)
            try file.write(BackupSpaceTests.snapshot, at: 0)
            let object = try disk.open("/full-1.object", .create)
            let context = BackupSeries.encryptionContext(
                of: Sample.name,
                uid: "u0",
                incarnation: 1,
                name: "full-1"
            )
            let sums = try ObjectFile.encode(file, to: object, .none, context: context)
            let backup = Backup(
                name: "full-1",
                of: Sample.name,
                uid: "u0",
                incarnation: 1,
                clusterID: "c1",
                time: Timestamp(seconds: 1_700_000_000),
                cause: .scheduled,
                revision: 7,
                compactRevision: -1,
                hash: 1,
                member: "orders-0",
                etcdVersion: "3.5.26",
                snapshot: sums.snapshot,
                object: sums.object,
                resource: FieldTree(.map([]))
            )
            try series.add(backup, object, .none) { _ in }
        }

        /// Stores a delta log segment in which revision 8 writes a value of this size.
        func storeSegment(bytes: Int) throws {
            let series = BackupSeries(of: Sample.name, in: try FolderStore(folder.path))
            var event = EtcdProto.Event()
            event.kv.value = Data(repeating: 1, count: bytes)
            event.kv.modRevision = 8
            var delta = Delta()
            (delta.first, delta.last) = (8, 8)
            delta.events = [event]
            let content: [UInt8] = try delta.serializedBytes()
            let part = DeltaObject(
                delta,
                content: content,
                after: DeltaObject.none,
                timelineName: "u0-1",
                isSealed: false
            )
            try series.add(part, part.pack(content, .none, of: Sample.name))
        }
    }

    /// Fails with `.process` when a restore gets as far as replaying the delta log.
    private struct FakeSnapshots: SnapshotTools {
        func facts(of path: String) async throws(OperatorError) -> SnapshotFacts {
            SnapshotFacts(hash: 1, hashRevision: 7, compactRevision: -1)
        }

        func rewind(
            _ base: String,
            _ deltas: String,
            to revision: Int64,
            compacts: Bool,
            as output: String
        ) async throws(OperatorError) {
            throw OperatorError(.process, "the replay has started")
        }
    }

    /// With 512 KiB beyond the reserve, the backup and a small segment fit.
    @Test(arguments: [true, false])
    func `a restore checks free space for the incremental backups as well as the full one`(
        isLarge: Bool
    ) async throws {
        let fixture = try Fixture()
        try fixture.storeBackup()
        try fixture.storeSegment(bytes: isLarge ? 1_048_576 : 1)
        try fixture.leaveFree(DiskSpace.reserve.bytes + 524_288)
        var wanted = ClusterSpec.Restore()
        wanted.id = "back"
        wanted.backup = "latest"
        let job = RestoreJob(
            of: Sample.name,
            in: fixture.state,
            clocks: .machine,
            tools: NoTools(),
            programs: FakePrograms(),
            snapshots: FakeSnapshots()
        )
        let error = await #expect(throws: OperatorError.self) { try await job.run(wanted) }
        let expected: OperatorError.Code = isLarge ? .state : .process
        #expect(error?.code == expected)
    }

    @Test
    func `on a Kubernetes node, backups must leave a sixth of the disk free, but members less`() {
        let (large, small): (Int64, Int64) = (60 << 30, 100 << 20)
        let least = DiskSpace.reserve.bytes
        #expect(DiskReserve.backups.bytes(of: large, hasKubelet: true) == large / 6)
        #expect(DiskReserve.store.bytes(of: large, hasKubelet: true) == large / 6)
        #expect(DiskReserve.members.bytes(of: large, hasKubelet: true) == least)
        #expect(DiskReserve.backups.bytes(of: large, hasKubelet: false) == least)
        #expect(DiskReserve.store.bytes(of: small, hasKubelet: false) == small / 4)
    }

    @Test func `a nearly full backup store refuses data but accepts deletion markers`()
        throws
    {
        let disk = MemoryDisk()
        var guarded = try FolderStore("/store", on: disk)
        guarded.checkRoom = { (size: Int64) throws(DiskError) in
            try disk.checkRoom(for: size, to: "store backups in", "/store", leaving: .store)
        }
        let (store, file) = (guarded, try disk.open("/object", .create))
        disk.setCapacity(1 << 20)
        #expect(throws: StoreError.self) { try store.store(file, as: "a/full-1.db") { _ in } }
        #expect(throws: StoreError.self) { try store.create("a/delta-01", [1]) }
        #expect(try store.create("a/full-1.deleted", []) == .made)
    }

    @Test func `low disk space causes a warning before it reaches the minimum that backups need`()
        throws
    {
        let fixture = try Fixture()
        let spec = try #require(try fixture.cluster.record()).accepted.spec.backup
        #expect(fixture.cluster.observedBackups(spec)?.roomWarning == nil)
        try fixture.leaveFree(DiskSpace.reserve.bytes + 1_048_576)
        #expect(fixture.cluster.observedBackups(spec)?.roomWarning != nil)
    }

    @Test func `a refusal for space names what holds it, in readable sizes`() throws {
        let fixture = try Fixture()
        let (disk, path) = (fixture.disk, fixture.cluster.path)
        let sizes = [
            path + "/members/trash/1-orders-3/data": 3_000_000,
            path + "/members/orders-0/data": 5000,
            "/state/trash/1-default-old": 2_000_000,
        ]
        for (directory, size) in sizes {
            try disk.createDirectory(directory)
            try disk.replace(directory + "/db", with: [UInt8](repeating: 1, count: size))
        }
        try fixture.leaveFree(1_234_567)
        let error = #expect(throws: DiskError.self) {
            try disk.checkRoom(for: 1 << 20, to: "restore in", path)
        }
        let expected =
            "not enough free space: have 1.1 MiB, need 257.0 MiB with a reserve of 256.0 MiB; the "
            + "disk holds 2.8 MiB of trash in \(path)/members/trash, 1.9 MiB of deleted clusters "
            + "in /state/trash, 4.8 KiB of members' data"
        #expect(error?.reason == expected)
    }

    /// procfs reports no size, as ramfs does.
    @Test func `a file system that reports no size is not refused`() throws {
        #expect(try FileDisk().totalSpace("/proc") == nil)
        try FileDisk().checkRoom(for: 1 << 30, to: "store backups in", "/proc", leaving: .store)
    }

    /// The fields of `backup/safety/<restore>.json`.
    private struct SafetyManifest: Encodable {
        var restore = "restore-1"
        var incarnation = 1
        var clusterID = "c1"
        var time = Timestamp(seconds: 1_700_000_000)
        var member = "orders-0"
    }

    @Test func `a pre-restore backup is left untouched while there is no space to compress it`()
        async throws
    {
        try await AnsweringMember.with({ $0.status.dbSize = 512 }) { member in
            try await checkSafetyBackup(withMemberAt: member.url)
        }
    }

    private func checkSafetyBackup(withMemberAt url: String) async throws {
        let fixture = try Fixture { record in
            let entry = MemberList.Entry(id: "7", name: "orders-0", isLearner: false)
            record.adopt(
                MemberList(clusterID: "9", entries: [entry]),
                at: [.init(clientURL: url, peerURL: url)]
            )
        }
        let safety = fixture.cluster.backups.path + "/safety"
        try fixture.disk.createDirectory(safety)
        try fixture.disk.replace(safety + "/restore-1.db", with: Self.snapshot)
        let manifest = StateFile.encode(SafetyManifest())
        try fixture.disk.replace(safety + "/restore-1.json", with: manifest)
        try fixture.leaveFree(DiskSpace.reserve.bytes)

        let progress = Mutex<[String]>([])
        let job = try BackupJob(of: fixture.cluster, memberBinary: "/bin/member") { line in
            progress.withLock { $0.append(line) }
        }
        let error = await #expect(throws: OperatorError.self) {
            try await job.run(BackupJob.BackupOptions())
        }
        #expect(error?.code == .state)
        let wasTried = progress.withLock { $0 }.contains { $0.contains("restore-1") }
        #expect(wasTried)
        // Compressing it would have begun by appending a checksum.
        #expect(try fixture.disk.read(safety + "/restore-1.db") == Self.snapshot)
    }

    @Test(arguments: [true, false])
    func `a backup job deletes a leftover local backup file unless it was completely written`(
        isComplete: Bool
    )
        throws
    {
        let fixture = try Fixture()
        let spool = fixture.cluster.backups.path + "/spool"
        try fixture.disk.createDirectory(spool)
        try fixture.disk.replace(spool + "/full-1.object", with: [1])
        if isComplete { try fixture.disk.replace(spool + "/backup.json", with: [1]) }
        let job = try BackupJob(of: fixture.cluster, memberBinary: "/bin/member") { _ in }
        try job.look()
        let isKept = try fixture.disk.status(spool + "/full-1.object") != nil
        #expect(isKept == isComplete)
    }
}
