import Backup
import ClusterAPI
import ClusterModel
import Controller

extension BackupJob {
    /// Applies each store's retention. A failure only warns.
    func prune(
        _ series: BackupSeries,
        _ targets: WriteSet,
        _ record: ClusterRecord,
        _ memory: inout CachedBackupState
    ) {
        tell("pruning old backups")
        let end = LogDirectory(of: directory).stored(of: record, memory)
        let check = SegmentCheck(known: memory.unreadableSegments, reads: false)
        var contents: BackupSeries.Contents
        do throws(StoreError) {
            contents = try memory.list(series, of: record, checking: check)
        } catch {
            memory.pruneFailure = error.description
            return
        }
        contents = withoutDuplicateStore(contents, series, &memory)
        memory.pruneFailure = nil
        var all: BackupSeries.Contents?
        do throws(StoreError) {
            all = try listAllClusters(series, besides: contents, of: record)
        } catch {
            memory.pruneFailure = error.description
        }
        let declared = directory.declaredBackups(among: contents.backups + (all?.backups ?? []))
        let needed = neededBackups(in: contents, record)
        // A pending restore may name any point of an earlier cluster.
        if !pendingRestores(of: record).isEmpty { all = nil }
        var neededByAny = all.map { neededBackups(in: $0, record) } ?? [:]
        neededByAny.merge(declared) { first, _ in first }
        var listings = contents.listings
        var cuts: [Int64] = []
        for var store in series.reachable(in: contents) where targets.indices.contains(store.index)
        {
            // The second store's retention must never apply to the first.
            if store.index == 1, memory.areStoresDistinct != true { continue }
            // After a change of stores, the old one has history that the new one still has to copy.
            // A younger backlog is only a segment that arrived between the two listings.
            let other = 1 - store.index
            if targets.indices.contains(other),
                let since = contents.backlog(of: other, record)?.since,
                host.clocks.wallNow().since(since) > .seconds(600)
            {
                continue
            }
            func attempt(_ work: () throws(StoreError) -> Void) {
                do throws(StoreError) {
                    try work()
                } catch {
                    memory.pruneFailure = error.naming(store.series.store.place).description
                }
            }
            let (copy, index, isFull) = (store.series, store.index, memory.isFull(store.index))
            attempt { () throws(StoreError) in try store.contents.readClock(of: copy) }
            // While backups fail for another reason, no history is given up.
            if isFull { store.contents.newest = store.contents.storeTime }
            let expires = mayExpire(record, memory, isFull: isFull, at: store.contents.now)
            attempt { () throws(StoreError) in
                if expires {
                    try copy.prune(
                        record,
                        store: index,
                        keeping: needed,
                        declared: declared,
                        &store.contents
                    )
                } else {
                    try copy.purgeDeleted(of: record, &store.contents)
                }
                try copy.pruneEarlierClusters(
                    in: all,
                    record,
                    store: index,
                    isFull: isFull,
                    keeping: neededByAny,
                    store.contents
                )
            }
            let own = store.contents.logCuts(of: record, keeping: needed)
            if expires, let cut = own[record.timelineName] { cuts.append(cut) }
            if listings.isEmpty {
                contents = store.contents
            } else {
                listings[store.index] = .success(store.contents)
            }
        }
        if !listings.isEmpty { contents = series.merge(listings, lost: contents.lost) }
        memory.take(contents, end, of: record)
        // The listing still has the segments that were cut.
        if let cut = cuts.max() { memory.firstLost = max(memory.firstLost ?? 0, cut) }
        memory.survey(contents, of: record)
        noteRoom(of: record, series, contents, &memory)
    }

    /// Until this timeline has a backup, retention takes an earlier one for the current, and so
    /// does not keep its backups for an undo. That must not keep a store full after the first day.
    private func mayExpire(
        _ record: ClusterRecord,
        _ memory: CachedBackupState,
        isFull: Bool,
        at now: Timestamp
    ) -> Bool {
        if memory.hasBackedUp(record.timelineName) { return true }
        guard isFull, let began = record.origin?.began else { return false }
        return now.since(began) >= Retention.recoveryWindow
    }

    private func pendingRestores(of record: ClusterRecord) -> [ClusterSpec.Restore] {
        let declared = record.accepted.spec.restore.flatMap { record.hasRestored($0.id) ? nil : $0 }
        return [declared].compactMap(\.self) + directory.pendingRewinds()
    }

    /// The backups that a pending restore needs, with the reason, by name.
    private func neededBackups(in contents: BackupSeries.Contents, _ record: ClusterRecord)
        -> [String: String]
    {
        var needed: [String: String] = [:]
        // Such a timeline may never get a backup, and the log after the base would grow forever.
        for origin in contents.originsInUse
        where origin.timeline == record.timeline
            || contents.now.since(origin.began) < .seconds(7 * 86_400)
        {
            guard case .backup(let base, _, _) = contents.route(from: origin).start else {
                continue
            }
            needed[base.name] = "timeline \(origin.timeline) began with it, and has no backup yet"
        }
        for wanted in pendingRestores(of: record) {
            for name in contents.bases(of: wanted) {
                needed[name] = "needed by restore \(wanted.id)"
            }
        }
        return needed
    }
}

extension BackupSeries.Contents {
    /// The names of the backups that a restore may start from.
    fileprivate func bases(of wanted: ClusterSpec.Restore) -> [String] {
        var base: Backup?
        if let time = wanted.time { base = present.last { $0.time <= time } }
        if let revision = wanted.revision { base = present.last { $0.revision <= revision } }
        return [wanted.backup, base?.name].compactMap(\.self)
    }
}
