import Adapters
import Backup
package import Controller
import DiskIO
package import ProcessesAndFiles

/// The names of the `EtcdBackup`s that users have declared, whose backups do not expire. Without
/// the file they are unknown, and no backup expires that any `EtcdBackup` asked for.
extension BackupDirectory {
    fileprivate var keptPath: String { path + "/kept.json" }

    /// Nil if the file is missing or cannot be read.
    fileprivate var keptRequests: [String]? {
        try? StateFile.load([String].self, at: keptPath, on: disk)
    }

    /// The backups that a declaration keeps, with the reason, by name.
    func declaredBackups(among backups: [Backup]) -> [String: String] {
        let names = keptRequests
        var kept: [String: String] = [:]
        for backup in backups {
            guard let request = backup.request, names?.contains(request) != false else { continue }
            kept[backup.name] = "requested by EtcdBackup \(request)"
        }
        return kept
    }
}

extension ClusterDirectory {
    /// - Parameter names: Nil while the declarations cannot all be read.
    package func save(keptRequests names: [String]?) throws(OperatorError) {
        if let names, names == backups.keptRequests { return }
        let file = backups.keptPath
        try onDisk { () throws(DiskError) in
            // First, so that a failed write leaves no list that lacks a name.
            if try disk.status(file) != nil { try disk.remove(file) }
            guard let names else { return }
            try disk.createDirectory(backups.path)
            try disk.replace(file, with: StateFile.encode(names))
        }
    }
}
