import Adapters
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import EtcdProto
import HostAdapters
import MachineOperator
import ProcessesAndFiles
import StorageDoubles
import SwiftProtobuf
import TestKit
import Testing

/// A new cluster's initial data when the backup store already has its name (safety rules 1 and 11).
@Suite struct RestoreJobTests {
    /// A planned local cluster, and a store that may hold an earlier incarnation's backups.
    final class Desk {
        private static let snapshot = [UInt8](repeating: 7, count: 512)

        let disk = MemoryDisk()
        /// The traits that every snapshot reports.
        var traits = DatabaseTraits()
        private let folder: TemporaryDirectory
        private let state: StateDirectory
        private let directory: ClusterDirectory

        init(_ change: (inout ClusterRecord) -> Void = { _ in }) throws {
            folder = try TemporaryDirectory("backups")
            _ = try disk.createDirectory("/etc")
            try disk.replace("/etc/machine-id", with: Array("m1\n".utf8))
            state = try StateDirectory(creating: "/state", on: disk)
            directory = state.cluster(Sample.name)
            var record = Sample.record(.planned)
            record.accepted.spec.backup.store.folder = folder.path
            change(&record)
            try directory.save(record)
        }

        deinit { folder.remove() }

        var series: BackupSeries {
            get throws { BackupSeries(of: Sample.name, in: try FolderStore(folder.path)) }
        }

        /// Puts a backup into the store, as the cluster with this uid has written it.
        func store(
            _ name: String,
            uid: String = "u0",
            at seconds: Int64 = 0,
            cause: Backup.Cause = .scheduled,
            hash: UInt32 = 1,
            restores: [String]? = nil,
            authRevision: UInt64? = nil,
            resource: FieldTree = FieldTree(.map([])),
            place: String = "m1 9 9 /state/clusters/default/orders"
        ) throws {
            let series = try series
            let timelineName = "\(uid)-1"
            let fence = try Fence.pass(
                nil,
                timelineName: timelineName,
                place: place,
                try series.contents(),
                series
            )
            let file = try disk.open("/\(name).db", .create)
            try file.write(Self.snapshot, at: 0)
            let object = try disk.open("/\(name).object", .create)
            let context = BackupSeries.encryptionContext(
                of: Sample.name,
                uid: uid,
                incarnation: 1,
                name: name
            )
            let sums = try ObjectFile.encode(file, to: object, .none, context: context)
            var backup = Backup(
                name: name,
                of: Sample.name,
                uid: uid,
                incarnation: 1,
                clusterID: "c1",
                time: Timestamp(seconds: 1_800_000_000 + seconds),
                cause: cause,
                revision: 7,
                compactRevision: -1,
                hash: hash,
                member: "orders-0",
                etcdVersion: "3.5.26",
                epoch: fence.epoch,
                snapshot: sums.snapshot,
                object: sums.object,
                restores: restores,
                resource: resource
            )
            backup.authRevision = authRevision
            try series.add(backup, object, .none) { _ in }
        }

        /// A delta log segment that starts at revision 8.
        private func changes(
            upTo revision: Int64,
            authRevision: UInt64 = 0
        ) throws -> (part: DeltaObject, packed: [UInt8]) {
            var delta = Delta()
            (delta.first, delta.last, delta.authRevision) = (8, revision, authRevision)
            let content: [UInt8] = try delta.serializedBytes()
            let part = DeltaObject(
                delta,
                content: content,
                after: DeltaObject.none,
                timelineName: "u0-1",
                isSealed: false
            )
            return (part, part.pack(content, .none, of: Sample.name))
        }

        /// Adds revisions 8 and 9 to the log in the store.
        func storeChanges(authRevision: UInt64) throws {
            let (part, packed) = try changes(upTo: 9, authRevision: authRevision)
            try series.add(part, packed)
        }

        /// Spools changes up to this revision locally, and makes the store reject them.
        func leaveChanges(upTo revision: Int64) throws {
            let (part, packed) = try changes(upTo: revision)
            let place = "/state/clusters/default/orders/backup/log/u0-1"
            _ = try disk.createDirectory(place)
            try disk.replace("\(place)/\(part.fileName)", with: packed)
            // A non-empty directory blocks the segment's path.
            let obstacle = "\(folder.path)/default/orders/u0-1/\(part.fileName)"
            _ = try FileDisk().createDirectory(obstacle)
            try FileDisk().replace(obstacle + "/x", with: [1])
        }

