import Adapters
import Backup
package import ClusterAPI
package import ClusterModel
package import Controller
import DiskIO
package import ProcessesAndFiles
import Storage

extension ClusterDirectory {
    /// Where to find the data that a restore replaced: a snapshot file, a backup made of it since,
    /// or a member's directory in the trash if there is no snapshot yet. Nil if it is gone.
    package func saved(before restore: RestoreRecord) throws(OperatorError) -> ClusterSpec.Restore?
    {
        var place = ClusterSpec.Restore()
        let file = backups.safetyPath(of: restore.id)
        if (try? disk.status(file)) != nil {
            place.file = file
            return place
        }
        let spec = try resource()?.spec.backup ?? ClusterSpec.Backup()
        if spec.store.isThere {
            let series = try BackupSeries(of: name, spec)
            let contents = try storing { () throws(StoreError) in try series.recentContents() }
            let stored = contents.kept.last { $0.cause == .safety && $0.time == restore.begun }
            if let stored {
                place.backup = stored.name
                return place
            }
        }
        place.file = try trashed(by: restore)
        return place.file == nil ? nil : place
    }

    /// The directory with the newest Raft log among those that a restore moved to the trash (safety
    /// rule 8). A directory whose snapshot failed is chosen only if there is no other.
    private func trashed(by restore: RestoreRecord) throws(OperatorError) -> String? {
        var newest: (path: String, survivor: Survivor, isUnread: Bool)?
        for name in try trashNames() {
            let place = "\(trash)/\(name)"
            let stamp = try onDisk { () throws(DiskError) in
                try RetiredMarker.read(fromDataDirectory: place + "/data", on: disk)
            }
            guard let cause = stamp?.restore, cause.id == restore.id else { continue }
            let survivor: Survivor
            do throws(WALError) {
                survivor = try Survivor.read(dataDirectory: place + "/data", on: disk)
            } catch {
                if case .disk(let failure) = error, failure.isAccessDenied {
                    throw OperatorError(state: failure)
                }
                // A damaged directory cannot be restored from.
                continue
            }
            let mark = try onDisk { () throws(DiskError) in try disk.status(place + "/damaged") }
            let isUnread = cause.snapshotFailed || mark != nil
            let isBetter = newest.map {
                $0.isUnread == isUnread ? $0.survivor < survivor : $0.isUnread
            }
            if isBetter ?? true { newest = (place, survivor, isUnread) }
        }
        return newest?.path
    }
}
