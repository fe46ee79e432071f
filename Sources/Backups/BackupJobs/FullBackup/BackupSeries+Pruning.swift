import Backup
import ClusterAPI
import ClusterModel
import Controller
import ProcessesAndFiles

extension BackupSeries {
    /// How many of the newest backups that stay are test-read before any other expires.
    private static let maxProbes = 100

    /// Marks the backups that retention no longer needs as deleted, and removes those that were
    /// marked a day ago, and the log before its window. `contents` reflects the progress with the
    /// backups even if this throws.
    ///
    /// - Parameters:
    ///   - store: Selects the retention: 0 for the primary store, 1 for the secondary.
    ///   - needed: Backups that stay regardless, and why, by their names.
    ///   - declared: Like `needed`, but no restore waits for the log after them.
    func prune(
        _ record: ClusterRecord,
        store: Int,
        keeping needed: [String: String],
        declared: [String: String],
        _ contents: inout Contents
    ) throws(StoreError) {
        let now = contents.now
        let staying = needed.merging(declared) { first, _ in first }
        func judge(_ listed: Contents) -> [Retention.Verdict] {
            listed.verdicts(on: listed.kept, for: record, store: store, keeping: staying, at: now)
        }
        var verdicts = judge(contents)
        var probed: Set<String> = []
        // A backup that cannot be read must not count towards retention and displace one that can.
        while verdicts.contains(where: { !$0.isKept }) {
            let counted = verdicts.filter { $0.isKept && $0.backup.isExtra != true }
            let kept = counted.map(\.backup).suffix(BackupSeries.maxProbes)
            let untested = kept.filter { !probed.contains($0.name) }
            if untested.isEmpty { break }
            for backup in untested {
                probed.insert(backup.name)
                if let unreadable = try probe(backup) { contents.add(unreadable) }
            }
            verdicts = judge(contents)
        }
        for verdict in verdicts where !verdict.isKept {
            try delete(verdict.backup)
            contents.deleted[verdict.backup.name] = contents.storeTime
        }
        try purgeDeleted(of: record, cuts: contents.logCuts(of: record, keeping: needed), &contents)
        guard record.isExternal, record.defaults.expiresTimelines else { return }
        for uid in Set(contents.notes.listed.map(\.uid)).sorted() where uid != record.uid {
            try prune(formerOperator: uid, record, store: store, keeping: declared, contents)
        }
    }

    /// Removes the deleted backups of earlier clusters with this name, and applies the retention to
    /// the lost ones among them.
    ///
    /// - Parameters:
    ///   - all: The listing of all clusters in all stores; nil if there is no other cluster.
    ///   - isFull: This cluster may never get a backup of its own unless some of theirs expire.
    ///   - contents: This cluster's listing of this store.
    func pruneEarlierClusters(
        in all: Contents?,
        _ record: ClusterRecord,
        store: Int,
        isFull: Bool,
        keeping needed: [String: String],
        _ contents: Contents
    ) throws(StoreError) {
        var uids = Set(record.predecessors ?? [])
        var lost: Set<String> = []
        for earlier in all?.earlierClusters(of: record, at: contents.storeTime, isFull: isFull)
            ?? []
        {
            let marks = all?.backups.filter { all?.deleted[$0.name] != nil } ?? []
            if marks.contains(where: { $0.uid == earlier.uid }) { uids.insert(earlier.uid) }
            if earlier.fate == .expires || earlier.fate == .keepsLast { lost.insert(earlier.uid) }
        }
        let hasOwn = contents.present.contains { $0.timeline == record.timeline }
        for uid in uids.union(lost).sorted() {
            var former = try recentContents(of: uid)
            if let all, hasOwn || isFull, lost.contains(uid) {
                let verdicts = contents.verdicts(
                    on: former.kept + contents.kept,
                    for: record,
                    store: store,
                    keeping: needed,
                    at: contents.now
                )
                try expire(
                    verdicts.filter { !$0.isKept && $0.backup.uid == uid }.map(\.backup),
                    all,
                    isFull: isFull
                )
                // No restore has to repeat the origins of its timelines.
                if hasOwn { former.origins = [:] }
            }
            try purgeDeleted(in: former, for: record, at: contents.storeTime)
        }
    }

    /// Marks an ancestor's backups, unless their absence would change what `latest` means.
    private func expire(_ backups: [Backup], _ all: Contents, isFull: Bool) throws(StoreError) {
        if all.needsForLatest(backups, isFull: isFull) { return }
        for backup in backups { try delete(backup) }
    }

    /// Applies the retention to another operator's backups of the same external etcd, if it has
    /// saved nothing since this operator's oldest backup. Backups from earlier releases stay.
    private func prune(
        formerOperator uid: String,
        _ record: ClusterRecord,
        store: Int,
        keeping needed: [String: String],
        _ contents: Contents
    ) throws(StoreError) {
        guard let oldest = contents.kept.first, let number = contents.kept.last?.historyNumber
        else { return }
        let former = try recentContents(of: uid)
        guard let last = former.backups.last, last.clusterID == record.clusterID,
            let theirs = last.historyNumber, theirs <= number,
            former.timelines.allSatisfy({ $0.lastWrite < oldest.time })
        else { return }
        // A schedule, which may only be the default, must not displace backups from before it.
        if last.schedule == nil, record.accepted.spec.backup.schedule != nil { return }
        let both: [Backup] = former.kept.filter { $0.historyNumber != nil } + contents.kept
        let verdicts = contents.verdicts(
            on: both,
            for: record,
            store: store,
            keeping: needed,
            at: contents.now
        )
        for verdict in verdicts where !verdict.isKept && verdict.backup.uid == uid {
            try delete(verdict.backup)
        }
        try purgeDeleted(in: former, for: record, at: contents.storeTime)
    }

