package import ClusterAPI

/// The result of the last restore drill, as the drill job recorded it.
package struct DrillObservation: Hashable, Sendable, Codable, JobOutcome {
    /// When the drill began.
    package var time: Timestamp
    /// The restored backup, for display.
    package var source = ""
    /// From the first fetched byte until a member had served all data, in whole seconds.
    package var took = Duration.zero
    /// Nil if the drill passed.
    package var failure: String? { didSet { failureKind = nil } }
    package var failureKind: ProblemKind?
    /// The stored data differs from what was backed up.
    package var hasFoundDamage = false
    /// The number of consecutive failed drills.
    package var failures = 0

    package init(time: Timestamp) {
        self.time = time
    }

    /// Describes a drill that passed.
    package var summary: String { "\(source): restored and verified in \(took.approximateText)" }
}

extension Observation {
    var drillStatus: BackupStatus.Drill? {
        guard let drill = backups?.drill else { return nil }
        return BackupStatus.Drill(
            time: drill.time,
            message: drill.failure ?? drill.summary,
            seconds: drill.failure == nil ? drill.took.components.seconds : nil
        )
    }

    /// The condition that reports the last drill's result; nil if no drill was run or scheduled.
    var drillHealth: ConditionValue? {
        guard let drill = backups?.drill else {
            guard backups != nil, spec.backup.drillSchedule != nil else { return nil }
            return (.unknown, .noDrill, "no restore drill has run yet")
        }
        if let failure = drill.failure { return (.false, .drillFailed, failure) }
        return (.true, .drillPassed, drill.summary)
    }
}
