/// Identifies one timeline of a cluster. Each restore, recovery and promotion starts a new one.
package struct TimelineID: Hashable, Sendable, Comparable, CustomStringConvertible {
    package let uid: String
    package let incarnation: Int

    package init(uid: String, incarnation: Int) {
        self.uid = uid
        self.incarnation = incarnation
    }

    package init?(_ text: some StringProtocol) {
        guard let dash = text.lastIndex(of: "-"), dash > text.startIndex,
            let number = Int(text[text.index(after: dash)...]), number > 0
        else { return nil }
        self.init(uid: String(text[..<dash]), incarnation: number)
    }

    /// Also the name of its directory in a backup store.
    package var description: String { "\(uid)-\(incarnation)" }

    package static func < (left: Self, right: Self) -> Bool {
        (left.uid, left.incarnation) < (right.uid, right.incarnation)
    }
}

extension TimelineID: Codable {
    package init(from decoder: any Decoder) throws {
        let value = try decoder.singleValueContainer()
        guard let id = TimelineID(try value.decode(String.self)) else {
            throw DecodingError.dataCorruptedError(in: value, debugDescription: "not a timeline")
        }
        self = id
    }

    package func encode(to encoder: any Encoder) throws {
        var value = encoder.singleValueContainer()
        try value.encode(description)
    }
}

extension [TimelineID] {
    /// The latest timeline of each cluster, which represents its earlier ones too.
    package var lastOfEach: [TimelineID] {
        Dictionary(map { ($0.uid, $0) }) { Swift.max($0, $1) }.values.sorted()
    }
}

/// How far a timeline was saved when a user chose another timeline to replace it.
package struct TimelineEnd: Hashable, Sendable, Codable {
    package var timeline: TimelineID
    package var revision: Int64
    /// The time of its last heartbeat or backup, by its own clock; nil if unknown.
    package var lastSign: Timestamp?
    /// The counter of its last backup, which also rises if that clock is set back.
    package var backups: Int?

    package init(_ timeline: TimelineID, revision: Int64) {
        (self.timeline, self.revision) = (timeline, revision)
    }
}

extension [TimelineEnd] {
    /// With the ends that a parent has recorded of clusters in other stores or under other names.
    package func inheriting(_ recorded: [TimelineEnd]?) -> [TimelineEnd] {
        let uids = Set(map(\.timeline.uid))
        return self + (recorded ?? []).filter { !uids.contains($0.timeline.uid) }
    }
}

/// Why a timeline began, and with which data. Immutable once written.
package struct TimelineOrigin: Hashable, Sendable, Codable {
    /// Earlier releases cannot read a manifest with a cause that they do not know.
    package enum Cause: String, Hashable, Sendable, Codable {
        case empty = "Empty"
        case restore = "Restore"
        /// From a surviving member, whose data the store may lack.
        case recovery = "Recovery"
        case promotion = "Promotion"
        /// From the backups of a cluster with another name.
        case clone = "Clone"
        /// The data of an external etcd, as it was first seen or after it was replaced.
        case external = "External"
    }

    /// A revision of another timeline.
    package struct Parent: Hashable, Sendable, Codable {
        /// As `namespace/name`.
        package var cluster: String
        package var timeline: TimelineID
        /// The full backup from which the revision was restored.
        package var backup: String?
        package var revision: Int64

        package init(cluster: String, timeline: TimelineID, backup: String?, revision: Int64) {
            self.cluster = cluster
            self.timeline = timeline
            self.backup = backup
            self.revision = revision
        }
    }

    package var timeline: TimelineID
    package var cause: Cause
    package var began: Timestamp
    /// The ID of the restore.
    package var restore: String?
    /// Nil for data from a file or URL.
    package var parent: Parent?
    /// True for a recovery whose survivor had exactly the data that the parent timeline saved at
    /// that revision.
    package var matchesParent: Bool?
    /// True for an external etcd that is known to have started from a snapshot, rather than empty.
    package var isFromSnapshot: Bool?
    /// The last revision of the initial data.
    package var dataRevision: Int64 = 0
    /// The revision that its first member started at. The delta log continues from here.
    package var firstRevision: Int64 = 0
    /// True if the initial data's leases were revoked, which deleted their keys.
    package var revokesLeases: Bool?
    /// The timelines of other clusters that this cluster's data has come from.
    package var ancestors: [TimelineID] = []
    /// The timelines of other clusters that this cluster has replaced.
    package var replaces: [TimelineID] = []
    /// The last saved revisions of `replaces` at that time; nil if unknown.
    package var replacedAt: [TimelineEnd]?
    /// Earlier timelines of this cluster that this one does not continue, because the machine was
    /// reverted to a state before them.
    package var skipped: [Int]?
    /// The IDs of completed restores. Each ID may run only once.
    package var restores: [String] = []

    package init(_ timeline: TimelineID, _ cause: Cause, began: Timestamp) {
        self.timeline = timeline
        self.cause = cause
        self.began = began
    }

    /// Whether the initial data can be fetched again, so that the timeline is restorable without a
    /// backup of its own.
    package var isRepeatable: Bool { isRebuild && cause != .recovery }

    /// Whether the operator gave the timeline its data, so that its delta log starts before its
    /// first backup.
    package var isRebuild: Bool { cause != .empty && cause != .external }

    /// Such as `restore undo-1 from revision 12 of 1f2e-1`.
    package var summary: String {
        if cause == .empty { return "started empty" }
        if cause == .external { return "external etcd from revision \(firstRevision)" }
        let name = cause.rawValue.lowercased() + (restore.map { " \($0)" } ?? "")
        guard let parent else { return "\(name) from a snapshot" }
        return "\(name) from revision \(parent.revision) of \(parent.timeline)"
    }
}
