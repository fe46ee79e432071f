/// What the operator last saw and intends, for people and scripts.
///
/// It only decides whether a spec edit is refused, and that a refused replacement stays refused.
/// So a status may be lost or out of date without endangering the cluster.
package struct ClusterStatus: Hashable, Sendable, Codable {
    /// One word for people (`Running`, `Bootstrapping`, ...); programs read the conditions.
    package var phase: String
    /// The generation of the spec that this status speaks of.
    package var observedGeneration: Int64 = 0
    package var updated = Timestamp(seconds: 0)
    package var conditions: [Condition] = []
    /// etcd's cluster id as lower-case hexadecimal, nil before bootstrap.
    package var clusterID: String?
    /// Counts the times this cluster was built anew from a backup or survivor; starts with 1.
    package var incarnation = 1
    /// The name of the leading member.
    package var leader: String?
    package var revision: Int64?
    /// Bytes of the largest member's database.
    package var dbSize: Int64?
    /// The etcd version the cluster agreed on.
    package var version: String?
    package var replicas = 0
    package var readyReplicas = 0
    /// The label selector of the member Pods; nil outside Kubernetes.
    package var selector: String?
    /// The URL of the Service for clients; nil outside Kubernetes.
    package var serviceURL: String?
    /// `dbSize` with a unit, which `kubectl get` cannot add; nil outside Kubernetes.
    package var dbSizeText: String?
    /// Client URLs, in the order of the members.
    package var endpoints: [String] = []
    /// In the order of their ordinals.
    package var members: [MemberStatus] = []
    package var plan: PlanStatus?
    /// Nil where the spec names no store.
    @Shared package var backup: BackupStatus?
    /// The last restore; nil where there was none.
    @Shared package var restore: RestoreStatus?
    /// Those that were begun, newest first; nil where there was none.
    package var restores: [RestoreStatus]?
    /// The warnings that `validate` gives for the spec; nil if there are none.
    package var warnings: [String]?
    /// Nil if the cluster was never recovered from a lost majority or a total loss.
    @Shared package var lastDataLoss: DataLossStatus?
    /// Nil if the cluster uses no TLS.
    @Shared package var tls: TLSStatus?
    /// Nil while unknown, and if the cluster uses neither authentication nor TLS.
    package var auth: AuthStatus?
    /// Nil unless a StatefulSet is being adopted, or `spec.adopt` still names one.
    @Shared package var adoption: AdoptionStatus?
    /// Nil unless the cluster is a standby.
    @Shared package var standby: StandbyStatus?
    /// Nil unless a user is asking to replace a member.
    package var replacement: ReplacementStatus?

    package init(phase: String = "Pending") {
        self.phase = phase
    }

    /// The condition of a type, nil when the operator has not judged it yet.
    package func condition(_ type: Condition.Kind) -> Condition? {
        conditions.first { $0.type == type }
    }

    /// Records a judgement. The transition time moves only when the verdict changes, so that it
    /// says since when the condition holds, not when it was last looked at.
    package mutating func set(
        _ type: Condition.Kind,
        _ status: Condition.Status,
        reason: String,
        message: String,
        at now: Timestamp
    ) {
        let old = condition(type)
        let new = Condition(
            type: type,
            status: status,
            reason: reason,
            message: message,
            lastTransitionTime: old?.status == status ? old?.lastTransitionTime ?? now : now,
            observedGeneration: observedGeneration
        )
        if let index = conditions.firstIndex(where: { $0.type == type }) {
            conditions[index] = new
        } else {
            conditions.append(new)
        }
    }
}

