import DiskIO
import Encoding
import EtcdProto
import Keyspace
import LMDBStore
import Member
import NIOCore
import Server
import Storage

/// One run of `snapshot restore`.
///
/// It builds the data in a sibling directory and renames that once everything is durable, so an
/// interrupted restore leaves nothing that a member could start from.
struct Restore {
    private let call: Command.Call
    private let cluster: InitialCluster
    private let first: RestoreTarget
    /// These get copies of the first one's database.
    private let others: [RestoreTarget]
    /// Nil if the WAL goes into the data directory.
    private let walDirectory: String?
    private let rewriting: Startup.RestoreRewrites
    private let form: DatabaseFormat

    enum DatabaseFormat: String, CaseIterable {
        /// etcd-member's format.
        case lmdb
        /// Upstream etcd's format.
        case bbolt

        var program: String { self == .lmdb ? "etcd-member" : "etcd" }
        /// Within the data directory.
        var folder: String { self == .lmdb ? "/member/store" : "/member/snap" }
    }

    init(_ call: Command.Call) throws(Fatal) {
        self.call = call
        let flags = call.flags
        let target = call.path(flags.nonEmpty("data-dir") ?? flags.value("name") + ".etcd")
        walDirectory = try WALDirectory.path(flags, data: target, in: call.workingDirectory)
        do throws(ClusterConfigurationError) {
            cluster = try InitialCluster(
                parsing: flags.value("initial-cluster"),
                token: flags.value("initial-cluster-token")
            )
            let member = try cluster.localMember(
                named: flags.value("name"),
                advertising: flags.value("initial-advertise-peer-urls").split(separator: ",")
                    .map(String.init)
            )
            first = RestoreTarget(member: member, path: target)
        } catch {
            throw Fatal(
                .configuration,
                "\(error)",
                remedy: "check --initial-cluster, --name and --initial-advertise-peer-urls"
            )
        }
        others = try RestoreTarget.others(of: call, in: cluster, besides: first)
        var rewriting = Startup.RestoreRewrites()
        let amount = try call.revision("bump-revision")
        rewriting.bumpRevision = amount
        rewriting.marksCompacted = flags.isOn("mark-compacted")
        rewriting.disablesAuth = flags.isOn("disable-auth")
        guard amount > 0 || !rewriting.marksCompacted else {
            throw Fatal(
                .configuration,
                "--mark-compacted requires --bump-revision",
                remedy: "set both flags or neither"
            )
        }
        rewriting.revokesLeases = flags.isOn("revoke-leases")
        guard amount > 1 || !rewriting.revokesLeases else {
            throw Fatal(
                .configuration,
                "--revoke-leases requires a --bump-revision of at least 2",
                remedy: "add --bump-revision 1000000000 --mark-compacted"
            )
        }
        rewriting.extendsLeases = flags.isOn("extend-leases")
        guard !rewriting.extendsLeases || !rewriting.revokesLeases else {
            throw Fatal(
                .configuration,
                "--extend-leases keeps the leases that --revoke-leases deletes",
                remedy: "set only one of them"
            )
        }
        rewriting.clearsAuth = flags.isOn("clear-auth")
        rewriting.deletedUsers = flags.value("delete-users").split(separator: ",").map(String.init)
        if rewriting.deletedUsers.contains(AuthStore.root) {
            throw Fatal(
                .configuration,
                "--delete-users names root, which authentication needs",
                remedy: "use --set-root-users to change its password, or --clear-auth"
            )
        }
        if flags.isGiven("set-users") {
            try UsersFile.read(call.path(flags.value("set-users")), on: call.disk, into: &rewriting)
        }
        if flags.isGiven("set-root-users") {
            guard !rewriting.disablesAuth else {
                throw Fatal(
                    .configuration,
                    "--set-root-users enables authentication, which --disable-auth disables",
                    remedy: "set only one of them"
                )
            }
            let path = call.path(flags.value("set-root-users"))
            rewriting.rootUsers = try RootUsersFile.read(path, on: call.disk)
        }
        form = DatabaseFormat(rawValue: flags.value("backend")) ?? .lmdb
        rewriting.raisesIndex = form == .bbolt && rewriting.bumpRevision > 0
        self.rewriting = rewriting
    }

    private var targets: [RestoreTarget] { [first] + others }

