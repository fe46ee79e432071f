import Backup
import ClusterAPI
import ClusterModel
package import Controller
import DiskIO
import ProcessesAndFiles

/// Checking the stores, and claiming the timeline in them.
extension BackupJob {
    /// Checks that the store still has what it had, and records any loss for the status.
    ///
    /// - Parameter catchesUp: Also write what a store lacks: the origin of a new timeline, and what
    ///   only the other store has, which takes minutes.
    package func look(catchesUp: Bool = false) throws(OperatorError) {
        guard let record = try cluster.record() else { return }
        let before = directory.memory()
        var memory = before.forStores(of: record.accepted.spec.backup)
        var listed: (series: BackupSeries, contents: BackupSeries.Contents)?
        do throws(OperatorError) {
            let (series, contents) = try list(record, &memory, readsSegments: true)
            listed = (series, contents)
            // The cause of a failed backup may persist, unless the listing was what failed.
            if memory.failure != nil, before.listingFailure == memory.failure,
                memory.unusable == nil
            {
                memory.failures = 0
            }
            if memory.failures == 0 { memory.failure = nil }
        } catch {
            memory.tried = host.clocks.wallNow()
            if memory.failures == 0 { memory.problem = error.problem }
        }
        // Lock only after listing, so that a slow store does not block a backup.
        guard try cluster.record()?.uid == record.uid else { return }
        let lock: any DiskLock
        do throws(OperatorError) {
            lock = try directory.lock()
        } catch {
            guard error.code == .locked else { throw error }
            return
        }
        defer { lock.release() }
        // Remove the leftovers of a job that was killed while copying.
        try cleanUnlessPacked()
        // A backup that ran meanwhile has recorded a newer listing.
        guard directory.memory() == before else { return }
        // Only `open` looks for a successor.
        if !catchesUp { memory.succession?.change = before.succession?.change }
        guard catchesUp, let (series, contents) = listed else { return try directory.save(memory) }
        do throws(OperatorError) {
            try open(record, series, contents, &memory)
        } catch {
            memory.tried = host.clocks.wallNow()
            if memory.failures == 0 { memory.problem = error.problem }
        }
        makeRoom(for: record, &memory)
        // The status must show a backlog while it is being copied.
        try directory.save(memory)
        // The first backup must not wait for a source's store that is lost.
        if memory.hasBackedUp(record.timelineName) { cluster.renewWordOfPromotion(record) }
        guard series.secondary != nil, memory.areStoresDistinct != false else { return }
        tell("comparing the backup stores")
        CatchUp(record: record, directory: directory, series: series, contents: contents).run(
            &memory
        )
        try directory.save(memory)
    }

    /// Claims a rebuilt cluster's new timeline ahead of its first backup, so that its delta log can
    /// start, and no reader takes the data that it has replaced for the newest.
    private func open(
        _ record: ClusterRecord,
        _ series: BackupSeries,
        _ contents: BackupSeries.Contents,
        _ memory: inout CachedBackupState
    ) throws(OperatorError) {
        var targets = WriteSet(series, listed: contents)
        defer { memory.note(targets) }
        if memory.fence?.timelineName == record.timelineName {
            return try announce(record, series, contents, in: &targets, &memory)
        }
        guard let origin = record.origin, origin.isRebuild,
            !memory.hasBackedUp(record.timelineName)
        else {
            let (all, seen) = try succession(of: record, series, contents, memory)
            memory.succession = seen
            memory.noteRequests(in: all, of: record)
            return
        }
        let fence: Fence
        do throws(StoreError) {
            fence = try acquireFence(seizes: false, of: record, series, contents, &targets, &memory)
        } catch {
            guard error.kind == .denied, record.isRehearsal, memory.backups.isEmpty else {
                throw OperatorError(store: error)
            }
            memory.isReadOnly = true
            return
        }
        memory.isReadOnly = nil
        try announce(record, series, contents, in: &targets, &memory)
        memory.fence = fence
        try storing { () throws(StoreError) in
            try targets.write { copy, _ throws(StoreError) in
                try copy.add(Heartbeat(.saved, of: record, saved: 0))
            }
        }
    }

