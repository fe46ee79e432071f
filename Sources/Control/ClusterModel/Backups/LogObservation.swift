package import ClusterAPI

/// The progress of a cluster's delta log, as its writer last recorded it.
package struct LogObservation: Hashable, Sendable, Codable {
    /// The cluster's timeline number when the log began.
    package var incarnation: Int
    /// Every revision from this one on can be restored.
    package var first: Int64
    /// The last revision in the store.
    package var revision: Int64
    /// The store's location, for display; nil in files from earlier releases.
    package var store: String?
    /// The last saved revision, whether in the store or spooled on this host.
    package var saved: Int64?
    /// The size of the timeline's segments so far, without compression.
    package var bytes: Int64?
    /// The cluster reverted to an earlier state without a restore, so the log has diverged from it.
    package var isAstray: Bool?
    /// Everything that the cluster held at this time is in the store.
    package var time: Timestamp?
    /// The read that established `time`; nil in files from earlier releases.
    package var read: Read?
    /// Nil before the writer's first read, and if the writer is of an earlier release.
    package var sampled: SampledSpan?
    /// Why the spooled segments are not uploaded.
    package var failure: String?
    package var authRevision: UInt64?
    /// The last check that found the cluster's users and roles equal to a stored copy.
    package var users: UsersCheck?
    /// True while the writer copies users and roles that have changed.
    package var isSavingUsers: Bool?
    /// The last revision that each encryption key was used for, by the key's ID.
    package var keys: [String: Int64]?
    /// Why a full backup is needed.
    package var needsFull: String?
    /// Identifies this occurrence of `needsFull`. A time would not do, as clocks can be set back.
    package var need: UInt32?
    /// `PlannedStop.began` of the last stop that the log was flushed for.
    package var flushedFor: Timestamp?
    /// Why revisions are missing between the saved ones and the full backup from which the log
    /// resumed.
    package var gap: String?
    /// When the gap was found.
    package var gapTime: Timestamp?
    /// With two stores, the state of each, the primary first. The other fields then count a segment
    /// as stored once either store has it.
    package var uploads: [Upload]?
    /// Changes when the writer sees new timelines in a store, which calls for a store check.
    package var timelinesChange: UInt32?

    /// How uploads to one of two stores are going.
    package struct Upload: Hashable, Sendable, Codable {
        package var failure: String?
        /// When the store last began to fail, or recovered.
        package var changed: Timestamp?

        package init() {}
    }

    /// At this revision and time, the cluster had no later users and roles.
    package struct UsersCheck: Hashable, Sendable, Codable, Comparable {
        package let authRevision: UInt64
        package let revision: Int64
        package let time: Timestamp

        package init(authRevision: UInt64, revision: Int64, time: Timestamp) {
            (self.authRevision, self.revision, self.time) = (authRevision, revision, time)
        }

        package static func < (left: Self, right: Self) -> Bool {
            (left.authRevision, left.revision, left.time)
                < (right.authRevision, right.revision, right.time)
        }
    }

    /// A linearizable read. A member that has this revision has everything committed before this
    /// Raft term began.
    package struct Read: Hashable, Sendable, Codable {
        package var revision: Int64
        package var term: UInt64

        package init(revision: Int64, term: UInt64) {
            self.revision = revision
            self.term = term
        }
    }

    package init(incarnation: Int, first: Int64, revision: Int64) {
        self.incarnation = incarnation
        self.first = first
        self.revision = revision
    }

    /// The gap, if it was found within the last day.
    func gap(at now: Timestamp) -> String? {
        guard let gapTime, now.since(gapTime) < .seconds(86_400) else { return nil }
        return gap
    }
}

extension ClusterView {
    /// The delta log has no writer, and has a full backup or the timeline's origin to start from.
    package var isDeltaLogDue: Bool {
        guard let backups = seen.backups, spec.backup.continuous.isEnabled, !backups.isFollowed,
            permits(.backups)
        else { return false }
        let hasOrigin = record.origin?.isRebuild == true && backups.claimed == record.timelineName
        guard hasOrigin || backups.last?.incarnation == record.incarnation else { return false }
        // Once a diverged cluster reached the log's revision, two histories would look like one.
        if let log = backups.log, log.incarnation == record.incarnation, log.isAstray == true {
            return false
        }
        return backups.logNeeds == nil && voters.hasQuorum
    }
}
