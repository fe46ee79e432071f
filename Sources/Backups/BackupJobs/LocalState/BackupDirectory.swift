import Adapters
package import Backup
package import ClusterAPI
package import ClusterModel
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

    /// Where to find the data that a restore replaced: a snapshot file, a backup made of it since,
    /// or a member's directory in the trash if there is no snapshot yet. Nil if it is gone.
    package func saved(before restore: RestoreRecord) throws(OperatorError) -> ClusterSpec.Restore?
    {
        var place = ClusterSpec.Restore()
        let file = backups.safetyPath(of: restore.id)
        if (try? disk.status(file)) != nil {
            place.file = file
            return place
        }
        let spec = try resource()?.spec.backup ?? ClusterSpec.Backup()
        if spec.store.isThere {
            let series = try BackupSeries(of: name, spec)
            let contents = try storing { () throws(StoreError) in try series.recentContents() }
            let stored = contents.kept.last { $0.cause == .safety && $0.time == restore.begun }
            if let stored {
                place.backup = stored.name
                return place
            }
        }
        place.file = try trashed(by: restore)
        return place.file == nil ? nil : place
    }

    /// The directory with the newest Raft log among those that a restore moved to the trash (safety
    /// rule 8). A directory whose snapshot failed is chosen only if there is no other.
    private func trashed(by restore: RestoreRecord) throws(OperatorError) -> String? {
        var newest: (path: String, survivor: Survivor, isUnread: Bool)?
        for name in try trashNames() {
            let place = "\(trash)/\(name)"
            let stamp = try onDisk { () throws(DiskError) in
                try RetiredMarker.read(fromDataDirectory: place + "/data", on: disk)
            }
            guard let cause = stamp?.restore, cause.id == restore.id else { continue }
            let survivor: Survivor
            do throws(WALError) {
                survivor = try Survivor.read(dataDirectory: place + "/data", on: disk)
            } catch {
                if case .disk(let failure) = error, failure.isAccessDenied {
                    throw OperatorError(state: failure)
                }
                // A damaged directory cannot be restored from.
                continue
            }
            let mark = try onDisk { () throws(DiskError) in try disk.status(place + "/damaged") }
            let isUnread = cause.snapshotFailed || mark != nil
            let isBetter = newest.map {
                $0.isUnread == isUnread ? $0.survivor < survivor : $0.isUnread
            }
            if isBetter ?? true { newest = (place, survivor, isUnread) }
        }
        return newest?.path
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

    /// The observed state of the backups, and when the next one is due; nil if the spec names no
    /// store.
    package func observedBackups(
        _ spec: ClusterSpec.Backup,
        spread: ScheduleSpread = ScheduleSpread(offset: nil),
        on runtime: RuntimeKind = .machine
    ) -> BackupObservation? {
        guard let place = spec.place else { return nil }
        let memory = backups.memory().forStores(of: spec)
        var seen = BackupObservation(store: place)
        seen.count = memory.backups.count
        // If the clock was set back, the newest backup does not have the latest time.
        let limit = host.clocks.wallNow().advanced(by: .seconds(300))
        let incarnation = memory.backups.map(\.incarnation).max()
        let ofIncarnation = memory.backups.filter { $0.incarnation == incarnation }
        let last = ofIncarnation.inOrder(upTo: limit).last
        seen.last = last.map(BackupObservation.Summary.init)
        seen.last?.generation = ofIncarnation.compactMap(\.generation).max() ?? 0
        seen.requested = memory.requested ?? [:]
        // The next rewind reports a file that cannot be read.
        seen.rewinds = (try? backups.rewinds()).flatMap { $0.isEmpty ? nil : $0 }
        seen.isUnguarded = memory.stores == nil && memory.fence?.isEnforced == false
        seen.stores = memory.stores?.map { store in
            var seen = store.seen
            seen.isUnguarded = store.fence?.isEnforced == false
            return seen
        }
        if let schedule = spec.schedule, let last = seen.last {
            let offset = schedule.offsets(defaultZone: spec.timeZone)
            seen.next = spread.next(schedule, after: last.time, zone: offset)
            seen.afterNext = seen.next.flatMap { spread.next(schedule, after: $0, zone: offset) }
        }
        seen.drill = backups.drill
        if let schedule = spec.drillSchedule, let drill = seen.drill {
            let offset = schedule.offsets(defaultZone: spec.timeZone)
            seen.nextDrill = spread.next(schedule, after: drill.time, zone: offset)
        }
        seen.drilling = backups.drillPlace.underWay()
        seen.tried = memory.tried
        seen.looked = memory.looked
        seen.failures = memory.failures
        seen.problem = memory.problem
        seen.lacksSpace = memory.lacksSpace
        seen.unusable = memory.unusable
        seen.succession = memory.succession
        seen.ledgerVersion = memory.ledgerVersion ?? 0
        seen.claimed = memory.fence?.timelineName
        seen.isReadOnly = spec.isAutomatic ? nil : memory.isReadOnly
        let problems: [Problem] = memory.storeProblems
        let unproven: Set<ProblemKind> = [.unknown, .unreadable]
        let doubtful: Problem? = problems.last { unproven.contains($0.kind) }
        seen.unreadable = doubtful?.description ?? backups.denial
        seen.problems = problems.filter { !unproven.contains($0.kind) }.map { problem in
            problem.message(for: self.name, on: runtime)
        }
        seen.warnings = memory.warnings
        let staged = 2 * (last?.snapshot.size ?? 0)
        let staging = disk.roomWarning(for: staged, in: path, leaving: .backups).map { warning in
            "\(warning); \(SpaceHolders(onDiskOf: path, disk, cluster: self).discarded)"
        }
        seen.roomWarning =
            memory.storeRoomWarning ?? staging.map { "\($0); \(runtime.freeSpace)" }
        seen.room = memory.room
        seen.savedMembers = memory.restorableMembers
        let zones: [String] = [spec.schedule, spec.drillSchedule].map {
            $0?.timeZone ?? spec.timeZone
        }
        seen.unknownZone = zones.first { clock(in: $0) == nil }
        seen.hasUnsaved = backups.hasUnsaved
        seen.stop = backups.stopResult
        seen.underWay = backups.underWay()
        let log = LogDirectory(of: backups)
        seen.answered = memory.answered
        (seen.log, seen.isFollowed) = (log.observation(), log.place.underWay() != nil)
        seen.divergence = log.divergence
        seen.logLoss = memory.loss
        seen.closedGap = memory.closedGap
        let keys = KeyCheck(memory, of: ofIncarnation, seen.log, hasKeyFile: spec.keyFile != nil)
        seen.missingKey = last.flatMap(keys.missingKey)
        seen.keyWarning = keys.warning
        seen.unencrypted = keys.unencrypted
        // The log starts at the oldest backup that retention has kept. Backups from before a loss
        // in the log, or a missing key, cannot be replayed to the present.
        let start = max(memory.firstLost ?? 0, keys.lastUnreadable)
        let oldest = memory.backups.filter { $0.incarnation == seen.log?.incarnation }
            .filter { $0.revision >= start && keys.canRead($0) }.map(\.revision).min()
        if let log = seen.log { seen.log?.first = max(log.first, oldest ?? start) }
        let first = seen.log?.first ?? 0
        let bases = ofIncarnation.filter { $0.revision >= first && keys.canRead($0) }
        seen.oldest = bases.min { $0.revision < $1.revision }.map(BackupObservation.Summary.init)
        return seen
    }
}
