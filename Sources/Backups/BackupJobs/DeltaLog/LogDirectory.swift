import Adapters
import Backup
package import ClusterAPI
import ClusterModel
import DiskIO
package import ProcessesAndFiles

/// A cluster's local delta log state, in `backup/log/` below the cluster's directory:
///
///     lock, progress    of the running writer (`JobDirectory`)
///     state.json        LogObservation; may be lost without harm
///     attempts.json     the jobs that died at one revision; may be lost without harm
///     pause.json        `LogPause`, in a work Pod
///     <timeline>/       segments waiting for upload, in their stored form
struct LogDirectory: Sendable {
    let path: String
    let disk: any Disk

    init(of backups: BackupDirectory) {
        path = backups.path + "/log"
        disk = backups.disk
    }

    var place: JobDirectory { JobDirectory(path: path, disk: disk) }

    /// Nil if the file is unreadable; the writer then rebuilds it.
    func observation() -> LogObservation? {
        try? StateFile.load(LogObservation.self, at: path + "/state.json", on: disk)
    }

    /// The observation of the cluster's current timeline, or an empty one if there is none yet.
    func observation(of record: ClusterRecord) -> LogObservation {
        if let seen = observation(), seen.incarnation == record.incarnation { return seen }
        return LogObservation(incarnation: record.incarnation, first: 0, revision: 0)
    }

    /// The last uploaded change of the cluster's current timeline; nil if that is unknown, or the
    /// log is restarting. Call this before listing the store, because uploads continue meanwhile.
    ///
    /// - Parameter memory: The cached state of the same store.
    func stored(of record: ClusterRecord, _ memory: CachedBackupState) -> StoredChange? {
        guard let seen = observation(), seen.incarnation == record.incarnation,
            seen.store == memory.store, seen.isAstray != true,
            seen.needsFull == nil || seen.need == memory.answered
        else { return nil }
        return StoredChange(timelineName: record.timelineName, revision: seen.revision)
    }

    func save(_ seen: LogObservation) throws(DiskError) {
        try disk.replace(path + "/state.json", with: StateFile.encode(seen))
    }

    /// The segments waiting for upload, in order.
    func waiting(of timelineName: String) throws(DiskError) -> [DeltaObject] {
        let folder = folder(timelineName)
        guard try disk.status(folder) != nil else { return [] }
        var parts: [DeltaObject] = []
        for name in try disk.list(folder) {
            let size = try disk.status("\(folder)/\(name)")?.size ?? 0
            if let part = DeltaObject(name: "-/-/\(timelineName)/\(name)", size: size) {
                parts.append(part)
            }
        }
        return parts.sorted { $0.first < $1.first }
    }

    /// The waiting segments of all timelines, since those that a restore has ended must be uploaded
    /// too.
    func waiting() throws(DiskError) -> [DeltaObject] {
        guard try disk.status(path) != nil else { return [] }
        var parts: [DeltaObject] = []
        for name in try disk.list(path)
        where try disk.status("\(path)/\(name)")?.isDirectory == true {
            parts += try waiting(of: name)
        }
        return parts
    }

    func packed(_ part: DeltaObject) throws(DiskError) -> [UInt8] {
        try disk.read(file(part), maxSize: 1 << 28)
    }

    /// Creates a timeline's queue directory. `add` does not, so that it cannot recreate a deleted
    /// one.
    func make(_ timelineName: String) throws(DiskError) {
        try disk.createDirectory(folder(timelineName))
    }

    /// Queues a segment. It is durable when this returns.
    func add(_ part: DeltaObject, _ packed: [UInt8]) throws(DiskError) {
        try disk.replace(file(part), with: packed)
    }

    func contains(_ part: DeltaObject) throws(DiskError) -> Bool {
        try disk.status(file(part)) != nil
    }

    func remove(_ part: DeltaObject) throws(DiskError) { try disk.remove(file(part)) }

    private func folder(_ timelineName: String) -> String { "\(path)/\(timelineName)" }

    private func file(_ part: DeltaObject) -> String {
        "\(folder(part.timelineName))/\(part.fileName)"
    }
}

/// A change that a store should have, in a backup or in the log.
package struct StoredChange: Sendable {
    let timelineName: String
    let revision: Int64
    /// The writer's reads that no segment may have, because nothing had changed.
    var reads: [RevisionBounds.Read] = []

    func reads(in timelineName: String) -> [RevisionBounds.Read] {
        timelineName == self.timelineName ? reads : []
    }

    /// The revision, if the change belongs to this timeline.
    package func lastRevision(in timelineName: String) -> Int64? {
        timelineName == self.timelineName ? revision : nil
    }
}

extension ClusterDirectory {
    /// The last change that the delta log writer uploaded to the store that `spec` names; nil if
    /// that is unknown. Call this before listing the store, because uploads continue meanwhile.
    package func lastUpload(to spec: ClusterSpec.Backup) -> StoredChange? {
        guard let log = LogDirectory(of: backups).observation(), log.isAstray != true,
            let store = log.store, store == spec.place, let known = try? record()
        else { return nil }
        var reads: [RevisionBounds.Read] = log.sampled.map { [$0.first, $0.last] } ?? []
        if let time = log.time {
            reads.append(.init(revision: log.read?.revision ?? log.revision, time: time))
        }
        let timelineName = "\(known.uid)-\(log.incarnation)"
        return StoredChange(timelineName: timelineName, revision: log.revision, reads: reads)
    }
}
