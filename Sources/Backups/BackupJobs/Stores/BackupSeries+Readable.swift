package import Backup
package import ClusterAPI
package import Controller

extension BackupSeries {
    /// Throws if the wanted backup cannot be read. In particular, `latest` must not fall back to
    /// an older backup while the newest one may be intact.
    package func checkReadable(
        _ wanted: ClusterSpec.Restore,
        in contents: Contents,
        of uid: String?
    ) throws(OperatorError) {
        guard let name = wanted.backup else { return }
        // A time or revision is reached exactly or not at all, whichever backup it starts from.
        if name == "latest", wanted.time != nil || wanted.revision != nil { return }
        let uid = wanted.timeline.flatMap { TimelineID($0)?.uid } ?? uid
        try checkReadable(name, in: contents, of: uid)
    }

    /// Throws if the backup called `name`, which may be `latest`, cannot be read.
    package func checkReadable(
        _ name: String,
        in contents: Contents,
        of uid: String?
    ) throws(OperatorError) {
        if name == "latest",
            let (marker, problem) = contents.notes.unreadable.min(by: { $0.key < $1.key })
        {
            throw OperatorError(
                .store,
                "cannot tell the latest timeline of \(cluster) without \(marker): \(problem)"
            ).caused(by: .unreadable)
        }
        guard let backup = contents.unreadableBackup(name, of: uid) else { return }
        let which = name == "latest" ? "the latest backup" : "backup"
        // The problem of a newer format already says to upgrade.
        let lead = backup.isTooNew ? "alternatively," : "make it readable, or"
        throw OperatorError(
            .store,
            "\(which) \(backup.name) of \(cluster) cannot be used: \(backup.problem)",
            remedy: "\(lead) name another backup from "
                + "`\(cliName) backup list \(cluster.argument)`"
        ).caused(by: backup.cause)
    }
}