    func run() throws(Fatal) {
        let source = call.path(call.operand)
        let status = try onDisk { () throws(DiskError) in try call.disk.status(source) }
        if status?.isDirectory == true {
            var staged = try StagedDirectory(source, checksPages: false, on: call.disk)
            defer { staged.close() }
            for target in targets { try target.refuseIfUsed(on: call.disk) }
            return try build(isCompared: false) { work throws(Fatal) in
                try fill(work, from: &staged, at: source)
            }
        }
        let file = try call.open(call.operand)
        defer { file.close() }
        for target in targets { try target.refuseIfUsed(on: call.disk) }
        try requireChecksum(in: file)
        try build(isCompared: true) { work throws(Fatal) in try fill(work, from: file) }
    }

    /// - Parameters:
    ///   - isCompared: Whether `fill` reads back the whole database.
    ///   - fill: Creates the database in the given data directory, and its copies.
    private func build(
        isCompared: Bool,
        _ fill: (String) throws(Fatal) -> SnapshotSummary
    ) throws(Fatal) {
        let began = NIODeadline.now()
        try onDisk { () throws(DiskError) in
            for target in targets { try target.begin(on: call.disk) }
            // Creating a directory syncs, which would later wait for the first database's writes.
            for target in others { try call.disk.createDirectory(target.work + form.folder) }
        }
        let log = try prepareLog(in: first.work)
        defer { log.lock?.release() }
        let summary: SnapshotSummary
        do throws(Fatal) {
            summary = try fill(first.work)
        } catch {
            // Free the space now. The next restore removes what is left, or reports why it cannot.
            for target in others { try? call.disk.removeAll(target.work) }
            throw error
        }
        let logs = [log.path] + others.map { $0.work + "/member/wal" }
        for (target, path) in zip(targets, logs) {
            try starting { () throws(StartError) in
                try Startup.createRestoredLog(
                    for: target.member.id,
                    of: cluster,
                    at: Startup.restoredState(of: cluster, summary, rewriting),
                    on: call.disk,
                    in: path
                )
            }
        }
        for target in targets {
            try onDisk { () throws(DiskError) in
                if isCompared, form == .lmdb {
                    try VerifiedMarker(in: target.work + "/member", on: call.disk).write()
                }
                if form == .lmdb { try EtcdGuard.write(in: target.work + "/member", on: call.disk) }
                try target.finish(form.folder, on: call.disk)
            }
            report(summary, target, seconds: Double((NIODeadline.now() - began).nanoseconds) / 1e9)
        }
    }

    /// Where to write the WAL. A dedicated directory is locked, and recorded in the data directory.
    private func prepareLog(in work: String) throws(Fatal) -> (path: String, lock: (any DiskLock)?)
    {
        guard let walDirectory else { return (work + "/member/wal", nil) }
        // A directory inside the data directory is renamed with it.
        let data = WALDirectory.normalized(first.path)
        let isInside = walDirectory.hasPrefix(data + "/")
        let path = isInside ? work + String(walDirectory.dropFirst(data.count)) : walDirectory
        do throws(DiskError) {
            if try !WAL.exists(on: call.disk, directory: path) {
                let lock = try WALDirectory.lock(path, on: call.disk)
                if form == .lmdb {
                    try WALDirectoryRecord.write(walDirectory, in: work + "/member", on: call.disk)
                }
                return (path, lock)
            }
            try call.disk.removeAll(work)
        } catch {
            throw .disk(error)
        }
        throw Fatal(
            .dataDirectory,
            "wal-dir \"\(walDirectory)\" already contains a WAL",
            remedy: "restore into a new directory, or empty this one if a failed restore left it"
        )
    }

    static func parent(of path: String) -> String {
        "/" + path.split(separator: "/").dropLast().joined(separator: "/")
    }

    private func requireChecksum(in file: any DiskFile) throws(Fatal) {
        if call.flags.isOn("skip-hash-check") { return }
        let size = try onDisk { () throws(DiskError) in try file.size() }
        if SnapshotChecksum.isPresent(inFileOfSize: size) { return }
        throw Restore.missingChecksum
    }

    private static let missingChecksum = Fatal(
        .failure,
        "snapshot missing hash but --skip-hash-check=false",
        remedy:
            """
            if this is a copied database file rather than a saved snapshot, pass \
            --skip-hash-check
            """
    )

