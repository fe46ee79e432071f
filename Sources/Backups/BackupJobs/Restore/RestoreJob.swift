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
    private let programs: any BinaryStore
    let snapshots: any SnapshotTools
    private let stopOrphans: StopOrphans
    private let pace = ProgressLimiter()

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

    private var place: JobDirectory { cluster.restorePlace }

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
            prepared.failure = error.description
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
                    remedy: "choose the data to restore with `etcd-operator restore`"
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
            let facts = try await snapshots.facts(of: path)
            guard facts.hash == backup.hash else {
                let what = "backup \(backup.name) does not match the hash in its manifest"
                throw OperatorError(.damaged, what)
            }
            // Sync after the check, so that writeback overlaps with it.
            try onDisk { () throws(DiskError) in try file.sync() }
            if past.isBackup { return facts.hashRevision }
        }
        try await past.complete(with: replay(on: path)) { place.tell($0) }
        return try await snapshots.facts(of: path).hashRevision
    }

    func replay(on path: String) -> Replay {
        Replay(path: path, work: place.path + "/work", disk: cluster.disk, snapshots: snapshots)
    }

    /// Refuses a snapshot that the engine would serve without authentication, or could not open.
    func checkEngine(
        canServe traits: DatabaseTraits,
        _ prepared: PreparedRestore
    ) async throws(OperatorError) {
        if traits.storageVersion?.line == "3.7" { try await checkSeedTool(for: prepared.source) }
        // The spec may have changed during the download.
        guard traits.isAuthEnabled || traits.needsRecentEngine, let record = try cluster.record()
        else { return }
        let spec = record.accepted.spec
        // A recovery in progress continues with the survivor's copy of the same data, so refusing
        // the newer writes in the store would only lose them.
        if record.activity.recovery == nil || prepared.origin != .dataLoss {
            try traits.checkAuthentication(of: prepared.source, spec, record)
            if traits.embeddedAuth(spec, record) ?? .disabled != .disabled,
                spec.auth.allowsUnauthenticated != true
            {
                try await checkEnforcement(for: prepared.source, record)
            }
        }
        guard traits.needsRecentEngine else { return }
        // The first restored member runs the binary of any one of the present members.
        if spec.isEmbedded || record.hasEmbeddedMembers {
            try traits.checkVersion(of: prepared.source, upstream: nil)
        }
        var binaries: [String] = []
        for member in record.members {
            guard let launch = member.lastGood ?? member.launch else { continue }
            binaries.append(try programs.path(of: launch, in: record))
        }
        if binaries.isEmpty { binaries = [programs.path(of: spec.engine)] }
        for binary in binaries {
            let engine = try await programs.version(of: binary)
            try traits.checkVersion(of: prepared.source, upstream: engine)
        }
    }

    /// etcd 3.6 opens data of 3.7 only if `etcd-member` lowers its storage version. In a work Pod,
    /// whose record has no launches, that falls to the members' image, which may be too old for it.
    private func checkSeedTool(for source: String) async throws(OperatorError) {
        guard let record = try cluster.record(), record.activity.hasBootstrapped,
            !record.accepted.spec.isEmbedded, record.members.allSatisfy({ $0.launch == nil })
        else { return }
        let engine = try await programs.version(of: programs.path(of: record.accepted.spec.engine))
        guard engine.line == "3.6" else { return }
        throw OperatorError(
            .refused,
            "\(source) has storage version 3.7, which the cluster's engine (etcd 3.6) cannot open",
            remedy: "upgrade the cluster to etcd 3.7 first, or restore into a new cluster"
        )
    }

    /// Throws if a member is pinned to an `etcd-member` that would serve the data to any client.
    private func checkEnforcement(
        for source: String,
        _ record: ClusterRecord
    ) async throws(OperatorError) {
        for member in record.members {
            guard let launch = member.lastGood ?? member.launch, launch.isEmbedded else { continue }
            let binary = try programs.path(of: launch, in: record)
            if try await tools.enforcesAuthentication(binary) { continue }
            throw OperatorError(
                .refused,
                "\(source) has authentication enabled, which the etcd-member release of "
                    + "\(member.name) does not enforce",
                remedy: "upgrade the members first, or set spec.auth.allowUnauthenticated to true"
            )
        }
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

    private func open(_ path: String, _ mode: OpenMode) throws(OperatorError) -> any DiskFile {
        try onDisk { () throws(DiskError) in try cluster.disk.open(path, mode) }
    }

    /// Fetches a backup from its store, unsynced. Returns whether the snapshot has its checksum.
    private func fetch(
        _ backup: Backup,
        _ series: BackupSeries,
        _ spec: ClusterSpec.Backup,
        to target: any DiskFile
    ) throws(OperatorError) -> Bool {
        let ring = try spec.keyRing()
        try onDisk { () throws(DiskError) in try checkRoom(toCome: 2 * backup.snapshot.size) }
        do throws(OperatorError) {
            try storing { () throws(StoreError) in
                try series.fetch(backup, ring, to: target) { done in
                    tell("fetching \(backup.name)", done, of: backup.object.size)
                }
            }
        } catch {
            // The store records the damage, so that `latest` skips this backup next time.
            if error.code == .damaged {
                place.tell("rereading \(backup.name) to confirm that it is damaged")
                _ = try? series.verify(backup, in: BackupSeries.Contents(), ring)
            }
            throw error
        }
        return try SnapshotTrailer.isThere(in: target, isRight: true)
    }

    /// Downloads and decompresses a snapshot. Returns whether it has its checksum.
    private func download(_ file: WebFile, to path: String) throws(OperatorError) -> Bool {
        let work = place.path + "/work"
        let received = work + "/download"
        try onDisk { () throws(DiskError) in try cluster.disk.createDirectory(work) }
        let target = try open(received, .create)
        defer { target.close() }
        do throws(StoreError) {
            var checked: Int64 = 0
            try file.fetch(to: target) { size throws(StoreError) in
                // The total size is unknown.
                if size - checked >= 64 << 20 {
                    checked = size
                    do throws(DiskError) {
                        try checkRoom(toCome: size)
                    } catch {
                        throw StoreError(error)
                    }
                }
                tell("downloading", size)
            }
        } catch {
            // A download writes only to the local disk, so that is what is full.
            var failure = OperatorError(store: error)
            if error.kind == .full { failure.lacksSpace = true }
            throw failure
        }
        guard try SnapshotInput(target, named: file.place).isCompressed else {
            try onDisk { () throws(DiskError) in try cluster.disk.rename(received, to: path) }
            return try SnapshotTrailer.isThere(in: target, named: file.place)
        }
        let hasHash = try extract(received, named: file.place, to: path)
        try onDisk { () throws(DiskError) in try cluster.disk.remove(received) }
        return hasHash
    }

    private func tell(_ what: String, _ done: Int64, of total: Int64? = nil) {
        if let text = pace.text(what, done, of: total) { place.tell(text) }
    }

    /// Copies a snapshot file, decompressing it if needed. Returns whether it has its checksum.
    private func extract(
        _ source: String,
        named name: String,
        to path: String
    ) throws(OperatorError) -> Bool {
        let file = try open(source, .read)
        defer { file.close() }
        let input = try SnapshotInput(file, named: name)
        let size = try onDisk { () throws(DiskError) in try file.size() }
        let target = try open(path, .create)
        defer { target.close() }
        try input.extract(to: target) { written throws(DiskError) in
            // The snapshot and the member that is built from it each take at least this much.
            let least = max(size, written)
            try checkRoom(toCome: 2 * least - written)
            if input.isCompressed { tell("decompressing", written) }
        }
        try onDisk { () throws(DiskError) in try target.sync() }
        return try SnapshotTrailer.isThere(in: target, named: name)
    }

    /// Creates a snapshot of everything in a member's data directory, without modifying the
    /// directory. Returns whether the snapshot has its checksum.
    private func salvage(
        _ data: String,
        _ record: ClusterRecord?,
        to path: String
    ) async throws(OperatorError) -> Bool {
        place.tell("copying \(data)")
        let claim = try DataClaim(data: data, on: cluster.disk)
        defer { claim.release() }
        let work = place.path + "/work"
        defer { try? cluster.disk.removeAll(work + "/data") }
        do throws(DiskError) {
            try checkRoom(toCome: 3 * (try cluster.disk.size(of: data)))
            try await cluster.disk.copy(data, to: work + "/data")
        } catch {
            throw OperatorError(state: error)
        }
        place.tell("creating a snapshot from \(data)")
        let copy = SurvivorCopy(
            folder: work,
            data: work + "/data",
            name: cluster.name.name,
            etcd: try etcd(for: data, record)
        )
        let salvaged = try await tools.salvage(copy)
        try onDisk { () throws(DiskError) in
            try cluster.disk.rename(salvaged.snapshot, to: path)
            try cluster.disk.removeAll(work)
            try cluster.disk.syncDirectory(place.path)
        }
        return salvaged.hasHash
    }

    /// The etcd binary that can read the data directory; nil to read it with `etcd-member`.
    private func etcd(for data: String, _ record: ClusterRecord?) throws(OperatorError) -> String? {
        let database = data + "/member/snap/db"
        let isEtcd = try onDisk { () throws(DiskError) in try cluster.disk.status(database) != nil }
        guard isEtcd else { return nil }
        let launches = record?.members.compactMap { $0.lastGood ?? $0.launch } ?? []
        if let record, let launch = launches.first(where: { !$0.isEmbedded }) {
            return try programs.path(of: launch, in: record)
        }
        if case .etcd(_, let binary, _)? = try cluster.resource()?.spec.engine {
            return findProgram(binary) ?? binary
        }
        return nil
    }

    /// Checks for free space for `size` more bytes and for saving the current data. Running out
    /// after all members have been stopped would be too late.
    private func checkRoom(toCome size: Int64) throws(DiskError) {
        var largest: Int64 = 0
        // A recovery that is waiting for this job may have saved the current data already.
        if (try? cluster.record())?.activity.recovery?.salvaged == nil {
            for data in try memberData() where try cluster.disk.status(data) != nil {
                largest = max(largest, try cluster.disk.size(of: data))
            }
        }
        try cluster.disk.checkRoom(for: size + 3 * largest, to: "restore in", cluster.path)
    }

    private func memberData() throws(DiskError) -> [String] {
        let folder = cluster.path + "/members"
        guard try cluster.disk.status(folder) != nil else { return [] }
        return try cluster.disk.list(folder).filter { !$0.hasPrefix(".") }
            .map { "\(folder)/\($0)/data" }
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
