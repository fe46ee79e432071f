/// The observed state of a cluster and the operator's plan.
///
/// The operator reads it back only to validate spec edits and to keep a refused replacement
/// refused, so a lost or stale status cannot endanger the cluster.
package struct ClusterStatus: Hashable, Sendable, Codable {
    /// A one-word summary such as `Running`. Automation should use the conditions.
    package var phase: String
    package var observedGeneration: Int64 = 0
    package var updated = Timestamp(seconds: 0)
    package var conditions: [Condition] = []
    /// etcd's cluster id as lower-case hexadecimal, nil before bootstrap.
    package var clusterID: String?
    /// Starts at 1, and increases with each new timeline (a restore, or a recovery from a
    /// survivor).
    package var incarnation = 1
    /// The leader's name.
    package var leader: String?
    package var revision: Int64?
    /// The size of the largest member database, in bytes.
    package var dbSize: Int64?
    package var version: String?
    package var replicas = 0
    package var readyReplicas = 0
    /// The label selector of the member Pods; nil outside Kubernetes.
    package var selector: String?
    /// The URL of the Service for clients; nil outside Kubernetes.
    package var serviceURL: String?
    /// `dbSize` with a unit, which `kubectl get` cannot add; nil outside Kubernetes.
    package var dbSizeText: String?
    /// `backupStanding`, which `kubectl get` cannot compute; nil outside Kubernetes.
    package var backupText: String?
    /// Client URLs, in the order of the members.
    package var endpoints: [String] = []
    /// Sorted by ordinal.
    package var members: [MemberStatus] = []
    package var plan: PlanStatus?
    /// Nil without a backup store.
    @Shared package var backup: BackupStatus?
    /// The most recent restore, if any.
    @Shared package var restore: RestoreStatus?
    /// The restores that were started, newest first; nil if there are none.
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

    /// Nil if the condition has not been evaluated yet.
    package func condition(_ type: Condition.Kind) -> Condition? {
        conditions.first { $0.type == type }
    }

    /// Sets a condition. `lastTransitionTime` changes only when the status does.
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

package struct BackupStatus: Hashable, Sendable, Codable {
    /// The location of the backup store.
    package var store: String
    package var timeline: String?
    package var count: Int
    /// The name of the newest backup.
    package var last: String?
    package var time: Timestamp?
    package var revision: Int64?
    /// The newest backup's size in the store, in bytes.
    package var size: Int64?
    /// When the next backup is due.
    package var next: Timestamp?
    /// How many backups in a row have failed; nil if the last one succeeded.
    package var failures: Int?
    /// The operation in progress, if any.
    package var underWay: String?
    /// Why there is no backup, or why the last attempt failed.
    package var message: String?
    /// Nil without continuous backup.
    package var log: Log?
    /// Nil if there is no backup.
    package var recoverable: Recoverable?
    /// Nil if no drill has run.
    package var drill: Drill?
    /// Nil without `spec.backup.secondary`. The other fields cover both stores.
    package var secondary: Secondary?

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

    package struct Drill: Hashable, Sendable, Codable {
        /// The start time.
        package var time: Timestamp
        /// What was restored, or why it could not be.
        package var message: String
        /// The time until a temporary member served the restored data; nil if the drill failed.
        package var seconds: Int64?

        package init(time: Timestamp, message: String, seconds: Int64?) {
            self.time = time
            self.message = message
            self.seconds = seconds
        }
    }

    /// The range of revisions that the delta log can restore.
    package struct Log: Hashable, Sendable, Codable {
        /// The first restorable revision.
        package var first: Int64
        /// The last restorable revision.
        package var revision: Int64
        /// All changes up to this time are saved.
        package var time: Timestamp?
        /// Why later changes are not being saved.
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
            /// All changes up to this time are saved.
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

        /// Extends the range with changes saved after a backup.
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

/// The status of `spec.restore`.
package struct RestoreStatus: Hashable, Sendable, Codable {
    package enum Phase: String, CaseIterable, Hashable, Sendable, Codable {
        /// The backup is being fetched. The cluster is unchanged so far.
        case preparing = "Preparing"
        /// The members are stopped and the cluster is being rebuilt.
        case restoring = "Restoring"
        case done = "Done"
        /// The restore failed before it changed anything, and the members keep running.
        case failed = "Failed"
    }

    package var id: String
    package var phase: Phase
    /// The source of the restore, or why it failed.
    package var message: String
    /// When this phase began.
    package var time: Timestamp
    /// The restored revision.
    package var revision: Int64?
    /// The point in time of the restored users, roles and passwords.
    package var authAsOf: Timestamp?
    /// Nil if the leases were kept, or not counted.
    package var revokedLeases: Int64?
    /// The time until the cluster was available again.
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

package struct PlanStatus: Hashable, Sendable, Codable {
    /// The next step, nil when there is nothing to do.
    package var next: String?
    package var reason: String
    package var waitingFor: String?
    package var blockedBy: String?
    /// What a restore would wait for, or give up, if one were requested now.
    package var restoreCaveat: String?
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
