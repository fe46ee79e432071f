import Backup
package import ClusterAPI
import DiskIO
package import Machine
import Planning
import StateFiles

/// What is kept of a cluster's delta log on this machine, `backup/log/` in its directory:
///
///     lock, progress    of whoever writes it (`WorkPlace`)
///     state.json        LogObservation; may be lost without harm
///     <lineage>/        parts that the store does not have yet, as it will have them
struct LogDirectory: Sendable {
    let path: String
    let disk: any Disk

    init(of backups: BackupDirectory) {
        path = backups.path + "/log"
        disk = backups.disk
    }

    var place: WorkPlace { WorkPlace(path: path, disk: disk) }

    /// What cannot be read is seen anew.
    func observation() -> LogObservation? {
        (try? StateFile.load(LogObservation.self, at: path + "/state.json", on: disk)) ?? nil
    }

    /// The same of a cluster's present life, of which nothing may be known yet.
    func observation(of record: ClusterRecord) -> LogObservation {
        if let seen = observation(), seen.incarnation == record.incarnation { return seen }
        return LogObservation(incarnation: record.incarnation, first: 0, revision: 0)
    }

    /// The last change of a cluster's present life that its store was given. To be asked before a
    /// look at that: more comes meanwhile. Nil where nobody can tell, or the log begins anew.
    ///
    /// - Parameter memory: Of the same store.
    func stored(of record: ClusterRecord, _ memory: BackupMemory) -> StoredChange? {
        guard let seen = observation(), seen.incarnation == record.incarnation,
            seen.store == memory.store, seen.isAstray != true,
            seen.needsFull == nil || seen.need == memory.answered
        else { return nil }
        return StoredChange(lineage: record.lineage, revision: seen.revision)
    }

    func save(_ seen: LogObservation) throws(DiskError) {
        try disk.replace(path + "/state.json", with: StateFile.encode(seen))
    }

    /// Parts that wait for the store, in order.
    func waiting(of lineage: String) throws(DiskError) -> [DeltaObject] {
        let folder = folder(lineage)
        guard try disk.status(folder) != nil else { return [] }
        var parts: [DeltaObject] = []
        for name in try disk.list(folder) {
            let size = try disk.status("\(folder)/\(name)")?.size ?? 0
            if let part = DeltaObject(name: "-/-/\(lineage)/\(name)", size: size) {
                parts.append(part)
            }
        }
        return parts.sorted { $0.first < $1.first }
    }

    /// The same of all lives: what a restore has ended is wanted as well.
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

    /// Makes room for the parts of a life. `add` does not: what is deleted must not come back.
    func make(_ lineage: String) throws(DiskError) { try disk.createDirectory(folder(lineage)) }

    /// Durable when it returns.
    func add(_ part: DeltaObject, _ packed: [UInt8]) throws(DiskError) {
        try disk.replace(file(part), with: packed)
    }

    func contains(_ part: DeltaObject) throws(DiskError) -> Bool {
        try disk.status(file(part)) != nil
    }

    func remove(_ part: DeltaObject) throws(DiskError) { try disk.remove(file(part)) }

    /// Lives do not mix.
    private func folder(_ lineage: String) -> String { "\(path)/\(lineage)" }

    private func file(_ part: DeltaObject) -> String {
        "\(folder(part.lineage))/\(part.fileName)"
    }
}

/// A change that a store should have, in a backup or in the log.
package struct StoredChange: Sendable {
    let lineage: String
    let revision: Int64
    /// The writer's reads that no segment may have, because nothing had changed.
    var reads: [PastMoment.Read] = []

    func reads(in lineage: String) -> [PastMoment.Read] { lineage == self.lineage ? reads : [] }

    /// The revision, if the change belongs to this lineage.
    package func lastRevision(in lineage: String) -> Int64? {
        lineage == self.lineage ? revision : nil
    }
}

extension ClusterDirectory {
    /// The last change that the delta log writer uploaded to the store that `spec` names; nil if
    /// that is unknown. Call this before listing the store, because uploads continue meanwhile.
    package func lastUpload(to spec: ClusterSpec.Backup) -> StoredChange? {
        guard let log = LogDirectory(of: backups).observation(), log.isAstray != true,
            let store = log.store, store == spec.place, let known = try? record()
        else { return nil }
        var reads: [PastMoment.Read] = log.sampled.map { [$0.first, $0.last] } ?? []
        if let time = log.time {
            reads.append(.init(revision: log.read?.revision ?? log.revision, time: time))
        }
        let lineage = "\(known.uid)-\(log.incarnation)"
        return StoredChange(lineage: lineage, revision: log.revision, reads: reads)
    }
}