    /// Lists the stores and records the result in `memory`.
    ///
    /// - Parameter isEmptied: The user has confirmed that the store lost its contents.
    func list(
        _ record: ClusterRecord,
        _ memory: inout CachedBackupState,
        readsSegments: Bool = false,
        isEmptied: Bool = false
    ) throws(OperatorError) -> (BackupSeries, BackupSeries.Contents) {
        let spec = record.accepted.spec.backup
        let log = LogDirectory(of: directory).stored(of: record, memory)
        var succession = memory.succession ?? SuccessionObservation()
        succession.change = LogDirectory(of: directory).observation()?.timelinesChange
        let check = SegmentCheck(known: memory.unreadableSegments, reads: readsSegments)
        do throws(OperatorError) {
            var series = try BackupSeries(
                of: record.cluster,
                spec,
                timeout: nil,
                usesReserve: precedesRestore
            )
            series.refusedMarks = directory.refusedMarks
            let contents = try storing { () throws(StoreError) in
                var all = try memory.list(series, of: record, checking: check)
                if readsSegments, let name = series.latestIfTooNew(in: all) {
                    memory.backups.removeAll { $0.name == name }
                    all = try memory.list(series, of: record, checking: check)
                }
                // One of two stores that was emptied is refilled instead.
                let place = cluster.writerPlace.description
                let isLost = series.secondary == nil && memory.fence?.isLost(in: all, place) == true
                memory.isEmptied = isLost && !isEmptied ? true : nil
                if memory.isEmptied == true {
                    try memory.fence?.check(in: all, series, place: place)
                }
                return withoutDuplicateStore(all, series, &memory)
            }
            try contents.checkTimelineIsOwn(record, at: series.place)
            memory.succession = succession
            memory.listingFailure = nil
            memory.take(contents, log, of: record)
            memory.survey(contents, of: record)
            memory.checkKeys(of: spec, LogDirectory(of: directory).observation())
            noteRoom(of: record, series, contents, &memory)
            return (series, contents)
        } catch {
            for index in (memory.stores ?? []).indices {
                memory.stores?[index].seen.failure = error.description
            }
            memory.listingFailure = error.description
            memory.unusable = "cannot read backup store \(spec.place ?? ""): \(error)"
            throw error
        }
    }

    /// Treats a second store that is really the first as failing, so that nothing prunes it.
    func withoutDuplicateStore(
        _ contents: BackupSeries.Contents,
        _ series: BackupSeries,
        _ memory: inout CachedBackupState
    ) -> BackupSeries.Contents {
        guard series.secondary != nil else { return contents }
        let nonce = String(host.random(), radix: 16) + String(host.random(), radix: 16)
        // A store that takes no marker takes no backup either, and is reported for that.
        if let found = try? series.hasDistinctStores(in: contents, nonce: nonce) {
            memory.areStoresDistinct = found
        }
        guard memory.areStoresDistinct == false, let first = contents.listings.first else {
            return contents
        }
        let duplicate = StoreError(
            .misconfigured,
            "it is the same store as spec.backup.store (\(series.store.place)), and is not used",
            remedy: "correct or remove spec.backup.secondary"
        )
        return series.merge([first, .failure(duplicate)], lost: contents.lost)
    }

    /// Keeps this operator's epoch, or takes the next (safety rule 29).
    func acquireFence(
        seizes: Bool,
        of record: ClusterRecord,
        _ series: BackupSeries,
        _ contents: BackupSeries.Contents,
        _ targets: inout WriteSet,
        _ memory: inout CachedBackupState
    ) throws(StoreError) -> Fence {
        let (known, timelineName, place) = (
            memory.fence, record.timelineName, cluster.writerPlace.description
        )
        guard series.secondary != nil else {
            return try Fence.pass(
                known,
                timelineName: timelineName,
                place: place,
                contents,
                series,
                seizes: seizes
            )
        }
        let fence = Fence.shared(
            known,
            timelineName: timelineName,
            place: place,
            contents,
            seizes: seizes
        )
        try memory.claim(fence, in: &targets, series, contents)
        return fence
    }
}

extension ClusterRecord {
    /// A clone that takes no backups by itself, and so needs no permission to write.
    fileprivate var isRehearsal: Bool {
        !accepted.spec.backup.isAutomatic && origins?.contains { $0.cause == .clone } == true
    }
}
