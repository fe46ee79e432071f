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

/// Whether the backups are to be restored now, to see whether they can be.
package func drillIsDue(_ seen: Observation) -> Bool {
    guard let backups = seen.backups, seen.spec.backup.drillSchedule != nil,
        backups.drilling == nil, backups.last != nil, !seen.spec.paused,
        case .read(let record) = seen.record, record.phase == .bootstrapped,
        record.desired == .up, record.recovery == nil
    else { return false }
    let now = seen.now.wall
    // Nothing is known of one whose time is still to come: the clock was set back.
    guard let drill = backups.drill, drill.time <= now else { return true }
    if drill.failure != nil {
        // Ten minutes, then twenty, up to a day; what has been saved since may be better.
        let pause = Duration.seconds(min(86_400, 600 << min(drill.failures - 1, 8)))
        let hasNewer = backups.last.map { $0.time > drill.time } ?? false
        if now.since(drill.time) >= (hasNewer ? .seconds(600) : pause) { return true }
    }
    return backups.nextDrill.map { $0 <= now } ?? false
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
    var drillHealth: (status: Condition.Status, reason: String, message: String)? {
        guard let drill = backups?.drill else {
            guard backups != nil, spec.backup.drillSchedule != nil else { return nil }
            return (.unknown, "NoDrill", "no restore drill has run yet")
        }
        if let failure = drill.failure { return (.false, "DrillFailed", failure) }
        return (.true, "DrillPassed", drill.summary)
    }
}
