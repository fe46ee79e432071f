package import Backup
import ClusterAPI
package import ClusterModel
import Controller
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
        var replaced: [TimelineEnd] = []
        if takesOver {
            replaced = all.ends(besides: record.timeline)
        } else if record.beganWithoutReadingStore, contents.origins[record.timeline] == nil {
            replaced = all.unorderedEnds
        }
        let number = (all.notes.takeovers.map(\.number).max() ?? 0) + 1
        let takeover = Takeover(by: record.timeline, number: number, replaces: replaced)
        // A rebuild since this job began is no sign of a reverted machine.
        guard let current = try cluster.record(), current.timeline == record.timeline else {
            return
        }
        try storing { [last = seen.lastIncarnation] () throws(StoreError) in
            try targets.write { copy, index throws(StoreError) in
                let own = try contents.listing(of: index)
                if last > own.notes.resumed[record.timeline] ?? record.incarnation {
                    try copy.markResumed(record.timeline, despite: last)
                }
                if !takeover.replaces.isEmpty { try copy.add(takeover) }
                try copy.announce(record.origins ?? [], in: own)
            }
        }
        try cluster.announceMoveOfBackups(record)
        if !replaced.isEmpty {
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

    /// A replaced cluster whose backups fail would look lost, and a practice would expire them.
    func showLife(of record: ClusterRecord, in targets: inout WriteSet, _ memory: CachedBackupState)
        throws(OperatorError)
    {
        guard let seen = memory.succession, seen.replacement != nil, !seen.isReverted,
            memory.failures > 0, record.desired == .up, record.accepted.spec.replicas > 0
        else { return }
        try storing { () throws(StoreError) in
            try targets.write { copy, _ throws(StoreError) in
                try copy.add(Heartbeat(.saved, of: record, saved: 0))
            }
        }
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
        let found = contents.replacement
        (replacement, isReverted) = (found?.text, found?.isForgotten ?? false)
        conflict = replacement == nil ? contents.choice(.name).conflict : nil
        let earlier = contents.earlierClusters(of: record, at: contents.now)
        let staying: [Leftover] = earlier.compactMap { cluster in
            let kept = contents.kept.filter { $0.uid == cluster.uid }
            guard case .stays(let why) = cluster.fate, !kept.isEmpty else { return nil }
            let bytes = kept.reduce(0) { $0 + $1.object.size }
            return Leftover(uid: cluster.uid, count: kept.count, bytes: bytes, why: why)
        }
        leftovers = staying.isEmpty ? nil : staying
    }
}

extension ClusterRecord {
    /// Whether a user created the cluster without consulting the store, so that its origin cannot
    /// name the earlier clusters with the same name.
    fileprivate var beganWithoutReadingStore: Bool {
        guard let origin else { return false }
        if origin.cause == .empty { return accepted.spec.healing.dataLoss.policy == .never }
        return origin.cause == .promotion && origin.parent?.cluster != "\(cluster)"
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
            "timeline \(own.timeline) already has other data (\(stored.summary)): this machine was "
                + "reverted to an earlier state, or copied",
            at: place,
            remedy: "name another location in spec.backup.store"
        )
    }
}
