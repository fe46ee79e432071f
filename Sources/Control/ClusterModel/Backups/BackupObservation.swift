package import ClusterAPI

/// What is known of a cluster's backups without asking their store.
package struct BackupObservation: Hashable, Sendable, Codable, JobOutcome {
    package struct Summary: Hashable, Sendable, Codable {
        package var name: String
        package var time: Timestamp
        package var revision: Int64
        /// In bytes, as stored.
        package var size: Int64
        /// The cluster's timeline number when the backup was taken.
        package var incarnation: Int
        /// The generation of the accepted spec when the backup was taken.
        package var generation: Int64
        /// For a requested backup: the UID of the cluster that took it, if that is an earlier one.
        package var uid: String?
        /// For a requested backup: true if it has expired or was deleted.
        package var isGone: Bool?

        package init(
            name: String,
            time: Timestamp,
            revision: Int64,
            size: Int64,
            incarnation: Int,
            generation: Int64
        ) {
            self.name = name
            self.time = time
            self.revision = revision
            self.size = size
            self.incarnation = incarnation
            self.generation = generation
        }
    }

    /// The last pruning of a store that lacks room.
    package struct Room: Hashable, Sendable, Codable {
        /// The generation of the spec whose retention it applied.
        package let generation: Int64
        /// When there is more to prune; nil if there is nothing.
        package let next: Timestamp?

        package init(generation: Int64, next: Timestamp?) {
            (self.generation, self.next) = (generation, next)
        }
    }

    /// A job's evidence that an external etcd no longer has the data of a timeline.
    package struct Divergence: Hashable, Sendable, Codable {
        package let timeline: TimelineID
        package let evidence: String

        package init(from timeline: TimelineID, evidence: String) {
            (self.timeline, self.evidence) = (timeline, evidence)
        }
    }

    /// The store's location, for display.
    package var store: String
    /// With a secondary store, both stores, the primary first. The other fields describe what can
    /// be restored from either.
    package var stores: [StoreObservation]?
    package var count = 0
    /// The newest complete backup in the store.
    package var last: Summary?
    /// When the newest extra backup was taken; see `Backup.isExtra`.
    package var lastExtra: Timestamp?
    /// If `last` is an extra backup, when the newest other was taken.
    package var lastRegular: Timestamp?
    /// True if the last check found that the store has lost all of this timeline.
    package var isEmptied: Bool?
    /// The oldest backup of the same timeline that the delta log continues without a gap.
    package var oldest: Summary?
    /// Backups requested by an `EtcdBackup`, by its name, including those deleted since.
    package var requested: [String: Summary] = [:]
    /// Each user's last attempt at a rewind, by the user's name.
    package var rewinds: [String: RewindStatus]?
    /// The first scheduled time after the latest backup; nil if there is none.
    package var next: Timestamp?
    /// The scheduled time after `next`.
    package var afterNext: Timestamp?
    /// When the last backup attempt began.
    package var tried: Timestamp?
    /// When the whole store was last checked.
    package var looked: Timestamp?
    /// Nothing is known of the store yet, as on a new work volume.
    package var isUnread: Bool { looked == nil && tried == nil && failure == nil && last == nil }
    /// True if the store was replaced by another since then.
    package var isUnchecked: Bool?
    /// The number of consecutive failed attempts.
    package var failures = 0
    /// Why the last backup attempt or store check failed.
    package var failure: String? { didSet { failureKind = nil } }
    package var failureKind: ProblemKind?
    /// True if the last backup failed for lack of space on the disk that stages it.
    package var lacksSpace: Bool?
    /// Why no restore would work, as of the last check: the store or the key is out of reach.
    package var unusable: String?
    /// The ID of the key that the latest backup or the log after it needs, if the spec lacks it.
    package var missingKey: String?
    /// Names the backups that need a key that the spec lacks.
    package var keyWarning: String?
    /// Names the backups from before encryption was turned on.
    package var unencrypted: String?
    /// The last timeline that this operator has claimed in the store, and may write.
    package var claimed: String?
    /// True for a clone without automatic backups whose store has refused that claim.
    package var isReadOnly: Bool?
    package var succession: SuccessionObservation?
    /// The `ClusterRecord.ledgerVersion` that was last stored; nil if the jobs are too old.
    package var ledgerVersion: Int?
    /// Objects in the store that are missing or modified.
    package var problems: [String] = []
    /// Names a file or an object that may be intact but cannot be read, as for lack of permission.
    package var unreadable: String?
    /// Conditions of the store that need attention but do not affect new backups.
    package var warnings: [String] = []
    /// Set while backups are close to the reserve of disk space, at which they stop.
    package var roomWarning: String?
    /// Nil unless a store lacks room.
    package var room: Room?
    /// The former members whose data is in a safety backup, with that backup's name. It was taken
    /// with a quorum and read back from the store, and may have expired since.
    package var savedMembers: [String: String]?
    /// A restore's safety backup has yet to be uploaded.
    package var hasUnsaved = false
    /// The store cannot prevent concurrent writes by two operators.
    package var isUnguarded = false
    /// Describes the job in progress, if any.
    package var underWay: String?
    /// The delta log's progress; nil if none was ever written.
    package var log: LogObservation?
    /// The bytes that the delta log has saved since `last`, without compression.
    package var logSinceLast: Int64?
    /// Describes delta log segments since the last full backup that the store has lost.
    package var logLoss: String?
    /// A gap in the delta log that a full backup closed within the last day.
    package var closedGap: String?
    /// The `LogObservation.need` that the last full backup satisfied.
    package var answered: UInt32?
    package var divergence: Divergence?
    /// A job is writing the delta log.
    package var isFollowed = false
    /// The last attempt to tell the stores of a stop or a start.
    package var stop: StopResult?
    package var drill: DrillObservation?
    /// The first scheduled drill time after the last drill.
    package var nextDrill: Timestamp?
    /// The progress of the running drill, if any.
    package var drilling: String?
    /// `spec.backup.timeZone`, if this host does not know that zone.
    package var unknownZone: String?

    package init(store: String) {
        self.store = store
    }

    var zoneProblem: String? {
        unknownZone.map {
            "time zone \($0) is unknown on this host, so the schedule uses UTC "
                + "(use an IANA name, or install tzdata)"
        }
    }
}

package struct BackupJobRequest: Hashable, Sendable, Codable {
    /// For display.
    package var reason: String
    /// The name of the requesting `EtcdBackup`; nil if the schedule or the operator requested it.
    package var request: String?
    /// `spec.backup.schedule` calls for it.
    package var isScheduled = false
    /// See `Backup.isExtra`.
    package var isExtra: Bool?

    package init(_ reason: String, for request: String? = nil) {
        self.reason = reason
        self.request = request
    }
}

extension BackupObservation {
    /// The last revision to which a timeline's delta log can restore the complete state; nil if
    /// unknown.
    func logEnd(of incarnation: Int) -> Int64? {
        // The log may have a gap, and it does not cover users and roles (safety rule 25). Segments
        // that the store lost do no harm, because the fetched data is compared with the survivor's.
        guard let log, log.incarnation == incarnation, log.isAstray != true,
            logNeeds == nil || logNeeds == logLoss
        else { return nil }
        return max(log.revision, log.saved ?? 0)
    }

    /// Why the delta log needs a new full backup; nil if it does not.
    package var logNeeds: String? {
        guard let log, log.incarnation == last?.incarnation else { return nil }
        return (log.need == answered ? nil : log.needsFull) ?? logLoss
    }
}
