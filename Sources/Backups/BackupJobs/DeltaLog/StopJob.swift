import Adapters
import Backup
import ClusterAPI
package import ClusterModel
package import Controller
import DiskIO
package import ProcessesAndFiles

/// Stores the last writes of a stopped cluster and its last heartbeat. Before a start, it looks for
/// a promoted standby, or withdraws that heartbeat. It needs no member, and can be repeated.
package struct StopJob: Sendable {
    private let cluster: ClusterDirectory
    private let log: LogDirectory
    private let order: StopJobRequest

    package init(of cluster: ClusterDirectory, _ order: StopJobRequest) {
        self.cluster = cluster
        self.order = order
        log = LogDirectory(of: cluster.backups)
    }

    /// Records a `StopResult`, and throws only if it cannot.
    package func run() async throws(OperatorError) {
        // An earlier operator's job must not report a stop after this one has withdrawn it.
        guard let lock = try await enter(cluster.backups.stopPlace) else { return }
        defer { lock.release() }
        guard let record = try currentRecord() else { return }
        var result: StopResult?
        do throws(OperatorError) {
            if let check = order.check {
                result = findSuccessor(check, record)
            } else {
                result = order.state == .starting ? withdraw(record) : try await save(record)
            }
        } catch {
            result = StopResult(order, problem: error.description, isFinal: false)
        }
        guard let result, try currentRecord() != nil else { return }
        if order.state == .deleted { cluster.renewWordOfPromotion(record) }
        try onDisk { () throws(DiskError) in
            try log.disk.replace(cluster.backups.stopFile, with: StateFile.encode(result))
        }
    }

    /// The cluster's record; nil if the stop request is out of date.
    private func currentRecord() throws(OperatorError) -> ClusterRecord? {
        guard let record = try cluster.record() else { return nil }
        guard order.began != nil else { return record }
        guard let stop = record.plannedStop, stop.order == order else { return nil }
        return order.state == .starting || stop.incarnation == record.incarnation ? record : nil
    }

    /// Waits for a lock; nil if the stop request is out of date. The delta log writer of an earlier
    /// release keeps its lock for about ten seconds after the members have stopped.
    private func enter(_ place: JobDirectory) async throws(OperatorError) -> (any DiskLock)? {
        let start = host.clocks.monotonicNow()
        while try currentRecord() != nil, !Task.isCancelled {
            if place.underWay() == nil || host.clocks.monotonicNow() - start >= .seconds(30) {
                return try place.hold("an earlier backup job of \(cluster.name) has not exited")
            }
            await host.sleep(.milliseconds(200), nil)
        }
        return nil
    }

    private func stores(of record: ClusterRecord, timeout: Duration?) -> [BackupSeries] {
        let spec = record.accepted.spec.backup
        return zip(spec.stores, spec.slots).map { store, slot in
            // HTTP requests have timeouts of their own.
            let limit: Duration? = timeout ?? (store.folder == nil ? nil : Duration.seconds(30))
            let timed = store.timed(for: cluster.name, in: slot, timeout: limit)
            var series = BackupSeries(of: cluster.name, in: timed, now: host.clocks.wallNow)
            series.hasKey = spec.keyFile != nil
            return series
        }
    }

    /// Deleting the promoted cluster changes nothing: its writes are in its backups.
    private func findSuccessor(_ check: StartCheck, _ record: ClusterRecord) -> StopResult {
        var notes = TimelineNotes()
        var problem: String?
        for series in stores(of: record, timeout: .seconds(12)) {
            do throws(StoreError) {
                let found = try series.decisions()
                notes.merge(found)
                problem = problem ?? found.unreadable.map { "\($0.key): \($0.value)" }.min()
            } catch {
                problem = problem ?? error.description
            }
        }
        let stopped: Timestamp? = order.lastWrites?.time
        let marked: [PromotedStandby] = notes.promotions
            .filter { $0.source == record.timeline && $0.stop != nil && $0.stop == stopped }
            .sorted { $0.timeline < $1.timeline }
            .map { PromotedStandby(cluster: $0.cluster, timeline: $0.timeline) }
        let overruled: [String] = notes.takeovers.filter { $0.timeline.uid == record.uid }
            .flatMap(\.replaces).map(\.timeline.uid)
        let candidates: [PromotedStandby] = (check.known.map { [$0] } ?? []) + marked
        let successor = candidates.first { !overruled.contains($0.timeline.uid) }
        // A takeover may follow at any time.
        var result = StopResult(
            order,
            problem: problem,
            isFinal: problem == nil && successor == nil
        )
        result.successor = successor
        return result
    }

    private func withdraw(_ record: ClusterRecord) -> StopResult {
        // A new work volume has no fence, and this heartbeat promises nothing.
        let fence = cluster.backups.memory().forStores(of: record.accepted.spec.backup).fence
        var problem: String?
        for series in stores(of: record, timeout: .seconds(4)) {
            do throws(StoreError) {
                if let fence, try !series.admits(fence) { continue }
                guard let last = try series.heartbeatNumbers(of: record.uid).last else { continue }
                let saved = log.observation(of: record).revision
                try series.add(Heartbeat(.starting, of: record, saved: saved), after: last)
            } catch {
                problem = problem ?? error.description
            }
        }
        // A former store may be gone for good, so its failure is final.
        let former = cluster.announceMove(since: cluster.backups.stoppedRecordFile, to: record)
        return StopResult(order, problem: problem ?? former, isFinal: problem == nil)
    }

    private func save(_ record: ClusterRecord) async throws(OperatorError) -> StopResult? {
        // With this lock, no heartbeat of the delta log can follow the last one.
        guard let lock = try await enter(log.place) else { return nil }
        defer { lock.release() }
        let isBackingUp = cluster.backups.underWay() != nil
        let memory = cluster.backups.memory().forStores(of: record.accepted.spec.backup)
        guard let fence = memory.fence else {
            return StopResult(order, problem: "the cluster has no backup", isFinal: !isBackingUp)
        }
        try StateFile.save(record, at: cluster.backups.stoppedRecordFile, on: log.disk)
        var unqueued: String?
        do throws(OperatorError) {
            if let writes = order.lastWrites { try log.queue(writes, of: record, in: cluster) }
        } catch {
            guard error.code == .refused else { throw error }
            unqueued = error.description
        }
        let waiting = try onDisk { () throws(DiskError) in try log.waiting() }
        let all = stores(of: record, timeout: nil)
        var failure: OperatorError?
        var lacks: [String] = []
        for series in all {
            do throws(OperatorError) {
                try upload(waiting, to: series, fence, record)
                if let lack = try announce(in: series, memory, record) { lacks.append(lack) }
            } catch {
                // A higher epoch in either store stops the uploads to both (safety rule 29).
                if error.code == .refused { throw error }
                failure = failure ?? error
            }
        }
        if let failure { throw failure }
        try release(waiting, of: record, isComplete: lacks.count < all.count)
        guard let lack = lacks.first else { return StopResult(order, problem: nil, isFinal: true) }
        // A backup may yet finish, and one store catches up with the other.
        let isFinal = !isBackingUp && lacks.count == all.count
        return StopResult(order, problem: unqueued ?? lack, isFinal: isFinal)
    }

    private func upload(
        _ segments: [DeltaObject],
        to series: BackupSeries,
        _ fence: Fence,
        _ record: ClusterRecord
    ) throws(OperatorError) {
        let spec = record.accepted.spec.backup
        let isOurs = try storing { () throws(StoreError) in
            spec.stores.count > 1 ? try series.admitsAsOneOfTwo(fence) : try series.admits(fence)
        }
        guard isOurs else {
            let what = "another operator has taken over the backups of \(cluster.name)"
            throw OperatorError(.refused, what)
        }
        let ring = try spec.keyRing()
        try QueueCheck(log).check(segments, against: series, ring)
        for segment in segments {
            let packed = try onDisk { () throws(DiskError) in try log.packed(segment) }
            let sealed = segment.sealed(packed, ring, of: cluster.name)
            try storing { () throws(StoreError) in try series.add(sealed.part, sealed.packed) }
        }
    }

    /// Writes one store's last heartbeat, and returns why the store may lack a write.
    private func announce(
        in series: BackupSeries,
        _ memory: CachedBackupState,
        _ record: ClusterRecord
    ) throws(OperatorError) -> String? {
        let contents = try storing { () throws(StoreError) in
            try series.recentContents(
                known: memory.stores == nil ? memory.backups : [],
                of: record.uid
            )
        }
        let fulls = contents.kept.filter {
            $0.timelineName == record.timelineName && $0.cause != .safety
        }
        let newest = fulls.map(\.revision).max()
        let full = fulls.last { $0.revision == newest }
        let segments: [DeltaObject] = full.map { contents.deltas(after: $0) } ?? []
        let saved: Int64 = segments.last?.last ?? newest ?? 0
        let users = contents.savedAuthRevision(of: record.timelineName)
        let problem = lack(in: series.store.place, full, saved: saved, users: users, record)
        let (isDeletion, isComplete) = (order.state == .deleted, problem == nil)
        let isClaimed = isDeletion || isComplete ? false : try claimsStop(series, record)
        let state = Heartbeat.State(
            isDeletion: isDeletion,
            isComplete: isComplete,
            claimsStop: isClaimed
        )
        // A standby may already have the segment that the store has lost.
        let uploaded = contents.segments(of: record.timelineName).last?.last ?? 0
        var heartbeat = Heartbeat(state, of: record, saved: max(saved, uploaded))
        heartbeat.revision = order.lastWrites?.end?.revision
        heartbeat.backup = full?.name
        if !segments.isEmpty { heartbeat.segments = segments.suffix(10).map(\.fileName) }
        if state == .deleted { heartbeat.isComplete = isComplete }
        guard try currentRecord() != nil else {
            throw OperatorError(.refused, "the stop of \(cluster.name) is over")
        }
        // A stop is announced again while a store fails, and at a deletion. It gets no newer.
        if heartbeat.isFinal, let time = order.lastWrites?.time {
            heartbeat.checked = .init(time: time, revision: saved, authRevision: users ?? 0)
        }
        if heartbeat.isFinal, let ledger = record.ledger {
            let ring = try record.accepted.spec.backup.keyRing()
            heartbeat.ledgerNumber = try storing { () throws(StoreError) in
                try series.save(ledger, of: record.uid, ring, in: contents, own: contents)
            }
        }
        _ = try storing { [heartbeat] () throws(StoreError) in try series.add(heartbeat) }
        return problem
    }

    /// Whether standbys consider the store complete. A `saved` heartbeat does not change that.
    private func claimsStop(
        _ series: BackupSeries,
        _ record: ClusterRecord
    ) throws(OperatorError) -> Bool {
        try storing { () throws(StoreError) -> Bool in
            let numbers = try series.heartbeatNumbers(of: record.uid)
            for number in numbers.suffix(BackupSeries.keptHeartbeats).reversed() {
                do throws(StoreError) {
                    let found = try series.heartbeat(number, of: record.uid)
                    if let found, found.state != .saved { return found.isFinal }
                } catch {
                    guard error.kind == .damaged else { throw error }
                }
            }
            return false
        }
    }

    /// Why the store may lack an acknowledged write; nil if the backup and the segments up to
    /// `saved` have them all.
    private func lack(
        in place: String,
        _ full: Backup?,
        saved: Int64,
        users authRevision: UInt64?,
        _ record: ClusterRecord
    ) -> String? {
        if let doubt = order.lastWrites?.doubt { return doubt }
        guard let end = order.lastWrites?.end else { return "the members were not stopped first" }
        guard full != nil else {
            return "\(place) has no full backup of timeline \(record.timelineName)"
        }
        if log.observation(of: record).isAstray == true
            || log.revert(of: record.timelineName) != nil
        {
            return "the cluster has diverged from its delta log"
        }
        guard saved == end.revision else {
            return "the cluster stopped at revision \(end.revision), and \(place) ends at \(saved)"
        }
        // etcd 3.4 does not report its auth revision, which is 1 until the first change.
        guard (authRevision ?? 1) >= end.authRevision else {
            return "users or roles may have changed since they were last saved"
        }
        return nil
    }

    /// Records that every store has these segments, and removes them from the queue.
    private func release(
        _ segments: [DeltaObject],
        of record: ClusterRecord,
        isComplete: Bool
    ) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            if var seen = log.observation(), seen.incarnation == record.incarnation {
                let last = segments.last { $0.timelineName == record.timelineName }
                seen.revision = max(seen.revision, last?.last ?? 0)
                (seen.failure, seen.uploads) = (nil, nil)
                if isComplete, seen.revision == order.lastWrites?.end?.revision {
                    seen.time = order.lastWrites?.time
                }
                try log.save(seen)
            }
            for segment in segments { try log.remove(segment) }
        }
    }
}

extension BackupDirectory {
    fileprivate var stopPlace: JobDirectory { JobDirectory(path: path + "/stop", disk: disk) }
    /// A copy of the record, which names the stores in which the last stop was announced.
    fileprivate var stoppedRecordFile: String { path + "/stop/record.json" }
    fileprivate var stopFile: String { path + "/stop/state.json" }

    /// Nil if the file is unreadable, so that the job runs again.
    var stopResult: StopResult? {
        try? StateFile.load(StopResult.self, at: stopFile, on: disk)
    }
}
