import Backup
import ClusterAPI
import ClusterModel
import Controller
import DiskIO

/// Copies to each of two stores what only the other has. The caller holds the backup lock.
struct CatchUp {
    let record: ClusterRecord
    let directory: BackupDirectory
    let series: BackupSeries
    let contents: BackupSeries.Contents

    /// No backup can start meanwhile, so a long backlog is copied in several runs.
    private static let timeLimit = Duration.seconds(300)
    /// One bad object must not block the others, but a full store rejects them all.
    private static let maxFailures = 5

    /// Runs the copy, and records the remaining backlog and any failure in `memory`.
    func run(_ memory: inout CachedBackupState) {
        var targets = WriteSet(series, listed: contents)
        do throws(StoreError) {
            guard let fence = memory.fence else {
                throw StoreError(
                    .other,
                    "nothing is copied before this operator has taken a backup",
                    remedy: "run `\(cliName) backup create \(record.cluster.argument)`"
                )
            }
            try memory.claim(fence, in: &targets, series, contents)
        } catch {
            for index in targets.indices
            where memory.fence != nil || memory.stores?[index].seen.behindSince != nil {
                memory.stores?[index].seen.failure = error.description
            }
            memory.note(targets)
            return
        }
        memory.note(targets)
        for index in targets.indices {
            guard let backlog = contents.backlog(of: index, record) else { continue }
            copy(backlog, to: index, &memory)
        }
    }

    private func copy(_ backlog: Backlog, to index: Int, _ memory: inout CachedBackupState) {
        guard var seen = memory.stores?[index].seen else { return }
        let deadline = host.clocks.monotonicNow() + Self.timeLimit
        var left: [Backlog.Item] = []
        var failures: [StoreError] = []
        for item in backlog.items {
            let isHopeless = failures.count >= Self.maxFailures
            if isHopeless || failures.last?.kind == .unavailable
                || host.clocks.monotonicNow() >= deadline
            {
                left.append(item)
                continue
            }
            do throws(StoreError) {
                try copy(item, to: index)
                guard case .backup(let backup) = item else { continue }
                guard backup.incarnation <= record.incarnation else { continue }
                seen.count += 1
                let names = [backup.name, seen.last?.name]
                if contents.backups.last(where: { names.contains($0.name) })?.name == backup.name {
                    seen.last = BackupObservation.Summary(backup)
                }
            } catch {
                left.append(item)
                failures.append(error)
            }
        }
        seen.behindSince = backlog.since(left: left)
        if seen.behindSince == nil { seen.isFilling = nil }
        seen.failure = failures.first.map { "cannot copy from the other store: \($0)" }
        memory.stores?[index].seen = seen
    }

    private func copy(_ item: Backlog.Item, to index: Int) throws(StoreError) {
        let (target, source) = (series.copies[index], series.copies[1 - index])
        let own = try contents.listings[index].get()
        let place = target.store.place
        switch item {
        case .segment(let segment):
            directory.tell("copying delta log segments to \(place)")
            let ring = try keyRing()
            try checkHistory(of: segment, in: source, against: target, own, ring)
            try target.copy(segment, from: source, into: own, ring)
        case .backup(let backup):
            directory.tell("copying \(backup.name) to \(place)")
            let (disk, path) = (directory.disk, directory.spool + "/copy.object")
            let spool = try target.store.onDisk { () throws(DiskError) in
                try disk.createDirectory(directory.spool)
                try disk.removeAll(path)
                try disk.checkRoom(
                    for: backup.object.size,
                    to: "stage a copy in",
                    directory.spool,
                    leaving: .backups
                )
                return try disk.open(path, .create)
            }
            defer {
                spool.close()
                // The next backup empties the spool anyway.
                try? disk.remove(path)
            }
            try target.copy(backup, from: source, into: own, through: spool)
        }
    }

    /// Throws if the target has other changes for the segment's revisions. That reveals a machine
    /// that was reverted while the only store with its earlier changes was down.
    private func checkHistory(
        of segment: DeltaObject,
        in source: BackupSeries,
        against target: BackupSeries,
        _ own: BackupSeries.Contents,
        _ ring: KeyRing
    ) throws(StoreError) {
        guard segment.timelineName == record.timelineName else { return }
        for other in own.deltas where other.first <= segment.last && segment.first <= other.last {
            guard other.timelineName == segment.timelineName, other.hash != segment.hash,
                try target.contradicts(segment, of: source, stored: other, ring)
            else { continue }
            let evidence = try target.store.onDisk { () throws(DiskError) in
                try LogDirectory(of: directory).noteRevert(shownBy: segment, in: target.store.place)
            }
            throw StoreError(.other, evidence)
        }
    }

    private func keyRing() throws(StoreError) -> KeyRing {
        do throws(OperatorError) {
            return try record.accepted.spec.backup.keyRing()
        } catch {
            throw StoreError(.misconfigured, error.description)
        }
    }
}