    /// Removes the cluster's backups that were marked as deleted a day ago.
    func purgeDeleted(
        of record: ClusterRecord,
        cuts: [String: Int64] = [:],
        _ contents: inout Contents
    ) throws(StoreError) {
        try keepRestored(by: record, in: &contents)
        let gone = try purge(contents.upTo(record.timeline), cuts: cuts, at: contents.storeTime)
        contents.backups.removeAll { gone.contains($0.name) }
        contents.unreadable.removeAll { gone.contains($0.name) }
        for name in gone { contents.problems[name] = nil }
    }

    /// Removes the marked backups of an earlier cluster with this name.
    private func purgeDeleted(
        in listed: Contents,
        for record: ClusterRecord,
        at now: Timestamp
    ) throws(StoreError) {
        var former = listed
        // A timeline that has had a backup does not need its log for its origin.
        if let last = former.backups.filter({ $0.cause != .safety }).map(\.timeline).max() {
            former.origins = former.origins.filter { $0.key.uid != last.uid || $0.key > last }
        }
        // A user may still put a missing manifest back.
        if !former.unfinished.isEmpty {
            (former.deltas, former.damagedDeltas, former.omitted) = ([], [], [:])
            former.users = []
        }
        former.unfinished = []
        if let name = record.lastRestoredBackup(at: now) { former.deleted[name] = nil }
        _ = try purge(former, at: now)
    }

    /// Undeletes the backup that the cluster was restored from, if it was marked before the
    /// restore.
    private func keepRestored(
        by record: ClusterRecord,
        in contents: inout Contents
    ) throws(StoreError) {
        guard let name = record.lastRestoredBackup(at: contents.now),
            let since = contents.deleted[name], let begun = record.restores?.last?.begun,
            since < begun, let backup = contents.backups.first(where: { $0.name == name })
        else { return }
        do throws(StoreError) {
            try restoreDeleted(backup)
        } catch {
            // A bucket's retention policy may protect the marker. The backup is kept anyway.
            if error.kind == .unavailable { throw error }
        }
        contents.deleted[name] = nil
    }
}

extension BackupSeries.Contents {
    /// Capped at the newest timestamp: a fast clock would expire all backups (safety rule 30).
    var now: Timestamp { min(host.clocks.wallNow(), newest ?? host.clocks.wallNow()) }

    /// Like `now`, but it also advances while the store gets no backups. The day of grace is
    /// measured by it.
    var storeTime: Timestamp { min(host.clocks.wallNow(), max(now, clock ?? now)) }

    /// Asks the store for its time, unless its newest object is from the last minute.
    mutating func readClock(of series: BackupSeries) throws(StoreError) {
        let wall = host.clocks.wallNow()
        guard wall.since(now) > .seconds(60) else { return }
        clock = try series.readClock(name: "\(wall.fileName)-\(String(host.random(), radix: 16))")
    }

    /// The other clusters in a listing of all, with the limits of this cluster's record.
    func earlierClusters(of record: ClusterRecord, at now: Timestamp, isFull: Bool = false)
        -> [EarlierCluster]
    {
        // Several operators may back up one external etcd.
        if record.isExternal { return [] }
        let all = earlierClusters(named: record.cluster, at: now, isFull: isFull)
        if record.defaults.expiresAncestors { return all }
        let fate = EarlierCluster.Fate.stays(why: "this cluster's retention covers only its own")
        return all.map { EarlierCluster(uid: $0.uid, fate: fate) }
    }

    func logWindow(of record: ClusterRecord) -> LogWindow {
        LogWindow(record.accepted.spec.backup.continuous.window, of: record.uid, at: now)
    }

    /// See `LogWindow.cuts`.
    ///
    /// - Parameter needed: The backups whose log must stay, and why, by their names.
    func logCuts(of record: ClusterRecord, keeping needed: [String: String]) -> [String: Int64] {
        let bases: [Backup] = backups.filter { needed[$0.name] != nil }
        let cuts = logWindow(of: record).cuts(among: present, keeping: bases)
        guard let rebuilt = record.undoableSince, now.since(rebuilt) < Retention.recoveryWindow
        else { return cuts }
        // The restore may have gone to the wrong point in time.
        return cuts.filter { $0.key == record.timelineName }
    }

    func verdicts(
        on backups: [Backup],
        for record: ClusterRecord,
        store: Int,
        keeping needed: [String: String] = [:],
        at now: Timestamp
    ) -> [Retention.Verdict] {
        let spec = record.accepted.spec.backup
        return Retention.verdicts(
            on: backups.filter { $0.uid != record.uid || $0.incarnation <= record.incarnation },
            store == 0 ? spec.retention : spec.secondary.retention,
            at: now,
            upTo: limit,
            restored: record.lastRestoredBackup(at: now),
            needed: needed,
            restoreTime: record.undoableSince,
            isContinuous: spec.continuous.isEnabled,
            logWindow: spec.continuous.window,
            expiresTimelines: record.defaults.expiresTimelines
        )
    }
}

extension ClusterRecord {
    /// When the data was last replaced, by something that a user may want to undo.
    fileprivate var undoableSince: Timestamp? {
        let restore = restores?.last
        var times: [Timestamp?] = [restore?.served ?? restore?.begun]
        // A recovery, or the replacement of an external etcd, may have to be undone too.
        if defaults.expiresTimelines { times.append(origin?.began) }
        return times.compactMap(\.self).max()
    }
}
