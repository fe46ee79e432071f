import Adapters
package import Backup
package import ClusterAPI
import ClusterModel
package import Controller
import DiskIO
package import ProcessesAndFiles
import Storage

/// A cluster's local backup state, in `backup/` below the cluster's directory:
///
///     lock          held while backups are taken or removed
///     state.json    CachedBackupState; may be lost without harm
///     kept.json     the declared EtcdBackups, whose backups do not expire
///     marks.json    `RefusedMarks`
///     progress      the current step, as one line
///     *.log         the output of the operator's last jobs
///     spool/        a backup waiting for upload, with its manifest in backup.json
///     log/          delta log segments waiting for upload (`LogDirectory`)
///     safety/       the data that restores replaced, until it is uploaded
///     drill/        test restores (`DrillJob`)
///     credentials/  the stores' temporary credentials, except in a work Pod
///     stop/         the lock and the result of `StopJob`
///     rewind/       working copies and results of `RewindJob`
package struct BackupDirectory: Sendable {
    /// Every reconcile reads state.json, and most find it unchanged.
    private static let decoded = RecentResults<[UInt8], CachedBackupState>(capacity: 2)

    package let path: String
    let disk: any Disk

    init(cluster: ClusterDirectory) {
        path = cluster.path + "/backup"
        disk = cluster.disk
    }

    package var refusedMarks: RefusedMarks { RefusedMarks(at: path + "/marks.json", on: disk) }

    var spool: String { path + "/spool" }

    /// The entry of a job's environment that lets it share temporary credentials with the next.
    package func credentialCacheSetting(at directory: String?) -> String {
        "\(SavedCredentials.directoryVariable)=\(directory ?? path + "/credentials")"
    }

    /// An unreadable state file counts as empty, because it can be rebuilt from the store.
    func memory() -> CachedBackupState {
        let bytes = (try? StateFile.read(path + "/state.json", on: disk)) ?? []
        return Self.decoded.result(for: bytes) {
            (try? StateFile.decode(CachedBackupState.self, from: bytes)) ?? CachedBackupState()
        }
    }

    /// Names another user's file that keeps the jobs from running, and from recording why.
    var denial: String? {
        let names = ["", "/lock", "/state.json", "/log", "/log/lock", "/drill", "/drill/lock"]
        for name in names {
            guard let holder = owner(of: path + name), holder != effectiveUser() else { continue }
            do throws(DiskError) {
                try disk.open(path + name, .read).close()
            } catch {
                // The jobs report other errors.
                if error.isAccessDenied { return OperatorError(state: error).description }
            }
        }
        return nil
    }

    /// The path of the snapshot of the data that a restore replaced, kept until it is uploaded.
    func safetyPath(of restore: String) -> String { "\(path)/safety/\(restore).db" }

    /// Whether a safety backup is still waiting for upload.
    var hasUnsaved: Bool {
        let names = try? disk.list(path + "/safety")
        return names?.contains { $0.hasSuffix(".json") } ?? false
    }

    /// Throws if the store lacks what the operator wrote there, as when its volume is not mounted.
    package func checkNotEmptied(
        _ series: BackupSeries,
        _ contents: BackupSeries.Contents,
        of spec: ClusterSpec.Backup
    ) throws(StoreError) {
        // One of two stores is refilled from the other.
        guard series.secondary == nil, let fence = memory().forStores(of: spec).fence else {
            return
        }
        try fence.check(in: contents, series, place: fence.place)
    }

    /// The newest backup, for messages.
    package var last: String? {
        memory().backups.last.map { "\($0.name), at revision \($0.revision)" }
    }

    /// Why old backups or delta segments could not be removed after the last backup.
    package var pruneWarning: String? { memory().pruneWarning }

    /// A check for unreadable segments that includes those the operator has found.
    package var segmentCheck: SegmentCheck {
        SegmentCheck(known: memory().unreadableSegments, reads: true)
    }

    package var isLogFailing: Bool { LogDirectory(of: self).observation()?.failure != nil }

    /// Problems in the backup store that did not stop the last backup.
    package var warnings: [String] {
        let memory = memory()
        let problems = memory.problems.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }
        let failures: [String] = (memory.stores ?? []).compactMap { store in
            store.seen.failure.map { "backup store \(store.seen.place) is failing: \($0)" }
        }
        return problems + failures + memory.warnings
    }

    func save(_ memory: CachedBackupState) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try disk.createDirectory(path)
            try disk.replace(path + "/state.json", with: StateFile.encode(memory))
        }
    }

    /// Stops reporting a backup that the store has lost. Returns false if it was not being
    /// reported.
    ///
    /// - Parameter isDiscarded: The remains of the backup were just removed.
    package func forget(
        _ backup: String,
        isDiscarded: Bool = false
    ) throws(OperatorError) -> Bool {
        // Check before locking: a backup job may hold the lock for hours, and most backups are not
        // lost.
        let isMissed = self.memory().lost?.contains { $0.name == backup } ?? false
        guard isMissed || isDiscarded else { return false }
        let lock = try lock()
        defer { lock.release() }
        var memory = memory()
        if isDiscarded { memory.backups.removeAll { $0.name == backup } }
        memory.lost?.removeAll { $0.name == backup }
        memory.problems[backup] = nil
        try save(memory)
        return true
    }

    /// Stops warning of an earlier cluster's backups, which a user has deleted.
    package func forgetLeftovers(of uid: String) throws(OperatorError) {
        guard memory().succession?.leftovers?.contains(where: { $0.uid == uid }) == true else {
            return
        }
        let lock = try lock()
        defer { lock.release() }
        var memory = memory()
        memory.succession?.leftovers?.removeAll { $0.uid == uid }
        try save(memory)
    }

    private var place: JobDirectory { JobDirectory(path: path, disk: disk) }

    /// Takes the lock that keeps two jobs from writing to the store at once.
    func lock() throws(OperatorError) -> any DiskLock {
        try place.hold(
            "another backup is in progress\(underWay().map { " (\($0))" } ?? "")"
        )
    }

    /// Updates a status with the delta log's current position, which advances more often than the
    /// operator reconciles.
    func renewLog(in status: inout ClusterStatus?) {
        guard var log = status?.backup?.log, var seen = LogDirectory(of: self).observation(),
            seen.incarnation == status?.incarnation
        else { return }
        // The log restarts after a gap, so the old start must never be reported with the new end.
        log.first = max(log.first, seen.first)
        log.revision = seen.revision
        log.time = seen.time
        status?.backup?.log = log
        seen.first = log.first
        if let from = status?.backup?.recoverable?.from, let range = seen.range(from: from) {
            status?.backup?.recoverable = range
        }
    }

    /// The running job's progress; nil if no job is running.
    func underWay() -> String? { place.underWay() }

    func tell(_ progress: String) { place.tell(progress) }
}

