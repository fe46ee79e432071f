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
    var work: String { place.path + "/work" }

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
        let parts = ["deltas", "download", "past.db", "past.db.part"].map { "work/\($0)" }
        for name in ["snapshot-\(prepared.tried.fileName).db"] + parts {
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
        place.tell("locating the restore source")
        let search = RestoreSearch(state: state, cluster: cluster)
        let (found, past) = try await cluster.whenSaved(wanted, tell: { place.tell($0) }) {
            () throws(OperatorError) in try search.plan(for: PointInTime(wanted), record)
        }
        guard let plan = found else { return }
        prepared.past = past
        // An etcd left by an earlier attempt may still use its copy (safety rule 12).
        try await stopOrphans(place.path)
        try clean(of: record)
        let name = "snapshot-\(prepared.tried.fileName).db"
        let path = "\(place.path)/\(name)"
        try prepared.describe(plan)
        let written = try await plan.write(
            with: try replay(on: path),
            outside: { source, path throws(OperatorError) in
                try await fetch(source, record, to: path)
            },
            tell: { place.tell($0) }
        )
        prepared.hasHash = written.hasHash
        prepared.revision = try await written.facts(of: path, snapshots).hashRevision
        let traits = try await tools.traits(of: path)
        try await checkEngine(canServe: traits, prepared)
        try inherit(traits.managedUsers, from: plan, record, &prepared)
        (prepared.leases, prepared.accounts) = (traits.leases, traits.accounts)
        prepared.size = try onDisk { () throws(DiskError) in try cluster.disk.status(path)?.size }
        prepared.snapshot = "restore/\(name)"
    }

    /// Records the users in the restored data that this cluster has not declared.
    ///
    /// - Parameter marked: The users that have the operator's role in that data.
    private func inherit(
        _ marked: [String],
        from plan: RestorePlan,
        _ record: ClusterRecord?,
        _ prepared: inout PreparedRestore
    ) throws(OperatorError) {
        var ledger = UserLedger(names: marked)
        if let base = plan.listed {
            // A timeline without a backup has the users of the backup that it began with.
            let (uid, ring) = (base.backup.uid, try base.store.spec.keyRing())
            let stored = try storing { () throws(StoreError) in
                try base.store.series.ledger(of: uid, for: record?.uid, in: base.contents, ring)
            }
            ledger = stored.ledger?.inheriting(ledger) ?? ledger
            if let problem = stored.problem { prepared.source += " (\(problem))" }
        }
        ledger = ledger.without(record?.ownLedger.names ?? []).bounded
        prepared.ledger = ledger.isEmpty ? nil : ledger
    }

    private func replay(on path: String) throws(OperatorError) -> Replay {
        var replay = Replay(path: path, work: work, disk: cluster.disk, snapshots: snapshots)
        let saving = try onDisk { () throws(DiskError) in try roomToSaveCurrentData() }
        // The member that is built from the snapshot takes as much again.
        replay.roomAfter = { $0 + saving }
        replay.marksDamage = true
        return replay
    }

    /// Removes the leftovers of earlier attempts. Keeps already prepared snapshots, which a restore
    /// may start using at any time.
    private func clean(of record: ClusterRecord?) throws(OperatorError) {
        try DataClaim(data: work + "/data", on: cluster.disk).release()
        let used = [cluster.preparedRestore(), record?.activity.recovery?.restore]
            .compactMap { $0?.snapshot.split(separator: "/").last }
        try onDisk { () throws(DiskError) in
            for old in try cluster.disk.list(place.path)
            where old.hasPrefix("snapshot") && !used.contains(where: old.hasPrefix) {
                try cluster.disk.remove("\(place.path)/\(old)")
            }
            try cluster.disk.removeAll(work)
        }
    }
}

extension PreparedRestore {
    fileprivate mutating func describe(_ plan: RestorePlan) throws(OperatorError) {
        (source, parent, unreadStore) = (plan.source, plan.point, plan.outage?.place)
        (backup, asOf, usersAsOf) = (plan.backup?.name, plan.backup?.time, plan.usersTime)
        (completeUntil, ancestors) = (try plan.completeUntil(), plan.ancestors)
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