/// What is known of a cluster's backups.
package struct BackupStatus: Hashable, Sendable, Codable {
    /// Where they are.
    package var store: String
    package var timeline: String?
    /// How many there are.
    package var count: Int
    /// The newest.
    package var last: String?
    package var time: Timestamp?
    package var revision: Int64?
    /// Bytes that it takes in the store.
    package var size: Int64?
    /// When the next one is due.
    package var next: Timestamp?
    /// What is being done, while something is.
    package var underWay: String?
    /// Why there is none, or the last try had no success.
    package var message: String?
    /// Nil where changes are not saved between full backups.
    package var log: Log?
    /// Nil where there is no backup.
    package var recoverable: Recoverable?
    /// Nil where nobody has made any.
    package var drill: Drill?
    /// Nil without `spec.backup.secondary`. The other fields cover both stores.
    package var secondary: Secondary?

    /// The secondary backup store.
    package struct Secondary: Hashable, Sendable, Codable {
        package var store: String
        package var count = 0
        /// The name and start time of its newest backup.
        package var last: String?
        package var time: Timestamp?
        /// The time of the oldest backup or segment that it still has to receive.
        package var behindSince: Timestamp?
        /// Why it cannot be read or written.
        package var message: String?

        package init(store: String) {
            self.store = store
        }
    }

    /// The last restore that was made only to see whether there could be one.
    package struct Drill: Hashable, Sendable, Codable {
        /// When it was begun.
        package var time: Timestamp
        /// What was restored, or why it could not be.
        package var message: String
        /// How long it took until a member had served what was saved; nil where it failed.
        package var seconds: Int64?

        package init(time: Timestamp, message: String, seconds: Int64?) {
            self.time = time
            self.message = message
            self.seconds = seconds
        }
    }

    /// What can be gone back to besides full backups.
    package struct Log: Hashable, Sendable, Codable {
        /// Every revision from this one on.
        package var first: Int64
        /// To this one.
        package var revision: Int64
        /// All that there was at this time is saved.
        package var time: Timestamp?
        /// What keeps later changes from being saved.
        package var message: String?

        package init(first: Int64, revision: Int64, time: Timestamp?, message: String?) {
            self.first = first
            self.revision = revision
            self.time = time
            self.message = message
        }
    }

    /// A range of one timeline in which every revision and every time can be restored.
    package struct Recoverable: Hashable, Sendable, Codable {
        package struct Point: Hashable, Sendable, Codable {
            package var revision: Int64
            /// All that there was at this time is saved.
            package var time: Timestamp

            package init(revision: Int64, time: Timestamp) {
                self.revision = revision
                self.time = time
            }
        }

        package var from: Point
        package var to: Point

        package init(from: Point, to: Point) {
            self.from = from
            self.to = to
        }

        /// Takes note of what was saved after a backup.
        package mutating func extend(to revision: Int64, _ time: Timestamp?) {
            to.revision = max(to.revision, revision)
            to.time = max(to.time, time ?? to.time)
        }

        /// Rounded inwards, so that the times can still be restored. Unchanged if the range holds
        /// no whole second.
        package var inWholeSeconds: Recoverable {
            var rounded = self
            rounded.from.time = Timestamp(seconds: from.time.seconds)
            if rounded.from.time < from.time {
                rounded.from.time = rounded.from.time.advanced(by: .seconds(1))
            }
            rounded.to.time = Timestamp(seconds: to.time.seconds)
            return rounded.from.time <= rounded.to.time ? rounded : self
        }
    }

    package init(store: String) {
        self.store = store
        count = 0
    }
}

extension BackupStatus.Recoverable: CustomStringConvertible {
    /// `revision 7 (2026-11-22T10:15:00Z) to 120 (2026-11-22T11:30:00Z)`
    package var description: String {
        func text(_ point: Point) -> String { "\(point.revision) (\(point.time))" }
        let shown = inWholeSeconds
        return "revision \(text(shown.from))\(from == to ? "" : " to \(text(shown.to))")"
    }
}

/// What became of `spec.restore`.
package struct RestoreStatus: Hashable, Sendable, Codable {
    package enum Phase: String, CaseIterable, Hashable, Sendable, Codable {
        /// The backup is fetched; nothing has changed yet.
        case preparing = "Preparing"
        /// The members are stopped, and the cluster is built anew.
        case restoring = "Restoring"
        case done = "Done"
        /// It was not begun, and the members run on as before.
        case failed = "Failed"
    }

    package var id: String
    package var phase: Phase
    /// Where it came from, or why it failed.
    package var message: String
    /// Since when.
    package var time: Timestamp
    /// What the cluster went on from.
    package var revision: Int64?
    /// When that was taken: users, roles and passwords are what they were then.
    package var authAsOf: Timestamp?
    /// Nil if the leases were kept, or not counted.
    package var revokedLeases: Int64?
    /// How long it took until the cluster served again.
    package var seconds: Int64?

    package init(
        id: String,
        phase: Phase,
        message: String,
        time: Timestamp,
        revision: Int64? = nil
    ) {
        self.id = id
        self.phase = phase
        self.message = message
        self.time = time
        self.revision = revision
    }
}

/// What the operator will do next and why not sooner.
package struct PlanStatus: Hashable, Sendable, Codable {
    /// The next step, nil when there is nothing to do.
    package var next: String?
    package var reason: String
    package var waitingFor: String?
    package var blockedBy: String?
    /// Backup jobs that are due; nil if none is.
    package var jobs: [String]?
    /// Changes to Pods and PVCs that are planned and not complete; nil if there are none.
    package var objects: [String]?

    package init(
        next: String? = nil,
        reason: String,
        waitingFor: String? = nil,
        blockedBy: String? = nil
    ) {
        self.next = next
        self.reason = reason
        self.waitingFor = waitingFor
        self.blockedBy = blockedBy
    }
}
