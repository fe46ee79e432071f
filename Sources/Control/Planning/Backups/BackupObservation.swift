package import ClusterAPI

/// What is known of a cluster's backups without asking their store.
package struct BackupObservation: Hashable, Sendable, Codable {
    /// A backup, in short.
    package struct Summary: Hashable, Sendable, Codable {
        package var name: String
        package var time: Timestamp
        package var revision: Int64
        /// Bytes that it takes in the store.
        package var size: Int64
        /// The cluster's when it was taken.
        package var incarnation: Int
        /// The same of the spec that was accepted then.
        package var generation: Int64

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

    /// Where they are, for people.
    package var store: String
    /// With a secondary store, both stores, the primary first. The other fields describe what can
    /// be restored from either.
    package var stores: [StoreObservation]?
    package var count = 0
    /// The newest that the store had whole.
    package var last: Summary?
    /// The oldest of the same timeline that the delta log continues without a gap.
    package var oldest: Summary?
    /// Those that an `EtcdBackup` asked for, by its name; also when they are gone by now.
    package var requested: [String: Summary] = [:]
    /// Each user's last attempt at a rewind, by the user's name.
    package var rewinds: [String: RewindStatus]?
    /// The first time after the last one that the schedule names; nil where there is none.
    package var next: Timestamp?
    /// The time after that.
    package var afterNext: Timestamp?
    /// When the last try was begun.
    package var tried: Timestamp?
    /// When all of the store was last looked at.
    package var looked: Timestamp?
    /// How many tries in a row have failed.
    package var failures = 0
    /// Why the last try or look failed.
    package var failure: String?
    /// True if the last backup failed for lack of space on the disk that stages it.
    package var lacksSpace: Bool?
    /// Why no restore would work, as of the last check: the store or the key is out of reach.
    package var unusable: String?
    /// The ID of the key that the latest backup needs, if the spec no longer has it.
    package var missingKey: String?
    /// The last timeline that this operator has claimed in the store, and may write.
    package var claimed: String?
    package var succession: SuccessionObservation?
    /// The `ClusterRecord.ledgerVersion` that was last stored; nil if the jobs are too old.
    package var ledgerVersion: Int?
    /// What the store has lost or changed.
    package var problems: [String] = []
    /// Conditions of the store that need attention but do not affect new backups.
    package var warnings: [String] = []
    /// What a restore replaced is still waiting to be stored.
    package var hasUnsaved = false
    /// Nothing keeps two operators from writing to the store at once.
    package var isUnguarded = false
    /// What is being done, while something is.
    package var underWay: String?
    /// How far the delta log is; nil where none was ever written.
    package var log: LogObservation?
    /// What the store has lost of the log since the last full backup.
    package var logLoss: String?
    /// A gap in the delta log that a full backup closed within the last day.
    package var closedGap: String?
    /// The need of the log (`LogObservation.need`) that the last full backup has met.
    package var answered: UInt32?
    /// A job is writing the delta log.
    package var isFollowed = false
    /// The last attempt to tell the stores of a stop or a start.
    package var stop: StopResult?
    /// The last restore that was only made to see whether there could be one.
    package var drill: DrillObservation?
    /// The first time after it that the schedule of those names.
    package var nextDrill: Timestamp?
    /// What the present one does, while there is one.
    package var drilling: String?
    /// `spec.backup.timeZone`, where this machine does not know it.
    package var unknownZone: String?

    package init(store: String) {
        self.store = store
    }

    var zoneProblem: String? {
        unknownZone.map {
            "time zone \($0) is unknown on this host, so the schedule uses UTC (install tzdata)"
        }
    }
}

/// A backup that is to be taken now.
package struct BackupOrder: Hashable, Sendable, Codable {
    /// Why, for people.
    package var reason: String
    /// The `EtcdBackup` that asks for it; nil: the schedule does, or the operator.
    package var request: String?
    /// `spec.backup.schedule` calls for it.
    package var isScheduled = false

    package init(_ reason: String, for request: String? = nil) {
        self.reason = reason
        self.request = request
    }
}

extension BackupObservation {
    /// The last revision that the log of one of the cluster's lives brings back with all that there
    /// was at it; nil if that is unknown.
    func logEnd(of incarnation: Int) -> Int64? {
        // The log may have a hole, and of users and roles it does not tell (safety rule 25). What
        // the store has lost does no harm: what is fetched is compared with the survivor.
        guard let log, log.incarnation == incarnation, log.isAstray != true,
            logNeeds == nil || logNeeds == logLoss
        else { return nil }
        return max(log.revision, log.saved ?? 0)
    }

    /// Why the delta log needs a new full backup; nil if it does not.
    var logNeeds: String? {
        guard let log, log.incarnation == last?.incarnation else { return nil }
        return (log.need == answered ? nil : log.needsFull) ?? logLoss
    }
}
