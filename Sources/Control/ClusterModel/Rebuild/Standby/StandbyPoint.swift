package import ClusterAPI

/// Identifies a standby's data: a full backup of the source, and the delta log up to a revision.
package struct StandbyPoint: Hashable, Sendable, Codable {
    /// The source, as `namespace/name`.
    package var source: String
    package var uid: String
    package var incarnation: Int
    package var backup: String
    package var backupTime: Timestamp
    /// The data's auth revision; nil if the source reports none (etcd 3.4).
    package var authRevision: UInt64?
    /// The delta log has diverged from the backup, and must not be applied to it.
    package var isDetached = false
    /// The source has changed users or roles since this point.
    package var hasOldUsers = false
    package var revision: Int64
    /// When the source saved `revision`.
    package var time: Timestamp
    /// Carries `StagedData.size` from a member's volume to the operator, and is nil elsewhere.
    package var size: Int64?

    package init(
        source: String,
        uid: String,
        incarnation: Int,
        backup: String,
        revision: Int64,
        time: Timestamp
    ) {
        self.source = source
        self.uid = uid
        self.incarnation = incarnation
        self.backup = backup
        backupTime = time
        self.revision = revision
        self.time = time
    }

    package var timeline: TimelineID { TimelineID(uid: uid, incarnation: incarnation) }
}

/// A request to fetch what a standby lacks. All times are by the operator's clock.
package struct StandbyFetchRequest: Hashable, Sendable, Codable {
    /// The job's progress while it is not known to have anything to download.
    package static let listing = "listing the source's backups"

    /// Nil if the standby has no data.
    package var staged: StandbyPoint?
    /// `StagedData.at`. The result is void once that has changed.
    package var stagedAt: Timestamp
    package var asked: Timestamp
    /// Carries the time of the last sync from one result to the next.
    package var synced: Timestamp?
    /// Carries over the last result's source state, in case the store cannot be read.
    package var source: SourceState?
    /// `asked` by the operator's monotonic clock, in milliseconds.
    package var uptime: Int64?
    /// `StagedData.since`. The uptimes of two operators cannot be compared.
    package var operatorSince: Timestamp?
    /// A promotion waits for the result.
    package var isFinal = false

    package init(staged: StandbyPoint?, stagedAt: Timestamp, asked: Timestamp) {
        self.staged = staged
        self.stagedAt = stagedAt
        self.asked = asked
    }
}

/// What a standby knows of its source, from the source's heartbeats and backups.
package struct SourceState: Hashable, Sendable, Codable {
    /// How long after it is due a word of the source may arrive.
    package static let grace = Duration.seconds(30)

    /// The time of the source's last word that the standby has all of, by the standby's clock.
    package var behindSince: Timestamp?
    /// The same by the source's clock.
    package var lastWord: Timestamp?
    /// The longest time between two words of a working source; nil if it states none.
    package var intervalSeconds: Int64?
    /// Why the store cannot be relied on.
    package var problem: String?
    /// The source has stopped at this revision, and the standby has all that it had then.
    package var finalRevision: Int64?

    package init() {}

    /// Whether a word of this age should have been followed by another.
    package func isOverdue(after age: Duration) -> Bool {
        intervalSeconds.map { age > .seconds($0) + Self.grace } ?? false
    }
}

/// What was fetched for a `StandbyFetchRequest`. It is part of a `PreparedRestore`, which names the
/// file.
package struct StandbyUpdate: Hashable, Sendable, Codable {
    package var order: StandbyFetchRequest
    /// The standby's data with the file applied; nil if nothing was fetched.
    package var point: StandbyPoint?
    /// The file is a snapshot, which replaces the data. Otherwise it is a delta log segment.
    package var isSnapshot = false
    /// The store had nothing beyond `point`.
    package var isComplete = false
    /// Why the standby cannot follow some of the store's data.
    package var warning: String?
    /// What a user should know before a promotion, although the standby follows.
    package var caveats: [Caveat]?
    /// For the data with the file applied.
    package var source: SourceState?

    package init(_ order: StandbyFetchRequest) {
        self.order = order
        source = order.source
    }
}

/// What this operator last found on a standby's volume. A new operator checks again.
package struct StagedData: Hashable, Sendable {
    /// Nil if there is no data.
    package var point: StandbyPoint?
    /// The size of the database file in bytes; nil if unknown.
    package var size: Int64?
    /// When this operator first checked the volume.
    package let since: Timestamp
    /// When the last step ended.
    package var at: Timestamp
    /// When the data was last checked for damage; nil if it must be, because a step has failed.
    package var checked: Timestamp?
    /// When an update was last applied.
    package var updated: Timestamp?
    /// When the last complete sync started.
    package var synced: Timestamp?
    /// The last failure and the number in a row, until an update succeeds.
    package var failure: String?
    package var failures = 0
    /// The reserved seeds whose data is the same: it was copied, and has had every update since.
    package var copies: [String] = []
    /// Why and when the copies last fell out of sync; nil once they are in sync.
    package var copyFailure: String?
    package var copyFailedAt: Timestamp?

    package init(at: Timestamp) {
        (self.at, since) = (at, at)
    }
}
