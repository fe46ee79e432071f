import Adapters
import ClusterAPI
package import ClusterModel
package import Controller
import DiskIO
package import ProcessesAndFiles

/// Metadata for the snapshot of the data that a restore replaced. Both are kept in `backup/safety`
/// until the next backup job uploads the snapshot.
struct SafetyBackup: Hashable, Codable {
    /// The ID of the restore.
    var restore: String
    var incarnation: Int
    var clusterID: String
    var time: Timestamp
    /// The member that the data came from.
    var member: String
    /// False for a copied database, which has no trailing checksum. Nil in older files.
    var hasHash: Bool?
    /// The former members that have no acknowledged write beyond it. Nil unless the restore began
    /// with a quorum whose data agreed.
    var covers: [String]?
}

extension ClusterDirectory {
    var safetyFolder: String { backups.path + "/safety" }

    /// Moves the snapshot that a restore salvaged to `backup/safety`, or notes there that it has
    /// yet to be made. Does nothing if there is no such snapshot, or it has been moved already.
    package func keepSafetyBackup(of record: ClusterRecord) throws(OperatorError) {
        guard let recovery = record.activity.recovery, let restore = recovery.restore,
            let source = recovery.source
        else { return }
        var facts = SafetyBackup(
            restore: restore.id,
            incarnation: record.previousTimelineNumber,
            clusterID: recovery.clusterID ?? "",
            time: recovery.at,
            member: source.survivor,
            hasHash: recovery.salvaged?.hasHash
        )
        if recovery.salvaged == nil, let deferred = recovery.deferred, deferred.hasDiverged == nil {
            facts.covers = record.redundantMembers(ofTimeline: facts.incarnation)
        }
        try onDisk { [facts] () throws(DiskError) in
            if let salvaged = recovery.salvaged {
                let snapshot = "\(path)/\(salvaged.snapshot)"
                if try disk.status(snapshot) != nil { try keep(snapshot, as: facts) }
            } else if let deferred = recovery.deferred {
                try savePending(PendingSafetyBackup(facts: facts, sources: deferred))
            }
        }
    }

    func keep(_ snapshot: String, as facts: SafetyBackup) throws(DiskError) {
        try disk.createDirectory(safetyFolder)
        try disk.replace("\(safetyFolder)/\(facts.restore).json", with: StateFile.encode(facts))
        try disk.rename(snapshot, to: backups.safetyPath(of: facts.restore))
        try disk.syncDirectory(safetyFolder)
    }
}