        /// Truncates a stored backup by one byte.
        func damage(_ name: String, uid: String = "u0") throws {
            let path = "\(folder.path)/default/orders/\(uid)-1/\(name).db.zst"
            let file = try FileDisk().open(path, .write)
            defer { file.close() }
            try file.truncate(to: try file.size() - 1)
        }

        /// Flips a bit of a stored backup, which only a full read can detect.
        func spoil(_ name: String) throws {
            let path = "\(folder.path)/default/orders/u0-1/\(name).db.zst"
            let file = try FileDisk().open(path, .write)
            defer { file.close() }
            let last = try file.size() - 1
            try file.write(try file.read(at: last, count: 1).map { $0 ^ 1 }, at: last)
        }

        /// Prepares a restore. Returns the source or the error that the planner is given.
        func fetch(_ change: (inout ClusterSpec.Restore) -> Void = { _ in }) async throws -> String
        {
            var wanted = ClusterSpec.Restore()
            wanted.id = RestoreOrigin.earlierClusterID
            wanted.backup = "latest"
            change(&wanted)
            let job = RestoreJob(
                of: Sample.name,
                in: state,
                clocks: .machine,
                tools: CopyingTools(disk: disk, found: traits),
                programs: FakePrograms(),
                snapshots: FakeSnapshots()
            )
            do throws(OperatorError) {
                try await job.run(wanted)
            } catch {
                #expect(try prepared().failure == error.description)
                return error.description
            }
            let prepared = try prepared()
            #expect(prepared.answers(wanted) && prepared.failure == nil)
            #expect(prepared.snapshot.isEmpty == prepared.source.isEmpty)
            return prepared.source
        }

        /// Assigns the backup store to another cluster, and leaves this one without a store.
        func giveStore(to other: String) throws {
            let name = ClusterName(name: other)
            var record = Sample.record(.serving)
            record.name = other
            record.accepted.metadata.name = other
            record.accepted.spec.backup.store.folder = folder.path
            try state.cluster(name).save(record)
            var own = Sample.record(.serving)
            own.accepted.spec.backup = ClusterSpec.Backup()
            try directory.save(own)
        }