    private static func verify(_ file: any DiskFile) -> Result<Void, Fatal> {
        let checksum: SnapshotChecksum
        do throws(DiskError) {
            checksum = try SnapshotChecksum(of: file)
        } catch {
            return .failure(Fatal.disk(error))
        }
        switch checksum {
        case .right: return .success(())
        case .absent: return .failure(missingChecksum)
        case .wrong(let expected, let found):
            let damage = Fatal(
                .corruption,
                "expected sha256 \(hexadecimal(expected)), got \(hexadecimal(found))",
                remedy: "the file is damaged; use another snapshot file"
            )
            return .failure(damage)
        }
    }

    /// Copies the rows while another thread verifies the file's checksum. Loading is safe for any
    /// bytes, and the rows are not used until both have succeeded.
    ///
    /// - Returns: With the summary, the file's `StoreHash.ofVersions`.
    private func load(
        _ file: any DiskFile,
        into backend: LMDBBackend,
        progress: @escaping (Int64) -> Void
    ) throws(Fatal) -> (summary: SnapshotSummary, hash: UInt32) {
        var versions = StoreHash.Versions()
        let skipsCheck = call.flags.isOn("skip-hash-check")
        let check: @Sendable () -> Result<Void, Fatal> = {
            skipsCheck ? .success(()) : Restore.verify(file)
        }
        let (_, summary) = try inParallel(check) { () throws(Fatal) -> SnapshotSummary in
            try SnapshotCommands.damaged { () throws(SnapshotError) in
                try SnapshotFile.load(file, into: backend, progress: progress) {
                    versions.add($0, $1)
                }
            }
        }
        return (summary, versions.value)
    }

    /// Moves the staged data before it changes it, so that a failure leaves none half restored.
    private func fill(
        _ work: String,
        from staged: inout StagedDirectory,
        at path: String
    ) throws(Fatal) -> SnapshotSummary {
        try staged.move(from: path, to: work + "/member/store", on: call.disk)
        let backend = staged.backend
        let summary = try inBackend { () throws(BackendError) in try staged.store.finish() }
        try starting { () throws(StartError) in
            try Startup.restore(backend, loaded: summary, as: cluster, rewriting: rewriting)
        }
        guard form == .bbolt else {
            try copyDatabase().get()
            return summary
        }
        let hash = try inBackend { () throws(BackendError) in
            let source = try backend.openView()
            defer { source.close() }
            return try StoreHash.ofVersions(upTo: summary.revision, in: source)
        }
        try convert(backend, in: work, matching: hash, upTo: summary.revision)
        return summary
    }

    private func fill(_ work: String, from file: any DiskFile) throws(Fatal) -> SnapshotSummary {
        let size = try onDisk { () throws(DiskError) in try file.size() }
        let mapSize = max(Quota.mapSize(configured: 0), Int(clamping: size) * 2)
        let store = work + "/member/store"
        try onDisk { () throws(DiskError) in try call.disk.createDirectory(store) }
        let backend = try inBackend { () throws(BackendError) in
            try LMDBBackend(directory: store, mapSize: mapSize)
        }
        defer { backend.close() }
        try inBackend { () throws(BackendError) in try backend.suspendSyncs() }
        let progress = ProgressLine("restoring", of: size)
        defer { progress.end() }
        let data = try call.open(StoreFolder(store, on: call.disk).rows)
        defer { data.close() }
        let isKept = form == .lmdb
        let summary: SnapshotSummary
        let hash: UInt32
        do throws(Fatal) {
            let loading = { () throws(Fatal) in
                try load(file, into: backend) { progress.reached($0) }
            }
            (summary, hash) =
                try isKept ? data.syncing(orThrow: { .disk($0) }, during: loading) : loading()
        } catch {
            // Free the space now. The next restore removes what is left, or reports why it cannot.
            backend.close()
            try? call.disk.removeAll(work)
            throw error
        }
        try starting { () throws(StartError) in
            try Startup.restore(backend, loaded: summary, as: cluster, rewriting: rewriting)
        }
        if form == .lmdb {
            // The comparison comes first, so that the disk writes in the meantime.
            data.startWriteback()
            _ = try inParallel(copyDatabase) { () throws(Fatal) in
                try compare(try? backend.openView(), with: hash, upTo: summary.revision)
                try inBackend { () throws(BackendError) in try backend.resumeSyncs() }
            }
        } else {
            try convert(backend, in: work, matching: hash, upTo: summary.revision)
        }
        return summary
    }

