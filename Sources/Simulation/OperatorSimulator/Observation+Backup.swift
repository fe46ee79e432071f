import ClusterAPI
package import Planning

extension Observation {
    /// Gives a healthy cluster a backup of a moment ago. No simulated spec names a store, and
    /// without a backup the planner never purges the trash.
    package var withInventedBackup: Observation {
        guard case .read(let known) = record, VoterSet(self).isFullyHealthy else { return self }
        var seen = self
        let last = BackupObservation.Summary(
            name: "full",
            time: now.wall,
            revision: 1,
            size: 1,
            incarnation: known.incarnation,
            generation: .max
        )
        seen.backups = BackupObservation(store: "/backups")
        seen.backups?.last = last
        seen.backups?.looked = last.time
        return seen
    }
}
