import Adapters
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import EtcdProto
import ProcessesAndFiles
import StorageDoubles
import SwiftProtobuf
import TestKit
import Testing

/// Verification, the store check and restores all report a gap in the delta log.
@Suite struct DeltaGapTests {
    /// A cluster with a full backup at revision 10, and three segments up to revision 40.
    private final class Fixture {
        private let disk = MemoryDisk()
        private let folder: TemporaryDirectory
        private let state: StateDirectory
        private let cluster: ClusterDirectory
        private let spec: ClusterSpec.Backup
        let series: BackupSeries
        private(set) var segmentPaths: [String] = []

        init() throws {
            folder = try TemporaryDirectory("delta-gaps")
            state = try StateDirectory(creating: "/state", on: disk)
            cluster = state.cluster(Sample.name)
            var record = Sample.record(.serving)
            record.uid = "u0"
            record.accepted.spec.backup.store.folder = folder.path
            spec = record.accepted.spec.backup
            series = BackupSeries(of: Sample.name, in: try FolderStore(folder.path))
            try cluster.save(record)
            try storeBackup(at: 10)
            try storeSegments()
        }

        deinit { folder.remove() }

        func storeBackup(at revision: Int64) throws {
            let name = "full-\(revision)"
            let file = try disk.open("/\(name).db", .create)
            try file.write([UInt8](repeating: 7, count: 512), at: 0)
            let object = try disk.open("/\(name).object", .create)
            let context = BackupSeries.encryptionContext(
                of: Sample.name,
                uid: "u0",
                incarnation: 1,
                name: name
            )
            let sums = try ObjectFile.encode(file, to: object, .none, context: context)
            let backup = Backup(
                name: name,
                of: Sample.name,
                uid: "u0",
                incarnation: 1,
                clusterID: "c1",
                time: Timestamp(seconds: 1_700_000_000 + revision),
                cause: .scheduled,
                revision: revision,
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

        private func storeSegments() throws {
            var previous = DeltaObject.none
            for first: Int64 in [11, 21, 31] {
                var delta = Delta()
                (delta.first, delta.last) = (first, first + 9)
                let content: [UInt8] = try delta.serializedBytes()
                let segment = DeltaObject(
                    delta,
                    content: content,
                    after: previous,
                    timelineName: "u0-1",
                    isSealed: false
                )
                try series.add(segment, segment.pack(content, .none, of: Sample.name))
                segmentPaths.append("\(folder.path)/default/orders/u0-1/\(segment.fileName)")
                previous = segment.hash
            }
            var log = LogObservation(incarnation: 1, first: 10, revision: 40)
            log.store = folder.path
            try disk.createDirectory(cluster.backups.path + "/log")
            try disk.replace(cluster.backups.path + "/log/state.json", with: StateFile.encode(log))
        }

        func verify(_ moment: String = "latest") throws {
            let past = try RestorePlan(
                at: PointInTime(moment),
                of: Sample.name,
                spec,
                uid: "u0",
                cluster
            )
            try past.verify { _ in }
        }

        /// What `restore --plan` is told.
        func preview(_ point: String) throws -> RestorePlan {
            try RestorePlan(previewing: PointInTime(point), of: Sample.name, in: state)
        }

        /// What the job prepares for the request that a preview has resolved.
        func prepare(_ plan: RestorePlan) async throws -> PreparedRestore? {
            try await prepare(plan.wanted)
        }

        /// Runs the operator's store check. Returns the problem that it records for the delta log.
        func checkStore() throws -> String? {
            let job = try BackupJob(of: cluster, memberBinary: "/bin/member") { _ in }
            try job.look()
            let path = cluster.backups.path + "/state.json"
            return try StateFile.load(StoreCheck.self, at: path, on: disk)?.problems["log"]
        }

        /// Prepares the restore after total data loss. Returns the source that its events name.
        func prepareRestore() async throws -> String {
            var wanted = ClusterSpec.Restore()
            wanted.id = RestoreOrigin.dataLossID(incarnation: 1)
            wanted.backup = "latest"
            return try await prepare(wanted)?.source ?? ""
        }

        private func prepare(_ wanted: ClusterSpec.Restore) async throws -> PreparedRestore? {
            let job = RestoreJob(
                of: Sample.name,
                in: state,
                clocks: .machine,
                tools: NoTools(),
                programs: FakePrograms(),
                snapshots: FakeSnapshots(disk: disk)
            )
            try await job.run(wanted)
            let path = cluster.path + "/restore/state.json"
            return try StateFile.load(PreparedRestore.self, at: path, on: disk)
        }
    }

    /// The part of `backup/state.json` that sets `BackupHealthy` to False.
    private struct StoreCheck: Codable {
        var problems: [String: String]
    }

    struct FakeSnapshots: SnapshotTools {
        let disk: MemoryDisk

        func facts(of path: String) async throws(OperatorError) -> SnapshotFacts {
            SnapshotFacts(hash: 1, hashRevision: 10, compactRevision: -1)
        }

        func rewind(
            _ base: String,
            _ deltas: String,
            to revision: Int64,
            compacts: Bool,
            as output: String
        ) async throws(OperatorError) {
            do throws(DiskError) {
                try disk.replace(output, with: [1])
            } catch {
                throw OperatorError(.process, error.description)
            }
        }
    }

    @Test(arguments: ["latest", "full-10", "full-10+15", "35"], [true, false])
    func `the plan that a preview prints is the one that runs`(point: String, hasGap: Bool)
        async throws
    {
        let fixture = try Fixture()
        if hasGap, point != "35" { try FileDisk().remove(fixture.segmentPaths[2]) }
        let plan = try fixture.preview(point)
        let prepared = try #require(try await fixture.prepare(plan))
        #expect(prepared.source == plan.source && prepared.parent == plan.point)
        let revisions = ["latest": hasGap ? 30 : 40, "full-10": 10, "full-10+15": 25, "35": 35]
        #expect(Int(plan.revision) == revisions[point] && prepared.backup == "full-10")
    }

    @Test func `a listing keeps only the newest manifests whole`() throws {
        let fixture = try Fixture()
        for revision: Int64 in 41...50 { try fixture.storeBackup(at: revision) }
        let backups = try fixture.series.contents().backups
        #expect(
            backups.map { $0.resource != nil } == [false, false, false] + (0..<8).map { _ in true }
        )
        let whole = try fixture.series.whole(backups[0])
        #expect(whole.resource == FieldTree(.map([])) && whole.brief == backups[0])
    }