        func prepared() throws -> PreparedRestore {
            let path = directory.path + "/restore/state.json"
            return try #require(try StateFile.load(PreparedRestore.self, at: path, on: disk))
        }
    }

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
            throw OperatorError(.process, "nobody has asked for revision \(revision)")
        }
    }

    @Test func `a restore from a data directory does not modify it`() async throws {
        let desk = try Desk { $0.activity = .serving }
        let data = "/state/clusters/default/orders/members/trash/1-orders-0/data"
        try desk.disk.createDirectory(data + "/member/wal")
        try desk.disk.replace(data + "/content", with: [1, 2, 3])
        for path in [data, Path.parent(of: data)] {
            let source = try await desk.fetch {
                $0.backup = nil
                $0.file = path
            }
            #expect(source == data)
            let snapshot = "/state/clusters/default/orders/\(try desk.prepared().snapshot)"
            #expect(try desk.disk.read(snapshot, maxSize: 10) == [1, 2, 3])
            #expect(try desk.disk.list(data) == ["content", "member"])
        }
    }

    private func fetchFile(_ bytes: [UInt8], on desk: Desk) async throws -> String {
        try desk.disk.replace("/input", with: bytes)
        return try await desk.fetch {
            $0.id = "back"
            $0.backup = nil
            $0.file = "/input"
        }
    }

    private func fixture(_ name: String) throws -> [UInt8] {
        try readFile("\(repositoryRoot())/Tests/BackupTests/Testdata/\(name)")
    }

    @Test func `a compressed snapshot is decompressed before it is checked`() async throws {
        let desk = try Desk { $0.activity = .serving }
        let archive = try fixture("rke.zip")
        #expect(try await fetchFile(archive, on: desk) == "/input")
        let prepared = try desk.prepared()
        let snapshot = try desk.disk.read("/state/clusters/default/orders/\(prepared.snapshot)")
        #expect(prepared.hasHash && snapshot.count == 262_176)

        let secured = try Desk { $0.activity = .serving }
        secured.traits = DatabaseTraits(isAuthEnabled: true)
        let refusal = try await fetchFile(archive, on: secured)
        #expect(refusal.contains("/input has authentication enabled"))
    }

    @Test func `decompressing a snapshot fails and leaves no file if disk space runs low`()
        async throws
    {
        let desk = try Desk { $0.activity = .serving }
        let used = Int64.max - (try desk.disk.freeSpace("/state"))
        desk.disk.setCapacity(used + DiskSpace.reserve.bytes + 131_072)
        let failure = try await fetchFile(try fixture("gardener.gz"), on: desk)
        #expect(failure.contains("not enough free space"))
        #expect(try desk.prepared().lacksSpace == true)
        let left = try desk.disk.list("/state/clusters/default/orders/restore")
        #expect(left.filter { $0.hasPrefix("snapshot") }.isEmpty)
    }

    @Test func `a restore from another cluster uses that cluster's backup store`() async throws {
        let desk = try Desk()
        try desk.store("full-1")
        try desk.giveStore(to: "orders-2")
        let answer = try await desk.fetch {
            $0.id = "clone"
            $0.cluster = "orders-2"
        }
        #expect(answer.contains("backup latest of default/orders-2 not found"))
    }

    /// The source of a restore of data with these traits, or why it is refused.
    private func restore(
        _ traits: DatabaseTraits,
        id: String = "back",
        _ change: (inout ClusterRecord) -> Void = { _ in }
    ) async throws -> String {
        let desk = try Desk { record in
            record.uid = "u0"
            record.activity = id == RestoreOrigin.earlierClusterID ? .planned : .serving
            change(&record)
        }
        desk.traits = traits
        try desk.store("full-1")
        if id == RestoreOrigin.earlierClusterID { try desk.announce(.stopped) }
        return try await desk.fetch { $0.id = id }
    }

    @Test(arguments: ["back", "data-loss-1", RestoreOrigin.earlierClusterID])
    func `restoring data with authentication to embedded members needs allowUnauthenticated`(
        id: String
    ) async throws {
        let secured = DatabaseTraits(isAuthEnabled: true)
        let refusal = try await restore(secured, id: id)
        #expect(refusal.contains("backup full-1 has authentication enabled"))
        #expect(refusal.contains("spec.auth.allowUnauthenticated"))
        let allowed = try await restore(secured, id: id) {
            $0.accepted.spec.auth.allowsUnauthenticated = true
        }
        #expect(allowed == "backup full-1")
    }

    @Test func `data with users is restored with spec.auth.enabled, or a credentials file`()
        async throws
    {
        let secured = DatabaseTraits(isAuthEnabled: true)
        let managed = try await restore(secured) { $0.accepted.spec.auth.enabled = true }
        let kept = try await restore(secured) { $0.accepted.spec.auth.credentialsFile = "/user" }
        #expect([managed, kept] == ["backup full-1", "backup full-1"])
    }

    @Test func `data with auth is restored only once all members have switched to upstream etcd`()
        async throws
    {
        let secured = DatabaseTraits(isAuthEnabled: true)
        let etcd = ClusterSpec.Engine.etcd(version: nil, binary: "/bin/etcd")
        let switched = try await restore(secured) { $0.accepted.spec.engine = etcd }
        #expect(switched == "backup full-1")
        let switching = try await restore(secured) { record in
            record.accepted.spec.engine = etcd
            record.members[0].launch = MemberLaunchConfig(
                program: "member-00/member",
                sha256: "00",
                arguments: ["--compatibility=3.5"]
            )
        }
        #expect(switching.contains("has authentication enabled"))
    }

    @Test func `a recovery may restore a backup with auth enabled without allowUnauthenticated`()
        async throws
    {
        let source = try await restore(DatabaseTraits(isAuthEnabled: true), id: "data-loss-1") {
            $0.advance(.beginSwitch(Recovery(why: "a majority is lost", at: Timestamp(seconds: 0))))
        }
        #expect(source == "backup full-1")
    }

    @Test func `a snapshot whose storage version is too new is refused`() async throws {
        let newest = DatabaseTraits(storageVersion: EtcdVersion(3, 8))
        let refusal = try await restore(newest)
        #expect(refusal.contains("storage version 3.8") && refusal.contains("embedded, up to 3.7"))
        #expect(refusal.contains("upstream etcd 3.8 (spec.engine.type: etcd)"))
        let older = #expect(throws: OperatorError.self) {
            try newest.checkVersion(of: "a.db", upstream: EtcdVersion(3, 6, 1))
        }
        #expect(older?.description.contains("(etcd 3.6)") == true)
        try newest.checkVersion(of: "a.db", upstream: EtcdVersion(3, 8, 1))
        let common = try await restore(DatabaseTraits(storageVersion: EtcdVersion(3, 7)))
        #expect(common == "backup full-1")
    }

    @Test func `a failed backup download is recorded with the spec's generation`() async throws {
        let desk = try Desk { $0.accepted.metadata.generation = 4 }
        _ = try await desk.fetch { $0.id = "back" }
        let prepared = try desk.prepared()
        #expect(prepared.failures == 1 && prepared.generation == 4)
    }

    @Test func `a new cluster without backups in the store starts empty`() async throws {
        #expect(try await Desk().fetch() == "")
    }

    @Test func `undoing a restore finds its safety backup in the backup store`() async throws {
        let begun = Timestamp(seconds: 1_800_000_090)
        let desk = try Desk { record in
            record.activity = .serving
            record.restores = [RestoreRecord(id: "back", begun: begun, source: "", revision: 7)]
        }
        try desk.store("full-3", at: 90, cause: .safety)
        let source = try await desk.fetch { wanted in
            (wanted.id, wanted.backup) = ("forth", nil)
            wanted.file = "/state/clusters/default/orders/backup/safety/back.db"
        }
        #expect(source == "backup full-3")
    }

    @Test
    func `rule 1: if backups show that a restore already ran, the newest backup is used instead`()
        async throws
    {
        let desk = try Desk()
        try desk.store("full-1")
        try desk.store("full-2", at: 60, restores: ["back"])
        try desk.store("full-3", at: 90, restores: ["back"])
        func fetch(_ id: String) async throws -> String {
            try await desk.fetch {
                $0.id = id
                $0.backup = "full-1"
            }
        }
        #expect(try await fetch("back") == "backup full-3")
        #expect(try desk.prepared().past?.restores == ["back"])
        #expect(try await fetch("forth") == "backup full-1")
    }

    @Test func `rule 1: a cluster restored from a file remembers which restores have already run`()
        async throws
    {
        let desk = try Desk()
        try desk.store("full-1", restores: ["back"])
        try desk.disk.replace("/other.db", with: [UInt8](repeating: 7, count: 512))
        let source = try await desk.fetch {
            $0.id = "forth"
            $0.backup = nil
            $0.file = "/other.db"
        }
        #expect(source == "/other.db")
        var past = InheritedMetadata(uids: ["u0"], restores: ["back"], revision: 7)
        past.replaces = [TimelineID(uid: "u0", incarnation: 1)]
        past.replacedAt = past.replaces?.map { TimelineEnd($0, revision: 7) }
        past.replacedAt?[0].lastSign = Timestamp(seconds: 1_800_000_000)
        past.defaults = .current
        #expect(try desk.prepared().past == past)
    }

    @Test(arguments: [
        "m2 9 9 /state/clusters/default/orders", "m1 9 9 /other/clusters/default/orders",
        " 9 9 /state/clusters/default/orders", "",
    ])
    func `another machine's backups with the same cluster name are not restored automatically`(
        place: String
    )
        async throws
    {
        let desk = try Desk()
        try desk.store("full-1", place: place)
        let answer = try await desk.fetch()
        #expect(answer.contains("taken on another machine or from another state directory"))
        #expect(answer.contains("etcd-operator restore orders"))
        #expect(answer.contains("if that cluster still runs"))
        // An explicit restore needs no confirmation.
        #expect(try await desk.fetch { $0.id = "back" } == "backup full-1")
        try desk.store("full-2", at: 60, restores: ["seed"], place: place)
        let again = try await desk.fetch { $0.id = "seed" }
        #expect(again.contains("had already run restore seed") && again.contains("a different id"))
    }

    @Test func `an automatic restore is refused for a damaged backup or under the Manual policy`()
        async throws
    {
        let desk = try Desk()
        try desk.store("full-1")
        try desk.damage("full-1")
        #expect(try await desk.fetch().contains("backup full-1 cannot be used"))
        let manual = try Desk { $0.accepted.spec.healing.dataLoss.policy = .manual }
        try manual.store("full-1")
        #expect(try await manual.fetch().contains("policy is Manual"))
    }

    @Test func `a restore reads local delta log changes that could not be uploaded`() async throws {
        let desk = try Desk { $0.activity = .serving }
        try desk.store("full-1")
        try desk.leaveChanges(upTo: 9)
        #expect(try await desk.fetch { $0.id = "back" } == "nobody has asked for revision 9")
        // The delta log's writer is still running, and makes no progress.
        let log = "/state/clusters/default/orders/backup/log"
        let writer = try desk.disk.lock(log + "/lock")
        defer { writer.release() }
        #expect(try await desk.fetch { $0.id = "forth" } == "nobody has asked for revision 9")
    }

    @Test(arguments: [false, true])
    func `a restore to an unavailable time is refused with the restorable range`(logs: Bool)
        async throws
    {
        let desk = try Desk {
            $0.activity = .serving
            $0.accepted.spec.backup.continuous.isEnabled = logs
        }
        try desk.store("full-1")
        let refusal = try await desk.fetch {
            $0.id = "back"
            $0.time = Timestamp(seconds: 1_800_000_100)
        }
        #expect(refusal.contains(logs ? "default/orders is empty" : "continuous backup is off"))
        #expect(refusal.contains("restorable: revision 7"))
    }

    @Test
    func `a restore request is passed to its job intact, but without its possibly secret URL`()
        throws
    {
        var wanted = ClusterSpec.Restore()
        wanted.id = "back"
        (wanted.backup, wanted.cluster, wanted.file) = ("latest", "shop/orders", "/a b.db")
        (wanted.time, wanted.revision) = (Timestamp(seconds: 7), 9)
        wanted.allowsOldUsers = true
        #expect(ClusterSpec.Restore(argument: wanted.argument) == wanted)
        let shown = wanted
        wanted.url = "https://me:secret@example.com/a.db"
        wanted.secretURL = wanted.url
        #expect(!wanted.argument.contains("secret"))
        #expect(ClusterSpec.Restore(argument: wanted.argument) == shown)
        #expect(ClusterSpec.Restore(argument: "back") == nil)
    }

    @Test func `a fetch reports why the Secret with its URL is unusable`() async throws {
        let answer = try await Desk().fetch { wanted in
            wanted.id = "back"
            wanted.backup = nil
            wanted.urlSecretRef = ClusterSpec.Backup.SecretRef()
            wanted.secretURLProblem = "Secret link does not exist"
        }
        #expect(answer.contains("Secret link does not exist"))
    }

    @Test func `rule 25: restoring outdated users and roles requires allowOldUsers`() async throws {
        func fetch(
            _ authRevision: UInt64,
            _ change: (inout ClusterSpec.Restore) -> Void = { _ in }
        ) async throws -> String {
            let desk = try Desk {
                $0.activity = .serving
                $0.uid = "u0"
            }
            try desk.store("full-1", authRevision: 4)
            try desk.storeChanges(authRevision: authRevision)
            return try await desk.fetch {
                $0.id = "back"
                $0.revision = 8
                change(&$0)
            }
        }
        let isGoneTo = "nobody has asked for revision 8"
        #expect(try await fetch(4) == isGoneTo)
        // The auth revision is unknown.
        #expect(try await fetch(0) == isGoneTo)
        let refusal = try await fetch(5)
        #expect(refusal.contains("users or roles") && refusal.contains("--allow-old-users"))
        #expect(try await fetch(5) { $0.allowsOldUsers = true } == isGoneTo)
        #expect(try await fetch(5) { $0.id = "data-loss-1" } == isGoneTo)
    }

    @Test func `a backup whose data does not match its manifest's hash is not restored`()
        async throws
    {
        let desk = try Desk()
        // The stored bytes are intact, but the tool computes another hash from them.
        try desk.store("full-1", hash: 2)
        let failure = try await desk.fetch { $0.id = "back" }
        #expect(failure.contains("full-1 does not match the hash in its manifest"))
        let left = try desk.disk.list("/state/clusters/default/orders/restore")
        #expect(left.filter { $0.hasPrefix("snapshot") }.isEmpty)
    }

    @Test func `a backup found damaged during a download no longer counts as the latest`()
        async throws
    {
        let desk = try Desk()
        try desk.store("full-1")
        try desk.store("full-2", at: 60)
        try desk.spoil("full-2")
        let failure = try await desk.fetch { $0.id = "back" }
        #expect(failure.contains("full-2 cannot be used"))
        #expect(try await desk.fetch { $0.id = "back" } == "backup full-1")
    }
}
