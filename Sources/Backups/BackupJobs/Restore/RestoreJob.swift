import Adapters
import Backup
package import ClusterAPI
package import ClusterModel
package import Controller
import DiskIO
package import ProcessesAndFiles

/// Fetches and verifies the snapshot for a restore while the members keep serving.
///
/// Like `BackupJob`, it runs as a separate process. It writes its result to `restore/state.json`.
package struct RestoreJob: Sendable {
    private let state: StateDirectory
    let cluster: ClusterDirectory
    private let clocks: Clocks
    let tools: any RecoveryTools
    let programs: any BinaryStore
    let snapshots: any SnapshotTools
    private let stopOrphans: StopOrphans
    let pace = ProgressLimiter()

    /// Stops orphaned processes whose data is under the given directory.
    package typealias StopOrphans =
        @Sendable (_ folder: String) async throws(OperatorError) -> Void

    package init(
        of cluster: ClusterName,
        in state: StateDirectory,
        clocks: Clocks,
        tools: any RecoveryTools,
        programs: any BinaryStore,
        snapshots: any SnapshotTools,
        stopOrphans: @escaping StopOrphans = { _ in }
    ) {
        self.state = state
        self.cluster = state.cluster(cluster)
        self.clocks = clocks
        self.tools = tools
        self.programs = programs
        self.snapshots = snapshots
        self.stopOrphans = stopOrphans
    }

    /// - Parameter memberBinary: Nil selects the `etcd-member` next to this binary.
    package init(
        of cluster: ClusterName,
        in state: StateDirectory,
        memberBinary: String?
    ) throws(OperatorError) {
        let events = try FileEvents()
        let programs = MemberProgram(
            folder: state.root + "/bin",
            embedded: memberBinary,
            on: state.disk,
            events: events
        )
        let tools = MemberTools(events: events, programs: programs, disk: state.disk)
        self.init(
            of: cluster,
            in: state,
            clocks: .machine,
            tools: tools,
            programs: programs,
            snapshots: try SnapshotReader(memberBinary: memberBinary),
            stopOrphans: { folder throws(OperatorError) in
                try await LocalRuntime.stopOrphans(below: folder, of: state)
            }
        )
    }

    var place: JobDirectory { cluster.restorePlace }

    package func run(_ wanted: ClusterSpec.Restore) async throws(OperatorError) {
        let lock = try place.hold("another process is already preparing a restore")
        defer { lock.release() }
        var prepared = PreparedRestore(wanted, tried: clocks.wallNow())
        let last = cluster.preparedRestore()
        if let last, last.answers(wanted),
            // Failures during an earlier data loss do not count towards this one.
            prepared.tried.since(last.tried) < .seconds(3600)
        {
            prepared.failures = last.failures
        }
        do throws(OperatorError) {
            try await fetch(wanted, &prepared)
            try save(prepared)
        } catch {
            drop(prepared)
            prepared.problem = error.problem
            if wanted.origin == .earlierCluster, error.code == .store {
                let what = "\(error.problem); \(RestoreOrigin.waiver)"
                prepared.problem = Problem(error.problem.kind, what)
            }
            prepared.lacksSpace = error.lacksSpace
            // A spec edit restarts the backoff.
            if last?.generation != prepared.generation { prepared.failures = 0 }
            prepared.failures += 1
            try save(prepared)
            throw error
        }
    }

    /// Removes the files of a failed attempt: members need the space, and there may be no retry.
    /// Keeps the tools' logs.
    private func drop(_ prepared: PreparedRestore) {
        let work = ["deltas", "download", "past.db", "past.db.part"].map { "work/\($0)" }
        for name in ["snapshot-\(prepared.tried.fileName).db"] + work {
            try? cluster.disk.removeAll("\(place.path)/\(name)")
        }
    }

    func save(_ prepared: PreparedRestore) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try cluster.disk.replace(place.path + "/state.json", with: StateFile.encode(prepared))
        }
    }

    private func fetch(
        _ wanted: ClusterSpec.Restore,
        _ prepared: inout PreparedRestore
    ) async throws(OperatorError) {
        let record = try cluster.record()
        prepared.generation = record?.accepted.metadata.generation
        if let record, prepared.failures == 0 { await awaitFlush(of: wanted, record) }
        place.tell("locating the restore source")
        let search = RestoreSearch(state: state, cluster: cluster)
        let (source, past) = try search.source(of: wanted, record)
        if case .nothing = source { return }
        prepared.past = past
        // An etcd left by an earlier attempt may still use its copy (safety rule 12).
        try await stopOrphans(place.path)
        try clean(of: record)
        let name = "snapshot-\(prepared.tried.fileName).db"
        let path = "\(place.path)/\(name)"
        prepared.revision = try await write(source, to: path, record, &prepared)
        let traits = try await tools.traits(of: path)
        try await checkEngine(canServe: traits, prepared)
        try inherit(traits.managedUsers, from: source, record, &prepared)
        (prepared.leases, prepared.accounts) = (traits.leases, traits.accounts)
        prepared.size = try onDisk { () throws(DiskError) in try cluster.disk.status(path)?.size }
        prepared.snapshot = "restore/\(name)"
    }

    /// A point of the last few seconds is not in the delta log before its next flush.
    private func awaitFlush(of wanted: ClusterSpec.Restore, _ record: ClusterRecord) async {
        let continuous = record.accepted.spec.backup.continuous
        guard continuous.isEnabled, record.permits(.backups), wanted.timeline == nil,
            !wanted.isAhead(of: clocks.wallNow())
        else { return }
        for _ in 0..<continuous.flushInterval.components.seconds + 5 {
            let log = LogDirectory(of: cluster.backups).observation(of: record)
            let lacksTime = wanted.time.map { $0 >= log.time ?? $0 } ?? false
            guard lacksTime || wanted.revision ?? 0 > log.saved ?? log.revision,
                log.failure == nil, !Task.isCancelled
            else { return }
            place.tell("waiting for the delta log's next flush")
            await host.sleep(.seconds(1), nil)
        }
    }

    /// Records the users in the restored data that this cluster has not declared.
    ///
    /// - Parameter marked: The users that have the operator's role in that data.
    private func inherit(
        _ marked: [String],
        from source: RestoreSource,
        _ record: ClusterRecord?,
        _ prepared: inout PreparedRestore
    ) throws(OperatorError) {
        var ledger = UserLedger(names: marked)
        var base = source
        while case .repeated(let first, _) = base { base = first }
        if case .backup(let past) = base {
            // A timeline without a backup has the users of the backup that it began with.
            let (uid, ring) = (past.backup.uid, try past.spec.keyRing())
            let stored = try storing { () throws(StoreError) in
                try past.series.ledger(of: uid, for: record?.uid, in: past.contents, ring)
            }
            ledger = stored.ledger?.inheriting(ledger) ?? ledger
            if let problem = stored.problem { prepared.source += " (\(problem))" }
        }
        ledger = ledger.without(record?.ownLedger.names ?? []).bounded
        prepared.ledger = ledger.isEmpty ? nil : ledger
    }

    /// Writes the source's snapshot, describes it in `prepared`, and returns its last revision.
    private func write(
        _ source: RestoreSource,
        to path: String,
        _ record: ClusterRecord?,
        _ prepared: inout PreparedRestore
    ) async throws(OperatorError) -> Int64 {
        switch source {
        case .nothing: fatalError("a restore needs a source")
        case .backup(let past): return try await write(past, to: path, &prepared)
        case .repeated(let first, let rest):
            let revision = try await write(first, to: path, record, &prepared)
            guard revision == rest.origin.dataRevision else {
                throw OperatorError(
                    .refused,
                    "\(prepared.source) has changed since timeline \(rest.origin.timeline) began",
                    remedy: "choose the data to restore with `\(cliName) restore`"
                )
            }
            prepared.parent = rest.point
            prepared.completeUntil = rest.legs.last?.segments.last?.time ?? rest.origin.began
            prepared.source = rest.point.describe(basedOn: prepared.source)
            if let caveat = rest.caveat { prepared.source += " (\(caveat))" }
            guard let series = rest.series, let record, !rest.legs.isEmpty else { return revision }
            let spec = record.accepted.spec.backup
            try await replay(on: path).apply(rest.legs, after: revision, series, spec) {
                place.tell($0)
            }
            prepared.hasHash = true
        case .data(let data):
            prepared.source = data
            prepared.hasHash = try await salvage(data, record, to: path)
        case .file(let file):
            prepared.source = file
            place.tell("copying \(file)")
            prepared.hasHash = try extract(file, named: file, to: path)
        case .web(let file):
            prepared.source = file.place
            prepared.hasHash = try download(file, to: path)
        }
        place.tell("checking \(prepared.source)")
        return try await snapshots.facts(of: path).hashRevision
    }

    private func write(
        _ past: PastSnapshot,
        to path: String,
        _ prepared: inout PreparedRestore
    ) async throws(OperatorError) -> Int64 {
        let backup = past.backup
        prepared.source = past.source
        prepared.backup = backup.name
        (prepared.asOf, prepared.usersAsOf) = (backup.time, past.usersTime)
        prepared.completeUntil = try past.completeUntil()
        (prepared.parent, prepared.unreadStore) = (past.point, past.outage?.place)
        prepared.ancestors = past.contents.origins[past.point.timeline]?.ancestors
        do {
            let file = try open(path, .create)
            defer { file.close() }
            prepared.hasHash = try fetch(backup, past.series, past.spec, to: file)
            place.tell("checking backup \(backup.name)")
            let (_, checked) = try await concurrently { () throws(OperatorError) in
                try onDisk { () throws(DiskError) in try file.sync() }
            } and: {
                await check(path)
            }
            let facts = try checked.get()
            guard facts.hash == backup.hash else {
                let what = "backup \(backup.name) does not match the hash in its manifest"
                throw OperatorError(.damaged, what)
            }
            if past.isBackup { return facts.hashRevision }
        }
        try await past.complete(with: replay(on: path)) { place.tell($0) }
        return try await snapshots.facts(of: path).hashRevision
    }

    private func check(_ path: String) async -> Result<SnapshotFacts, OperatorError> {
        do {
            return .success(try await snapshots.facts(of: path))
        } catch {
            return .failure(error)
        }
    }

    func replay(on path: String) -> Replay {
        Replay(path: path, work: place.path + "/work", disk: cluster.disk, snapshots: snapshots)
    }

    /// Removes the leftovers of earlier attempts. Keeps already prepared snapshots, which a restore
    /// may start using at any time.
    private func clean(of record: ClusterRecord?) throws(OperatorError) {
        try DataClaim(data: place.path + "/work/data", on: cluster.disk).release()
        let used = [cluster.preparedRestore(), record?.activity.recovery?.restore]
            .compactMap { $0?.snapshot.split(separator: "/").last }
        try onDisk { () throws(DiskError) in
            for old in try cluster.disk.list(place.path)
            where old.hasPrefix("snapshot") && !used.contains(where: old.hasPrefix) {
                try cluster.disk.remove("\(place.path)/\(old)")
            }
            try cluster.disk.removeAll(place.path + "/work")
        }
    }
}

extension ClusterDirectory {
    package var restorePlace: JobDirectory { JobDirectory(path: path + "/restore", disk: disk) }

    /// Removes the files fetched for a restore, unless a restore job is running.
    package func dropPreparedRestore() throws(OperatorError) {
        // Do not wait for a running job.
        guard preparedRestore() != nil, restorePlace.underWay() == nil else { return }
        let record = try record()
        try onDisk { () throws(DiskError) in
            guard let lock = try restorePlace.enter() else { return }
            defer { lock.release() }
            if let record { try KeptSnapshot.removeUsed(by: record, in: self) }
            // Remove the state file next: without it, nothing refers to the other files.
            try disk.remove(restorePlace.path + "/state.json")
            for name in try disk.list(restorePlace.path) where name.hasPrefix("snapshot") {
                try disk.remove("\(restorePlace.path)/\(name)")
            }
            try disk.removeAll(restorePlace.path + "/work")
        }
    }

    /// The most recently prepared restore; nil if unreadable, so that it is fetched again.
    package func preparedRestore() -> PreparedRestore? {
        try? StateFile.load(PreparedRestore.self, at: path + "/restore/state.json", on: disk)
    }
}
