package import ClusterAPI

/// The progress of saving the cluster's last writes for `replicas: 0`, `down`, `--stop-on-exit` or
/// a deletion.
///
/// Nothing keeps clients from writing until the members exit. So the last writes are read from a
/// stopped member's database, and appended to the delta log.
package struct PlannedStop: Hashable, Sendable, Codable {
    package enum Stage: String, Hashable, Sendable, Codable {
        /// The members serve, while the delta log is flushed or a full backup is taken.
        case flushing
        /// The members exit, and their databases are read.
        case stopping
        /// A job stores the last writes, and the last heartbeat.
        case saving
        case ended
        /// The cluster is to run again, and the stores may still say that it has stopped.
        case withdrawing
    }

    package var stage = Stage.flushing
    /// Identifies this stop. No time limit depends on it.
    package var began: Timestamp
    package var incarnation: Int
    package var isDeletion = false
    /// `BackupObservation.tried` when the stop began.
    package var earlierAttempt: Timestamp?
    /// The members that may have been running when a quorum last served; nil if none served.
    package var lastRunning: [String]?
    /// The members that had a CORRUPT alarm then.
    package var suspects: [String] = []
    @Shared package var lastWrites: LastWrites?
    /// Why an ended stop may have left writes unsaved.
    package var problem: String?
    /// Set while a start waits for a `StartCheck`, which it identifies.
    package var startAsked: Timestamp?
    /// The standby that was promoted from this stop. It keeps the cluster stopped until a takeover.
    package var successor: PromotedStandby?

    package init(began: Timestamp, incarnation: Int) {
        (self.began, self.incarnation) = (began, incarnation)
    }

    /// On Kubernetes, the members' Pods must stay.
    package var readsMembers: Bool { stage == .flushing || stage == .stopping }

    /// Whether a store may say that the cluster has stopped with all its writes saved.
    package var mayBeReportedClean: Bool {
        guard let lastWrites, stage == .saving || stage == .ended else { return false }
        return lastWrites.doubt == nil
    }

    /// What the stores have yet to be told or asked.
    package var order: StopJobRequest? {
        if let startAsked {
            var check = StopJobRequest(.starting, began: began, lastWrites)
            check.check = StartCheck(asked: startAsked, known: successor)
            return check
        }
        return switch stage {
        case .saving: StopJobRequest(isDeletion ? .deleted : .stopped, began: began, lastWrites)
        case .withdrawing: StopJobRequest(.starting, began: began, nil)
        case .flushing, .stopping, .ended: nil
        }
    }

    package func moved(to stage: Stage) -> PlannedStop {
        var next = self
        (next.stage, next.startAsked) = (stage, nil)
        if stage == .withdrawing { next.successor = nil }
        return next
    }

    var summary: String {
        if startAsked != nil { return "check the backup store for a promoted standby" }
        return switch stage {
        case .flushing: "back up the latest writes"
        case .stopping: "prepare to stop the members"
        case .saving: "save the last writes"
        case .ended: "complete the stop"
        case .withdrawing: "prepare to start the members"
        }
    }
}

package struct PromotedStandby: Hashable, Sendable, Codable {
    /// As `namespace/name`.
    package let cluster: String
    /// Its first timeline.
    package let timeline: TimelineID

    package init(cluster: String, timeline: TimelineID) {
        (self.cluster, self.timeline) = (cluster, timeline)
    }
}

/// Asks the backup stores whether a standby was promoted from a stop.
package struct StartCheck: Hashable, Sendable, Codable {
    /// Keeps an earlier start's result from answering this one.
    package let asked: Timestamp
    /// What an earlier check has found. It counts even if no store responds.
    package let known: PromotedStandby?
}

/// A request for a job to record a stop, or the start after one, in the backup stores.
package struct StopJobRequest: Hashable, Sendable, Codable {
    package enum State: String, Hashable, Sendable, Codable {
        case stopped, deleted, starting
    }

    package var state: State
    /// `PlannedStop.began`; nil for a deletion on Kubernetes, which the record does not show.
    package var began: Timestamp?
    @Shared package var lastWrites: LastWrites?
    /// If set, the job only reads the stores.
    package var check: StartCheck?

    package init(_ state: State, began: Timestamp?, _ lastWrites: LastWrites?) {
        (self.state, self.began) = (state, began)
        self.lastWrites = lastWrites
    }
}

package struct StopResult: Hashable, Sendable, Codable {
    package var order: StopJobRequest
    /// Nil if the request succeeded in every store.
    package var problem: String?
    /// Another attempt would change nothing.
    package var isFinal: Bool
    /// What a `StartCheck` has found.
    package var successor: PromotedStandby?

    package init(_ order: StopJobRequest, problem: String?, isFinal: Bool) {
        (self.order, self.problem, self.isFinal) = (order, problem, isFinal)
    }
}

extension ClusterRecord {
    /// `down`, a deletion or `replicas: 0` asks for the members to stop, or a stop has begun.
    package var isMeantToStop: Bool {
        desired != .up || accepted.spec.replicas == 0 && activity.permits(.shutdown)
            || (plannedStop?.stage ?? .withdrawing) != .withdrawing
    }

    /// A warning for an EtcdCluster that Kubernetes has deleted, whose Pods terminate without a
    /// planned stop. Nil if an earlier stop has saved everything, or backups are not automatic.
    package var deletionWarning: String? {
        guard activity.hasBootstrapped, accepted.spec.backup.isAutomatic else { return nil }
        if let stop = plannedStop, stop.incarnation == incarnation, stop.stage == .ended,
            stop.problem == nil
        {
            return nil
        }
        return "the last writes may not be backed up: \(cluster) was deleted before a stop had "
            + "saved them; to save them from its PVCs, apply it again and then scale it to 0"
    }
}

extension ClusterSpec.Backup {
    /// A backup schedule or the delta log is enabled.
    package var isAutomatic: Bool { store.isThere && (continuous.isEnabled || schedule != nil) }
}
