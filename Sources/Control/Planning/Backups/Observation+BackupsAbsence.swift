import ClusterAPI

extension Observation {
    /// Why no backup job can run, unless that will pass by itself.
    var backupsBlocker: String? {
        guard let absence = backupsAbsence, !absence.isTransient else { return nil }
        return absence.message
    }
}

extension ClusterView {
    /// Why it is unknown whether the delta log has changes that the survivor lacks (safety rule 4).
    /// Nil once clients have waited as long as they would for the changes themselves.
    func absenceOfDeltaLog(during recovery: Recovery) -> Absence? {
        guard spec.backup.continuous.isEnabled, recovery.restore == nil,
            recovery.failedBuilds == nil
        else { return nil }
        let waited = recovery.timeSinceSalvage(at: seen.now.wall)
        return waited >= .zero && waited < Recovery.backupWait ? seen.backupsAbsence : nil
    }
}
