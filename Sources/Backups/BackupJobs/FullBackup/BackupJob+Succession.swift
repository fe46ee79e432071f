import Adapters
package import Backup
import ClusterAPI
package import ClusterModel
package import Controller
import DiskIO
import ProcessesAndFiles

/// Announcing the cluster's timeline in the stores, and detecting whether another has replaced it.
extension BackupJob {
    /// Stores the record's origins and ledger where they are missing, and any takeover by a user.
    ///
    /// - Parameter contents: The listing of this cluster only.
    func announce(
        _ record: ClusterRecord,
        _ series: BackupSeries,
        _ contents: BackupSeries.Contents,
        takesOver: Bool = false,
        in targets: inout WriteSet,
        _ memory: inout CachedBackupState
    ) throws(OperatorError) {
        var (all, seen) = try succession(of: record, series, contents, memory)
        memory.succession = seen
        memory.noteRequests(in: all, of: record)
        let promoted = record.plannedStop?.successor?.timeline
        var takeover = takesOver ? all.takeover(including: promoted) : nil
        if !takesOver, contents.origins[record.timeline] == nil {
            let policy = record.accepted.spec.healing.dataLoss.policy
            takeover = all.firstTakeover(ignoresBackups: policy == .never)
        }
        // A rebuild since this job began is no sign of a reverted machine.
        guard let current = try cluster.record(), current.timeline == record.timeline else {
            return
        }
        try storing { [last = seen.lastIncarnation, takeover] () throws(StoreError) in
            try targets.write { copy, index throws(StoreError) in
                let own = try contents.listing(of: index)
                if last > own.notes.resumed[record.timeline] ?? record.incarnation {
                    try copy.markResumed(record.timeline, despite: last)
                }
                if let takeover { try copy.add(takeover) }
                try copy.announce(record.origins ?? [], in: own)
            }
        }
        try cluster.announceMoveOfBackups(record)
        if let takeover {
            all.notes.takeovers.insert(takeover)
            seen.judge(all, record)
            memory.succession = seen
        }
        if let ledger = current.ledger {
            let ring = try record.accepted.spec.backup.keyRing()
            try storing { () throws(StoreError) in
                try targets.write { copy, index throws(StoreError) in
                    let own = try contents.listing(of: index)
                    try copy.save(ledger, of: record.uid, ring, in: contents, own: own)
                }
            }
        }
        memory.ledgerVersion = current.ledgerVersion
    }

    /// The takeover of a stopped cluster, which has no member to back up. A start that a promoted
    /// standby has held up then goes ahead.
    package func takeOverWithoutBackup() async throws(OperatorError) {
        try await whenFree { () async throws(OperatorError) in try recordTakeover() }
        guard let order = try cluster.record()?.plannedStop?.order, order.check != nil else {
            return
        }
        try await StopJob(of: cluster, order).run()
    }

    private func recordTakeover() throws(OperatorError) {
        let record = try cluster.bootstrappedRecord()
        let lock = try directory.lock()
        defer { lock.release() }
        var memory = directory.memory().forStores(of: record.accepted.spec.backup)
        let (series, contents) = try list(record, &memory, isEmptied: true)
        var targets = WriteSet(series, listed: contents)
        let fence = try storing { () throws(StoreError) in
            try acquireFence(seizes: true, of: record, series, contents, &targets, &memory)
        }
        (memory.fence, memory.isReadOnly) = (fence, nil)
        memory.forgetLost()
        // The stores have the new epoch, also if the takeover fails.
        try directory.save(memory)
        try announce(record, series, contents, takesOver: true, in: &targets, &memory)
        memory.note(targets)
        try directory.save(memory)
    }

    /// Tells standbys of a new backup, which they would otherwise find only within the hour.
    func announce(
        _ backup: Backup,
        of record: ClusterRecord,
        in targets: WriteSet,
        _ memory: inout CachedBackupState
    ) throws(OperatorError) {
        var heartbeat = Heartbeat(.saved, of: record, saved: backup.revision)
        heartbeat.backup = backup.name
        var stores = targets
        defer { memory.note(stores) }
        try storing { () throws(StoreError) in
            try stores.write { copy, _ throws(StoreError) in
                try copy.pruneHeartbeats(of: record.uid, before: copy.add(heartbeat))
            }
        }
    }

