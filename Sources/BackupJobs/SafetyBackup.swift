import ClusterAPI
package import Controller
package import Machine
package import Planning
import Storage

/// What a cluster held when a restore put something else in its place: a snapshot file in
/// `backup/safety`, and this beside it. The next backup takes it into the store.
struct SafetyBackup: Hashable, Codable {
    /// The restore that it was made for.
    var restore: String
    var incarnation: Int
    var clusterID: String
    var time: Timestamp
    /// Whose data it was.
    var member: String
    /// False of a copied database, which has no checksum at its end. Nil in older files.
    var hasHash: Bool?
}

extension ClusterDirectory {
    /// Moves the snapshot that a restore salvaged to `backup/safety`. Does nothing if there is no
    /// such snapshot, or it has been moved already.
    package func keepSafetyBackup(of record: ClusterRecord) throws(OperatorError) {
        guard let recovery = record.recovery, let restore = recovery.restore,
            let source = recovery.source, let salvaged = recovery.salvaged
        else { return }
        let folder = backups.path + "/safety"
        let from = "\(path)/\(salvaged.snapshot)"
        do throws(DiskError) {
            guard try disk.status(from) != nil else { return }
            try disk.createDirectory(folder)
            let facts = SafetyBackup(
                restore: restore.id,
                incarnation: record.incarnation - 1,
                clusterID: recovery.clusterID ?? "",
                time: recovery.at,
                member: source.survivor,
                hasHash: salvaged.hasHash
            )
            try disk.replace("\(folder)/\(restore.id).json", with: StateFile.encode(facts))
            try disk.rename(from, to: "\(folder)/\(restore.id).db")
            try disk.syncDirectory(folder)
        } catch {
            throw OperatorError(state: error)
        }
    }
}
