package import ClusterAPI

/// BackupHealthy stays True until a backup is overdue, which can take a week. Commands show
/// repeated failures before that.
extension ClusterStatus {
    /// Nil before the third failure in a row, and if BackupHealthy reports a problem itself.
    var failingBackups: String? {
        guard let backup, let count = backup.failures, count >= 3,
            condition(.backupHealthy)?.status != .false
        else { return nil }
        return "the last \(count) backups have failed" + (backup.message.map { ": \($0)" } ?? "")
    }

    /// The state of the backups as one word; nil without a backup store.
    package var backupStanding: String? {
        failingBackups == nil ? condition(.backupHealthy)?.reason : Reason.backupFailing.rawValue
    }
}
