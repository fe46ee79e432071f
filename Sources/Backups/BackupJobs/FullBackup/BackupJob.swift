import Adapters
package import Backup
import ClusterAPI
import ClusterModel
package import Controller
import DiskIO
package import ProcessesAndFiles

/// Takes one backup of a running cluster: checks and compresses a member's snapshot, uploads it,
/// reads it back, and prunes old backups.
///
/// It runs as a separate process (`etcd-operator backup create`), for users and the operator alike,
/// so that a hung store or a large database does not affect the operator.
package struct BackupJob: Sendable {
    package struct BackupOptions: Sendable {
        package var cause = Backup.Cause.manual
        /// See `Backup.isAutomatic`.
        package var isAutomatic = false
        /// See `Backup.isExtra`.
        package var isExtra = false
        /// Take ownership of the backup location: any other operator that wrote there is gone,
        /// and this cluster replaces the others with its name.
        package var seizes = false
        /// The name of the `EtcdBackup` that requested the backup.
        package var request: String?

        package init() {}
    }

    let cluster: ClusterDirectory
    let directory: BackupDirectory
    let reader: any SnapshotTools
    /// A restore waits for this backup, so only the members' reserve of disk space applies.
    var precedesRestore = false
    let throttle = Throttle()
    private let report: @Sendable (String) -> Void

    /// - Parameter report: Receives progress messages, at most a few per second.
    package init(
        of cluster: ClusterDirectory,
        memberBinary: String?,
        report: @escaping @Sendable (String) -> Void
    ) throws(OperatorError) {
        self.cluster = cluster
        directory = cluster.backups
        reader = try host.snapshots(memberBinary)
        self.report = report
    }

    /// Returns the backup once it is completely stored. A failure is also recorded for the status.
    package func run(_ order: BackupOptions) async throws(OperatorError) -> Backup {
        let record = try cluster.bootstrappedRecord()
        let lock = try directory.lock()
        defer { lock.release() }
        var memory = directory.memory().forStores(of: record.accepted.spec.backup)
        memory.tried = host.clocks.wallNow()
        let urls = record.voters.map(\.clientURL)
        let members = host.throttles ? host.members(cluster) : nil
        let sampling = members.map { members in
            Task { [throttle] in await throttle.follow(urls, through: members) }
        }
        defer { sampling?.cancel() }
        do throws(OperatorError) {
            let backup = try await take(order, of: record, &memory)
            try onDisk { () throws(DiskError) in
                try KeptSnapshot.removeUsed(by: record, in: cluster)
            }
            memory.failures = 0
            memory.failure = nil
            // The backup has pruned the stores that took it.
            makeRoom(for: record, prunes: memory.fullStores != nil, &memory)
            try directory.save(memory)
            return backup
        } catch {
            memory.failures += 1
            memory.problem = error.problem
            memory.lacksSpace = error.lacksSpace
            try directory.save(memory)
            // After a store error, keep a packed backup for the next attempt to upload.
            if error.code != .store { try? clean() } else { try? cleanUnlessPacked() }
            guard memory.fullStores != nil || error.lacksSpace == true else { throw error }
            makeRoom(for: record, &memory)
            let explained = memory.explain(error)
            memory.problem = explained.problem
            try directory.save(memory)
            throw explained
        }
    }

    /// Like `run`, but waits for any other backup to finish first.
    package func runWhenFree(_ order: BackupOptions) async throws(OperatorError) -> Backup {
        try await whenFree { () async throws(OperatorError) in try await run(order) }
    }

    func whenFree<Value>(_ work: () async throws(OperatorError) -> Value)
        async throws(OperatorError) -> Value
    {
        while true {
            do throws(OperatorError) {
                return try await work()
            } catch {
                guard error.code == .locked else { throw error }
                report("waiting for another backup to finish")
                await host.sleep(.seconds(1), nil)
                if Task.isCancelled { throw error }
            }
        }
    }

    private func take(
        _ asked: BackupOptions,
        of record: ClusterRecord,
        _ memory: inout CachedBackupState
    ) async throws(OperatorError) -> Backup {
        var order = asked
        let spec = record.accepted.spec.backup
        let ring = try spec.keyRing()
        tell("listing backups in \(spec.stores.compactMap(\.place).joined(separator: " and "))")
        var contents: BackupSeries.Contents
        let series: BackupSeries
        (series, contents) = try list(record, &memory, isEmptied: order.seizes)
        // The request was already fulfilled, but the local record of that was lost.
        if let request = order.request,
            let taken = contents.backups.first(where: { $0.request == request })
        {
            return taken
        }
        let history = savedHistory(of: record.timeline, in: contents, takesOver: order.seizes)
        var targets = WriteSet(series, listed: contents)
        defer { memory.note(targets) }
        let fence = try storing { [seizes = order.seizes, contents] () throws(StoreError) in
            try acquireFence(seizes: seizes, of: record, series, contents, &targets, &memory)
        }
        (memory.fence, memory.isReadOnly) = (fence, nil)
        // The store was emptied, or another operator pruned the missing backups.
        if order.seizes { memory.forgetLost() }
        try announce(record, series, contents, takesOver: order.seizes, in: &targets, &memory)
        try directory.save(memory)
        // The cluster that this one was recovered from has fulfilled the request.
        if let request = order.request, memory.requested?[request] != nil {
            (order.request, order.cause, order.isAutomatic) = (nil, .scheduled, true)
        }
        let number = try await historyNumber(
            of: record,
            series,
            contents,
            takesOver: order.seizes,
            memory
        )

        for var store in series.reachable(in: contents) where targets.indices.contains(store.index)
        {
            do throws(StoreError) {
                // The store may need this space for the new backup.
                if !store.contents.deleted.isEmpty {
                    try store.contents.readClock(of: store.series)
                }
                try store.series.purgeDeleted(of: record, &store.contents)
            } catch {
                memory.pruneFailure = error.naming(store.series.store.place).description
            }
        }
        // Free memory for compressing the snapshot.
        (contents.deltas, contents.listings) = ([], [])
        // Expired backups may be what fills the store, whatever its error says.
        if memory.failures > 0, !precedesRestore {
            let mayPrune = try storing { () throws(StoreError) in try targets.admits(fence) }
            if mayPrune { prune(series, targets, record, &memory) }
        }
        (memory.fullStores, memory.lacksSpace) = (nil, nil)
        let unsaved = try await storeSafety(record, fence, ring, contents, &targets, &memory)

        let resumed = try resumableBackup(order, fence, ring)
        // This backup may not satisfy a later request from the delta log for a full backup.
        let log = LogDirectory(of: directory).observation()
        let need = resumed == nil ? log?.need : nil
        let (backup, object) =
            if let resumed { resumed } else {
                try await prepare(order, record, fence, ring, contents, memory, history, number)
            }
        defer { object.close() }
        // Reload the keys: verification must use those that a restore would find.
        let keys = try spec.keyRing()
        let isOurs = try storing { () throws(StoreError) in
            try targets.admits(fence)
        }
        guard isOurs else {
            let what = "another operator has taken over the backups of \(record.cluster)"
            throw OperatorError(.refused, what, at: series.place)
        }
        let total = 2 * backup.object.size
        try storing { () throws(StoreError) in
            try targets.write { copy, _ throws(StoreError) in
                try copy.add(backup, object, keys) { done in
                    tell("storing and verifying", done, of: total)
                    throttle.block()
                }
            }
        }
        memory.answered = need ?? memory.answered
        if resumed == nil {
            memory.loggedBytes = log?.incarnation == record.incarnation ? log?.bytes : nil
        }
        try clean()
        memory.add(backup)
        memory.unusable = nil
        try announce(backup, of: record, in: targets, &memory)
        try reviewSuccession(of: record, series, contents, &memory)
        prune(series, targets, record, &memory)
        if !precedesRestore { cluster.renewWordOfPromotion(record) }
        for (name, what) in unsaved { memory.note(Problem(.failed, what, of: name)) }
        return backup
    }

    /// Returns the spooled backup whose upload failed, if it is still usable. Manual backups are
    /// never resumed: the user expects current data.
    private func resumableBackup(
        _ order: BackupOptions,
        _ fence: Fence,
        _ ring: KeyRing
    ) throws(OperatorError) -> (Backup, any DiskFile)? {
        let disk = directory.disk
        // If the manifest is unreadable, a new backup is taken.
        let known = try? StateFile.load(Backup.self, at: directory.spool + "/backup.json", on: disk)
        if let backup = known, !backup.isTooNew, order.cause == .scheduled || order.request != nil,
            backup.cause == order.cause, backup.request == order.request,
            backup.isExtra ?? false == order.isExtra,
            backup.timelineName == fence.timelineName, backup.epoch == fence.epoch,
            // It may have been packed before an encryption key was configured.
            backup.keyID == ring.sealingKey,
            host.clocks.wallNow().since(backup.time) < BackupJob.retryPeriod
        {
            let path = "\(directory.spool)/\(backup.name).object"
            let object = try onDisk { () throws(DiskError) in try disk.open(path, .read) }
            // The spool is not synced, so a power loss may have damaged it.
            let isIntact = try onDisk { () throws(DiskError) in try object.matches(backup.object) }
            if isIntact { return (backup, object) }
            object.close()
        }
        try clean()
        return nil
    }

    /// How long a failed upload of a backup is retried.
    private static let retryPeriod = Duration.seconds(3 * 3600)

    /// Creates the backup object and its manifest in the spool, ready for upload.
    private func prepare(
        _ order: BackupOptions,
        _ record: ClusterRecord,
        _ fence: Fence,
        _ ring: KeyRing,
        _ contents: BackupSeries.Contents,
        _ memory: CachedBackupState,
        _ history: SavedHistory,
        _ historyNumber: Int?
    ) async throws(OperatorError) -> (Backup, any DiskFile) {
        let begun = host.clocks.wallNow()
        let nameTime = Backup.nameTime(at: begun, after: Array(contents.names))
        let name = Backup.name(at: nameTime, random: host.random())
        let members = host.members(cluster)
        let source = try await BackupSource.choose(of: record, members)
        try onDisk { () throws(DiskError) in
            try directory.disk.createDirectory(directory.spool)
        }
        // The snapshot may miss later auth changes, and no watch reports them (safety rule 25).
        let client = members.connect(to: source.url)
        let authRevision = await client.authRevision()
        await client.close()
        guard let authRevision else {
            let what = "cannot get the auth revision from \(source.member)"
            throw OperatorError(.member, what)
        }
        // Without the list, a standby's users only get their certificates later.
        let users = try? await members.managedUsers(at: source.url)
        let object = try onDisk { () throws(DiskError) in
            try directory.disk.open("\(directory.spool)/\(name).object", .create)
        }
        let context = BackupSeries.encryptionContext(
            of: record.cluster,
            uid: record.uid,
            incarnation: record.incarnation,
            name: name
        )
        let packer = SnapshotPacker(object: object, ring: ring, context: context)
        var (witness, isAstray): (String?, Bool) = (nil, false)
        let (facts, sums) = try await pack(
            source,
            members,
            with: packer,
            spoolingTo: "\(directory.spool)/\(name).db"
        ) { facts throws(OperatorError) in
            witness = try await source.confirm(facts, members)
            isAstray = try await history.isAstray(
                snapshotAt: facts.hashRevision,
                of: record,
                from: source,
                members
            )
            await members.close()
        }
        var backup = Backup(
            name: name,
            of: record.cluster,
            uid: record.uid,
            incarnation: record.incarnation,
            clusterID: record.clusterID,
            time: begun,
            cause: order.cause,
            revision: facts.hashRevision,
            compactRevision: facts.compactRevision,
            hash: facts.hash,
            member: source.member,
            confirmedBy: witness,
            etcdVersion: source.version,
            epoch: fence.epoch,
            snapshot: sums.snapshot,
            object: sums.object,
            keyID: ring.sealingKey,
            restores: record.restores?.map(\.id),
            generation: record.accepted.metadata.generation,
            request: order.request,
            resource: record.accepted.toKeep.tree
        )
        backup.defaults = record.defaults
        memory.number(&backup, after: contents)
        if order.isAutomatic { backup.isAutomatic = true }
        if order.isExtra { backup.isExtra = true }
        backup.origin = record.origin
        backup.requests = memory.fulfilledRequests(ownUID: record.uid)
        backup.historyNumber = historyNumber
        backup.leases = facts.leases
        backup.users = users.flatMap { $0.isEmpty ? nil : $0.sorted() }
        backup.authRevision = authRevision == 0 ? nil : authRevision
        if isAstray { backup.isAstray = true }
        try onDisk { [backup] () throws(DiskError) in
            try directory.disk.replace(
                directory.spool + "/backup.json",
                with: StateFile.encode(backup)
            )
        }
        return (backup, object)
    }

    func checkRoom(for size: Int64) throws(DiskError) {
        try directory.disk.checkRoom(
            for: size,
            to: "stage a backup in",
            directory.spool,
            leaving: precedesRestore ? .members : .backups
        )
    }

    /// Clears the spool unless it holds a resumable backup: members may need the space.
    func cleanUnlessPacked() throws(OperatorError) {
        let isPacked = try onDisk { () throws(DiskError) in
            try directory.disk.status(directory.spool + "/backup.json") != nil
        }
        if !isPacked { try clean() }
    }

    private func clean() throws(OperatorError) {
        try onDisk { () throws(DiskError) in try directory.disk.removeAll(directory.spool) }
    }

    func tell(_ what: String) {
        directory.tell(what)
        report(what)
    }

    func tell(_ what: String, _ done: Int64, of total: Int64) {
        guard let text = pace.text(what, done, of: total) else { return }
        tell(throttle.isLimiting ? text + " (slowed down for clients' writes)" : text)
    }

    private let pace = ProgressLimiter()
}

extension EtcdCluster {
    /// The resource as stored in a manifest. Manifests are unencrypted, and a restore URL may
    /// contain a secret. A Secret with that URL may be deleted with the cluster.
    var toKeep: EtcdCluster {
        var cluster = self
        cluster.status = nil
        if spec.restore?.url != nil || spec.restore?.urlSecretRef != nil {
            cluster.spec.restore = nil
        }
        return cluster
    }
}