    /// Replaces the backend with upstream etcd's files.
    private func convert(
        _ backend: LMDBBackend,
        in work: String,
        matching hash: UInt32,
        upTo revision: Int64
    ) throws(Fatal) {
        try lowerStorageVersion(of: backend)
        try UpstreamFiles(disk: call.disk, directory: work + "/member").write(backend, of: cluster)
        let database = try call.open(work + "/member/snap/db")
        defer { database.close() }
        try compare(try? SnapshotView(of: database), with: hash, upTo: revision)
        backend.close()
        try onDisk { () throws(DiskError) in try call.disk.removeAll(work + "/member/store") }
        try copyDatabase().get()
    }

    /// A job that copies the finished database for the other members.
    private var copyDatabase: @Sendable () -> Result<Void, Fatal> {
        let (first, others, folder, disk) = (first, others, form.folder, call.disk)
        return {
            Result { () throws(DiskError) in
                try first.copyDatabase(in: folder, to: others, on: disk)
            }
            .mapError(Fatal.disk)
        }
    }

    /// etcd 3.6 refuses the storage version 3.7, although the schema is the same. etcd 3.7 raises
    /// it again.
    private func lowerStorageVersion(of backend: LMDBBackend) throws(Fatal) {
        let view = try inBackend { () throws(BackendError) in try backend.openView() }
        let version: [UInt8]
        do {
            defer { view.close() }
            version = try InspectCommand.value(of: MetaKey.storageVersion, in: .meta, view)
        }
        guard version == Array("3.7.0".utf8) else { return }
        var batch = WriteBatch(number: 2)
        batch.writes = [
            WriteBatch.Write(bucket: .meta, key: MetaKey.storageVersion, value: Array("3.6.0".utf8))
        ]
        try inBackend { () throws(BackendError) in
            try backend.commit(batch)
            try backend.renewReader()
        }
    }

    /// Reads back the restored data and compares it with the source's hash, before any member can
    /// start from it.
    ///
    /// - Parameter restored: Nil if it could not be opened.
    private func compare(
        _ restored: (any BackendView)?,
        with expected: UInt32,
        upTo revision: Int64
    ) throws(Fatal) {
        defer { restored?.close() }
        let found = restored.flatMap { try? StoreHash.ofVersions(upTo: revision, in: $0) }
        guard found == expected else {
            throw Fatal(
                .corruption,
                "the data restored to \(first.path) does not match \(call.operand)",
                remedy: "check the disk (`dmesg`) and restore to a different disk"
            )
        }
    }

    private func report(_ summary: SnapshotSummary, _ target: RestoreTarget, seconds: Double) {
        let member = target.member
        let revision = summary.revision + rewriting.bumpRevision
        let milliseconds = Int64(seconds * 1000)
        switch call.format {
        case .json:
            StandardStream.output.write(
                "{\"dataDir\":\(JSONText.string(target.path)),\"revision\":\(revision),"
                    + "\"versions\":\(summary.versionCount),\"size\":\(summary.size),"
                    + "\"backend\":\"\(form.rawValue)\",\"memberID\":\"\(member.id)\","
                    + "\"clusterID\":\"\(cluster.clusterID)\","
                    + "\"milliseconds\":\(milliseconds)}\n"
            )
        case .simple, .table, .fields:
            let ignored = summary.ignoredBuckets.map { "\nignored: bucket \($0)" }.joined()
            StandardStream.output.write(
                """
                restored \(target.path) in \(milliseconds) ms: \
                \(summary.versionCount) key versions, \
                \(ByteText.readable(summary.size)), revision \(revision), \(form.program) format
                member \(member.id) (\(member.name)) of cluster \(cluster.clusterID), \
                \(cluster.members.count) members\(ignored)

                """
            )
        }
    }

    private func starting<Result>(
        _ body: () throws(StartError) -> Result
    ) throws(Fatal) -> Result {
        do {
            return try body()
        } catch {
            throw .start(error)
        }
    }
}