    @Test(arguments: [0, 1, 2], [true, false])
    func `a lost incremental backup is reported as a revision gap until the next full backup`(
        index: Int,
        isDeleted: Bool
    ) async throws {
        let fixture = try Fixture()
        try fixture.verify()
        #expect(try fixture.checkStore() == nil)
        if isDeleted {
            try FileDisk().remove(fixture.segmentPaths[index])
        } else {
            try FileDisk().replace(fixture.segmentPaths[index], with: [1, 2, 3])
        }
        let reached = 10 * (index + 1)
        let gap = "gap at revisions \(reached + 1) to \(reached + 10)"

        let error = #expect(throws: OperatorError.self) { try fixture.verify() }
        #expect(error?.code == .damaged)
        let problem = try fixture.checkStore()
        #expect(problem?.contains(gap) == true)
        let source = try await fixture.prepareRestore()
        #expect(source.contains("revision \(reached) ("))
        #expect(source.contains(gap))
        let refusal = #expect(throws: OperatorError.self) { try fixture.verify("40") }
        #expect(refusal?.description.contains(gap) == true)

        try fixture.storeBackup(at: 40)
        try fixture.verify()
        #expect(try fixture.checkStore() == nil)
    }

    @Test func `a repaired incremental backup passes verification again after it is rechecked`()
        throws
    {
        let fixture = try Fixture()
        let path = fixture.segmentPaths[1]
        let original = try FileDisk().read(path)
        try FileDisk().replace(path, with: [1, 2, 3])
        #expect(throws: OperatorError.self) { try fixture.verify() }
        try fixture.series.recheckDamagedSegments(KeyRing.none)
        #expect(try fixture.series.contents().damagedDeltas.count == 1)

        try FileDisk().replace(path, with: original)
        try fixture.series.recheckDamagedSegments(KeyRing.none)
        try fixture.verify()
    }
}
