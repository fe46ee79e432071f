import Backup
import ClusterAPI
import ClusterModel

struct CachedStoreState: Hashable, Codable {
    var seen: StoreObservation
    /// The last epoch that was claimed in this store, and whether the store enforces it.
    var fence: Fence?
}

extension CachedBackupState {
    /// The part of this state that is valid for the stores that `spec` names.
    ///
    /// The fence survives as long as one store stays, so that a superseded writer cannot take over
    /// by editing its spec.
    func forStores(of spec: ClusterSpec.Backup) -> CachedBackupState {
        let places = spec.stores.map { $0.place ?? "" }
        let before =
            stores ?? [CachedStoreState(seen: StoreObservation(place: store), fence: fence)]
        if before.map(\.seen.place) == places { return self }
        var next = CachedBackupState(store: places[0], counters: counters, requested: requested)
        let staying = before.filter { places.contains($0.seen.place) }
        if places.count > 1 {
            next.stores = places.map { place in
                var new = CachedStoreState(seen: StoreObservation(place: place))
                new.seen.isFilling = true
                return staying.first { $0.seen.place == place } ?? new
            }
        }
        guard let first = staying.first else { return next }
        (next.answered, next.savedMembers) = (answered, savedMembers)
        next.loggedBytes = loggedBytes
        if places.count > 1 {
            next.fence = fence
        } else if first.fence?.timelineName == fence?.timelineName,
            first.fence?.epoch == fence?.epoch
        {
            next.fence = first.fence
        }
        // Otherwise the backups that only the removed store has would be reported as lost.
        if staying.count == before.count {
            (next.backups, next.lost, next.problems) = (backups, lost, problems)
            (next.problemKinds, next.olderBackups) = (problemKinds, olderBackups)
        }
        return next
    }

    /// Records what each of two stores holds and lacks. An unreachable one keeps its figures.
    mutating func survey(_ contents: BackupSeries.Contents, of record: ClusterRecord) {
        for (index, listing) in contents.listings.enumerated() {
            guard var seen = stores?[index].seen else { continue }
            switch listing {
            case .failure(let error): seen.failure = error.description
            case .success(let all):
                let own = all.upTo(record.timeline)
                seen.failure = nil
                seen.count = own.kept.count
                seen.last = (own.backup("latest") ?? own.kept.last).map(
                    BackupObservation.Summary.init
                )
                if let backlog = contents.backlog(of: index, record) {
                    seen.behindSince = backlog.since
                    let isFilling =
                        backlog.hasBackups || seen.isFilling == true && backlog.since != nil
                    seen.isFilling = isFilling ? true : nil
                }
            }
            stores?[index].seen = seen
        }
    }

    /// Records the stores that a job had to leave out.
    mutating func note(_ targets: WriteSet) {
        for (index, failure) in targets.failures {
            stores?[index].seen.failure = failure.description
            if failure.kind == .full { noteFull(index) }
        }
    }

    /// Claims the writer's epoch in each of two stores that lacks it (safety rule 29).
    mutating func claim(
        _ writer: Fence,
        in targets: inout WriteSet,
        _ series: BackupSeries,
        _ contents: BackupSeries.Contents
    ) throws(StoreError) {
        var isSuperseded = (contents.epochs[writer.timelineName] ?? 0) > writer.epoch
        var claimed = stores
        defer { stores = claimed }
        try targets.write { copy, index throws(StoreError) in
            if isSuperseded { return }
            let own = try contents.listings[index].get()
            let fence = try copy.claim(writer, in: own, lastClaim: claimed?[index].fence)
            if let fence { claimed?[index].fence = fence } else { isSuperseded = true }
        }
        if isSuperseded { throw series.takenOver(from: writer, in: contents) }
    }
}

extension BackupSeries.Contents {
    /// What the store with this index has to copy from the other; nil unless both were listed.
    func backlog(of index: Int, _ record: ClusterRecord) -> Backlog? {
        guard listings.count == 2, case .success(let target) = listings[index],
            case .success(let source) = listings[1 - index]
        else { return nil }
        return Backlog(of: target, from: source, window: logWindow(of: record)) { backups in
            verdicts(on: backups, for: record, store: index, at: now)
        }
    }
}
