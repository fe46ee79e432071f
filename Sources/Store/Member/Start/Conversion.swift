package import DiskIO
package import Keyspace
import Raft
import Storage

/// Turns the data directory of a stopped etcd into that of the same member of this program.
///
///     1. build member.converting            a crash: it is built again
///     2. create the directory .touch        etcd refuses to start while it exists
///     3. rename member to member.etcd       a crash from here on: the next start completes it
///     4. rename member.converting to member
///     5. remove .touch
///
/// etcd tests its data directory by writing the file `.touch`. Without step 2 it would bootstrap an
/// empty member after a crash between the renames. Afterwards `EtcdGuard` stops it.
package struct Conversion {
    package struct Plan: Sendable {
        package let databaseBytes: Int64
        package let membership: Membership
    }

    private let directory: String
    private let walDirectory: String?
    private let disk: any Disk
    private let opener: StoreDirectories.Opener
    /// No member will start from the result, so its membership may be stale.
    package var isForSalvage = false

    /// Where etcd's `member` directory is kept.
    package var original: String { directory + "/member.etcd" }
    private var member: String { directory + "/member" }
    private var work: String { directory + "/member.converting" }
    private var blocker: String { directory + "/.touch" }

    /// - Parameter walDirectory: A dedicated WAL directory. The member keeps writing to it, and
    ///   its original segments are copied to `member/wal.etcd`.
    package init(
        dataDirectory: String,
        walDirectory: String?,
        on disk: any Disk,
        opener: @escaping @Sendable (_ directory: String) throws(BackendError) -> any Backend
    ) {
        directory = dataDirectory
        self.walDirectory = walDirectory
        self.disk = disk
        self.opener = opener
    }

    /// Converts the directory or completes an interrupted conversion, durably. Returns false if
    /// there was nothing to do.
    ///
    /// - Parameters:
    ///   - maxLearners: As the member is started with; see `Membership.problem`.
    ///   - version: The member's version. A cluster of a higher version is refused.
    ///   - willCopy: Called before the slow part.
    package func run(
        maxLearners: Int,
        version: ServerVersion,
        willCopy: (Plan) -> Void
    ) throws(ConversionError) -> Bool {
        let database = member + "/snap/db"
        guard try disk.has(database) else {
            return try converting { () throws(DiskError) in try finish() }
        }
        if try disk.has(member + "/store") { throw .bothEngines(directory: member) }
        if try disk.has(original) { throw .originalExists(path: original) }
        // A running etcd holds this lock, and one that starts now waits for it.
        let lock = try converting { () throws(DiskError) in try disk.lock(database) }
        defer { lock.release() }
        do throws(ConversionError) {
            try converting { () throws(DiskError) in try discardWork() }
            try build(maxLearners, version, willCopy)
            try converting { () throws(DiskError) in
                try disk.createDirectory(blocker)
                try disk.rename(member, to: original)
            }
        } catch {
            // This frees the space and lets etcd run again. If it fails too, the next start repeats
            // it, and the first error is the one to report.
            if (try? disk.has(database)) == true { try? discardWork() }
            throw error
        }
        return try converting { () throws(DiskError) in try finish() }
    }

    private func discardWork() throws(DiskError) {
        try disk.removeAll(work)
        try disk.removeAll(blocker)
        try disk.syncDirectory(directory)
    }

    /// Steps 4 and 5. `original` exists only once `work` is complete.
    private func finish() throws(DiskError) -> Bool {
        guard try disk.status(original) != nil else { return false }
        if try disk.status(member) == nil, try disk.status(work) != nil {
            try disk.syncDirectory(directory)
            try disk.rename(work, to: member)
        } else if try disk.status(blocker) == nil {
            return false
        }
        try disk.syncDirectory(directory)
        try disk.removeAll(blocker)
        try disk.syncDirectory(directory)
        return true
    }

    private func build(
        _ maxLearners: Int,
        _ version: ServerVersion,
        _ willCopy: (Plan) -> Void
    ) throws(ConversionError) {
        let wal = walDirectory ?? member + "/wal"
        let data = try EtcdData(
            snap: member + "/snap",
            wal: wal,
            maxLearners: maxLearners,
            needsMembership: !isForSalvage,
            on: disk
        )
        let segments = try converting { () throws(DiskError) -> [String] in
            try disk.list(wal).filter { $0.hasSuffix(".wal") }.map { Path.join(wal, $0) }
        }
        try checkSpace(for: data, segments)
        willCopy(Plan(databaseBytes: data.databaseSize, membership: data.membership))
        try load(data, version)
        try converting { () throws(DiskError) in
            try copy(segments, to: work + (walDirectory == nil ? "/wal" : "/wal.etcd"))
            try WALDirectoryRecord.write(walDirectory, in: work, on: disk)
            try EtcdGuard.write(in: work, on: disk)
        }
    }

    /// Rows get checksums, and a long key is stored twice. The member also needs room for its next
    /// WAL segment.
    private func checkSpace(for data: EtcdData, _ segments: [String]) throws(ConversionError) {
        var needed: Int64 = 2 * data.databaseSize + WAL.defaultSegmentSize
        let free: Int64
        do throws(DiskError) {
            for path in segments { needed += try disk.status(path)?.size ?? 0 }
            free = try disk.freeSpace(directory)
        } catch {
            throw .start(.disk(error))
        }
        guard free >= needed else { throw .tooLittleSpace(needed: needed, free: free) }
    }

    private func load(_ data: EtcdData, _ version: ServerVersion) throws(ConversionError) {
        let file = try converting { () throws(DiskError) in try disk.open(data.database, .read) }
        defer { file.close() }
        let backend: any Backend
        do throws(StartError) {
            backend = try StoreDirectories(in: work, on: disk, opener: opener).open()
        } catch {
            throw .start(error)
        }
        defer { backend.close() }
        do throws(SnapshotError) {
            _ = try SnapshotFile.load(file, into: backend)
        } catch {
            throw .snapshot(error)
        }
        do throws(StartError) {
            try Self.writeMembership(of: data, to: backend)
            // Run the startup checks now, so that data that cannot start is left unconverted.
            _ = try Startup.identity(in: data.log.metadata, walDirectory ?? member + "/wal")
            let state = try RecoveredState(
                contents: data.log,
                keyspace: Startup.keyspace(on: backend)
            )
            try state.refuseNewerCluster(than: version)
        } catch {
            throw .start(error)
        }
    }

    private static func writeMembership(
        of data: EtcdData,
        to backend: any Backend
    ) throws(StartError) {
        let view: any BackendView
        do throws(BackendError) {
            view = try backend.openView()
        } catch {
            throw .backend(error)
        }
        defer { view.close() }
        let stored = try Membership(restoring: view)
        var batch = WriteBatch(number: 1)
        for write in data.membership.writes(replacing: stored) {
            batch.write(write.bucket, write.key, write.value)
        }
        batch.write(.meta, MetaKey.term, data.term.rawValue.bigEndianBytes)
        do throws(BackendError) {
            try backend.commit(batch)
            try backend.renewReader()
        } catch {
            throw .backend(error)
        }
    }

    private func copy(_ paths: [String], to target: String) throws(DiskError) {
        try disk.createDirectory(target)
        for path in paths {
            let source = try disk.open(path, .read)
            defer { source.close() }
            let file = try disk.open(Path.join(target, Path.name(of: path)), .create)
            defer { file.close() }
            try file.fill(from: source)
            try file.sync()
        }
        try disk.syncDirectory(target)
    }
}

func converting<Value>(_ body: () throws(DiskError) -> Value) throws(ConversionError) -> Value {
    do {
        return try body()
    } catch {
        throw .start(.disk(error))
    }
}

extension Disk {
    func has(_ path: String) throws(ConversionError) -> Bool {
        try converting { () throws(DiskError) in try status(path) != nil }
    }
}
