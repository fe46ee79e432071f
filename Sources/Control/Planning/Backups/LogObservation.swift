package import ClusterAPI

/// How far a cluster's delta log is, as whoever writes it has last written down.
package struct LogObservation: Hashable, Sendable, Codable {
    /// The cluster's, when the log began.
    package var incarnation: Int
    /// From this revision on every one can be reached.
    package var first: Int64
    /// The last one that the store has.
    package var revision: Int64
    /// That store, for people; nil in files of before it was kept.
    package var store: String?
    /// The last revision that is saved, in the store or waiting for it on this machine.
    package var saved: Int64?
    /// The cluster went back to an earlier state by itself, so that the log tells of a history that
    /// it does not have.
    package var isAstray: Bool?
    /// All that the cluster held at this time is in the store.
    package var time: Timestamp?
    /// The read of the cluster that this is known by; nil in files of before it was kept.
    package var read: Read?
    /// Nil before the writer's first read, and if the writer is of an earlier release.
    package var sampled: SampledSpan?
    /// Why the store does not have what is waiting for it.
    package var failure: String?
    /// etcd's count of changes of users and roles.
    package var authRevision: UInt64?
    /// The last check that found users and roles which a store has.
    package var users: UsersCheck?
    /// True while the writer copies users and roles that have changed.
    package var isSavingUsers: Bool?
    /// Why a full backup is needed.
    package var needsFull: String?
    /// Tells that need from others: clocks may be set back.
    package var need: UInt32?
    /// `PlannedStop.began` of the last stop that the log was flushed for.
    package var flushedFor: Timestamp?
    /// Why revisions are missing between what was saved and the full backup that the log has gone
    /// on with.
    package var gap: String?
    /// When that was found.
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

    /// A linearizable read. Whoever has this revision has all that was committed before this term
    /// of Raft's began.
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

    /// The gap, as long as it is news.
    func gap(at now: Timestamp) -> String? {
        guard let gapTime, now.since(gapTime) < .seconds(86_400) else { return nil }
        return gap
    }
}
