import Backup
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import ProcessesAndFiles

/// A store that lacks room is pruned without waiting for the next backup.
extension BackupJob {
    /// Records whether the disk of a directory store is nearly full.
    func noteRoom(
        of record: ClusterRecord,
        _ series: BackupSeries,
        _ contents: BackupSeries.Contents,
        _ memory: inout CachedBackupState
    ) {
        let (stores, last) = (record.accepted.spec.backup.stores, memory.backups.last)
        (memory.roomWarning, memory.tightStore) = (nil, nil)
        // A store that could not be listed may hang.
        for store in series.reachable(in: contents) {
            guard let folder = stores[store.index].folder else { continue }
            let isShared = sharesDisk(with: folder)
            if isShared, memory.lacksSpace == true { memory.noteFull(store.index) }
            let size = (last?.object.size ?? 0) + (isShared ? 2 * (last?.snapshot.size ?? 0) : 0)
            let reserve: DiskReserve = isShared ? .backups : .store
            if memory.roomWarning == nil,
                let warning = host.disk.roomWarning(for: size, in: folder, leaving: reserve)
            {
                (memory.roomWarning, memory.tightStore) = (warning, store.index)
            }
        }
        if !memory.lacksRoom { (memory.storeUsage, memory.room) = (nil, nil) }
    }

    /// Whether backups are staged on the disk of this directory.
    private func sharesDisk(with folder: String) -> Bool {
        guard let device = try? host.disk.status(folder)?.device else { return false }
        return (try? host.disk.status(cluster.path)?.device) == device
    }

    /// Prunes the stores if one lacks room, and records what it holds. A failure only warns.
    func makeRoom(for record: ClusterRecord, prunes: Bool = true, _ memory: inout CachedBackupState)
    {
        guard memory.lacksRoom || memory.lacksSpace == true, !precedesRestore else { return }
        let generation = record.accepted.metadata.generation
        do throws(OperatorError) {
            let (series, own) = try list(record, &memory)
            guard memory.lacksRoom else { return }
            var targets = WriteSet(series, listed: own)
            // A full store may have refused the epoch of a new timeline.
            if prunes, let fence = memory.fence, record.permits(.backups),
                try storing({ () throws(StoreError) in try targets.admits(fence) })
            {
                prune(series, targets, record, &memory)
            }
            guard memory.lacksRoom else { return }
            let all = try storing { [known = memory.backups] () throws(StoreError) in
                try series.contents(known: known)
            }
            let stores = series.reachable(in: all)
            let index = memory.tightStore ?? memory.fullStores?.first
            let store = stores.first { $0.index == index } ?? stores[0]
            let usage = StoreUsage(store.contents, of: record.uid)
            memory.storeUsage = usage.description
            // Each pruning marks only a part of what has expired.
            let before = (try? own.listing(of: store.index))?.deleted ?? [:]
            let hasMarked = store.contents.deleted.keys.contains { name in
                before[name] == nil && own.backups.contains { $0.name == name }
            }
            let now = host.clocks.wallNow()
            let next = hasMarked ? now : usage.freedAt.flatMap { $0 > now ? $0 : nil }
            memory.room = BackupObservation.Room(generation: generation, next: next)
        } catch {
            memory.pruneFailure = error.description
            memory.room = BackupObservation.Room(generation: generation, next: nil)
        }
    }
}

extension CachedBackupState {
    var lacksRoom: Bool { fullStores != nil || roomWarning != nil }

    func isFull(_ store: Int) -> Bool { fullStores?.contains(store) == true }

    mutating func noteFull(_ store: Int) {
        if !isFull(store) { fullStores = (fullStores ?? []) + [store] }
    }

    /// Adds what a full store holds to the error of a backup.
    func explain(_ error: OperatorError) -> OperatorError {
        guard fullStores != nil, let storeUsage else { return error }
        let remedy = error.remedy.isEmpty ? storeUsage : "\(error.remedy); \(storeUsage)"
        var explained = OperatorError(error.code, error.what, at: error.place, remedy: remedy)
        explained.lacksSpace = error.lacksSpace
        return explained.caused(by: error.cause)
    }

    /// Says which store lacks room, what it holds, and when room returns.
    var storeRoomWarning: String? {
        let full = fullStores?.first.map { index in
            "the last backup did not fit into \(stores?[index].seen.place ?? store)"
        }
        guard let lack = roomWarning ?? full else { return nil }
        return [lack, storeUsage ?? StoreUsage.advice].joined(separator: "; ")
    }
}