extension BackupObservation.Summary {
    init(_ backup: Backup) {
        self.init(
            name: backup.name,
            time: backup.time,
            revision: backup.revision,
            size: backup.object.size,
            incarnation: backup.incarnation,
            generation: backup.generation ?? 0
        )
    }
}

extension ClusterDirectory {
    package var backups: BackupDirectory { BackupDirectory(cluster: self) }

    /// The cluster as `get` and `describe` show it: the accepted spec with the last status. Nil
    /// when nothing is known.
    package func resource() throws(OperatorError) -> EtcdCluster? {
        guard var cluster = try resourceWithoutStatus() else { return nil }
        // The status may be lost without harm, so a damaged one counts as missing.
        cluster.status = try? status()
        backups.renewLog(in: &cluster.status)
        return cluster
    }

    func bootstrappedRecord() throws(OperatorError) -> ClusterRecord {
        guard let record = try record(), record.activity.hasBootstrapped else {
            throw OperatorError(.notFound, "\(name) is not bootstrapped yet")
        }
        return record
    }

    private var requests: String { path + "/requests.json" }

    /// The `EtcdBackup` resources that files declare for the cluster, with their status, as the
    /// operator last persisted them.
    package func backupRequests() throws(OperatorError) -> [EtcdBackup] {
        try StateFile.load([EtcdBackup].self, at: requests, on: disk) ?? []
    }

    /// Persists the requests if they have changed.
    package func save(requests found: [EtcdBackup]) throws(OperatorError) {
        // An unreadable file is overwritten.
        let known = try? backupRequests()
        guard known != found else { return }
        try onDisk { () throws(DiskError) in
            try disk.replace(requests, with: StateFile.encode(found))
        }
    }
}
