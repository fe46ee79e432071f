package import ClusterAPI

/// How the last restore went that was made only to see whether there could be one, as whoever made
/// it has written it down.
package struct DrillObservation: Hashable, Sendable, Codable {
    /// When it was begun.
    package var time: Timestamp
    /// What was restored, for people.
    package var source = ""
    /// From the first byte that was fetched until a member had served all of it, in whole seconds.
    package var took = Duration.zero
    /// Why it failed; nil: it passed.
    package var failure: String?
    /// What the store has is not what was saved.
    package var hasFoundDamage = false
    /// How many have failed in a row.
    package var failures = 0

    package init(time: Timestamp) {
        self.time = time
    }

    /// What one that has passed has shown.
    package var summary: String { "\(source): restored and verified in \(took.approximateText)" }
}

extension Observation {
    /// What the status says of the last drill; nil where there was none.
    var drillStatus: BackupStatus.Drill? {
        guard let drill = backups?.drill else { return nil }
        return BackupStatus.Drill(
            time: drill.time,
            message: drill.failure ?? drill.summary,
            seconds: drill.failure == nil ? drill.took.components.seconds : nil
        )
    }

    /// Whether what can be gone back to was proven to be so; nil where nobody has asked for that.
    var drillHealth: ConditionValue? {
        guard let drill = backups?.drill else {
            guard backups != nil, spec.backup.drillSchedule != nil else { return nil }
            return (.unknown, .noDrill, "no restore drill has run yet")
        }
        if let failure = drill.failure { return (.false, .drillFailed, failure) }
        return (.true, .drillPassed, drill.summary)
    }
}