    /// The operator's store check. A replaced cluster that serves also writes a heartbeat: between
    /// two backups it would look lost, and `latest` would be the other's data without a question.
    package func checkStores() async throws(OperatorError) {
        try look(catchesUp: true)
        guard let seen = directory.memory().succession, seen.mustShowLife == true,
            let probed = try cluster.record()
        else { return }
        let members = host.members(cluster)
        let probes = await members.lookPatiently(at: probed.voters.map(\.clientURL)).map(\.probe)
        await members.close()
        // The heartbeat would withdraw a stop.
        guard probes.contains(where: { $0.isServing && $0.clusterID == probed.clusterID }),
            let record = try cluster.record(), record.desired == .up, record.plannedStop == nil
        else { return }
        var targets = WriteSet(try BackupSeries(of: record.cluster, record.accepted.spec.backup))
        try storing { () throws(StoreError) in
            try targets.write { copy, _ throws(StoreError) in
                try copy.add(Heartbeat(.saved, of: record, saved: 0))
            }
        }
        // That ends the marker of a deleted standby.
        if seen.replacement == nil { try look(catchesUp: true) }
    }

    /// Judges again after a backup, whose history number or mere existence may have settled which
    /// timeline is the latest.
    func reviewSuccession(
        of record: ClusterRecord,
        _ series: BackupSeries,
        _ contents: BackupSeries.Contents,
        _ memory: inout CachedBackupState
    ) throws(OperatorError) {
        var own = contents
        if let seen = memory.succession, seen.mustShowLife == true, seen.replacement == nil {
            own = try storing { () throws(StoreError) in
                try series.recentContents(known: contents.backups, of: record.uid)
            }
        } else if !record.isExternal {
            return
        }
        memory.succession = try succession(of: record, series, own, memory).seen
    }

    /// Nil if the stores have no other cluster with this name, and no forgotten timeline.
    ///
    /// - Parameter own: The listing of this cluster only.
    func listAllClusters(
        _ series: BackupSeries,
        besides own: BackupSeries.Contents,
        of record: ClusterRecord
    ) throws(StoreError) -> BackupSeries.Contents? {
        let hasOthers = own.notes.listed.contains { $0.uid != record.uid || $0 > record.timeline }
        guard hasOthers || record.skippedIncarnations != nil else { return nil }
        var all = try series.recentContents(known: own.backups)
        all.add(timelinesOf: record)
        return all
    }

    /// Lists the other clusters with this name, if the store has any.
    func succession(
        of record: ClusterRecord,
        _ series: BackupSeries,
        _ contents: BackupSeries.Contents,
        _ memory: CachedBackupState
    ) throws(OperatorError) -> (all: BackupSeries.Contents, seen: SuccessionObservation) {
        let listed = contents.notes.listed
        var all = try storing { () throws(StoreError) in
            try listAllClusters(series, besides: contents, of: record) ?? contents
        }
        all.add(timelinesOf: record)
        var seen = memory.succession ?? SuccessionObservation()
        seen.lastIncarnation = listed.filter { $0.uid == record.uid }.max()?.incarnation ?? 0
        // The unreachable store may be the one with the successor.
        if all.outage == nil || seen.replacement == nil { seen.judge(all, record) }
        return (all, seen)
    }
}

extension SuccessionObservation {
    fileprivate mutating func judge(_ contents: BackupSeries.Contents, _ record: ClusterRecord) {
        let standing = contents.standing
        (replacement, isReverted) = (standing.replacement, standing.isForgotten)
        (conflict, mustShowLife) = (standing.conflict, standing.mustShowLife ? true : nil)
        let earlier = contents.earlierClusters(of: record, at: contents.now)
        let staying: [Leftover] = earlier.compactMap { cluster in
            let kept = contents.kept.filter { $0.uid == cluster.uid }
            guard let why = cluster.fate.reasonToStay, !kept.isEmpty else { return nil }
            let bytes = kept.reduce(0) { $0 + $1.object.size }
            return Leftover(uid: cluster.uid, count: kept.count, bytes: bytes, why: why)
        }
        leftovers = staying.isEmpty ? nil : staying
    }
}

extension BackupSeries.Contents {
    func listing(of store: Int) throws(StoreError) -> BackupSeries.Contents {
        listings.isEmpty ? self : try listings[store].get()
    }

    /// Adds the origins in a cluster's record, which the store may not have received yet.
    package mutating func add(timelinesOf record: ClusterRecord?) {
        guard let record, record.activity.hasBootstrapped || record.origins != nil else { return }
        add(origins: record.origins ?? [])
        current = record.timeline
    }

    /// A reverted machine that is rebuilt while its store is unreachable may reuse a timeline's ID.
    func checkTimelineIsOwn(_ record: ClusterRecord, at place: String) throws(OperatorError) {
        guard let own = record.origin, let stored = origins[own.timeline], stored.firstRevision > 0,
            (stored.began.seconds, stored.firstRevision) != (own.began.seconds, own.firstRevision)
        else { return }
        throw OperatorError(
            .refused,
            "timeline \(own.timeline) already has other data (\(stored.summary)): "
                + "\(RuntimeKind.current.site) was "
                + "reverted to an earlier state, or copied",
            at: place,
            remedy: "name another location in spec.backup.store"
        )
    }
}
