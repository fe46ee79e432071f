/// One history of a cluster. Each restore, recovery and promotion begins another.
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
    /// The last timeline of each cluster, which stands for its earlier ones.
    package var lastOfEach: [TimelineID] {
        Dictionary(map { ($0.uid, $0) }) { Swift.max($0, $1) }.values.sorted()
    }
}

/// How far a timeline had been saved when a person chose another in its place.
package struct TimelineEnd: Hashable, Sendable, Codable {
    package var timeline: TimelineID
    package var revision: Int64

    package init(_ timeline: TimelineID, revision: Int64) {
        (self.timeline, self.revision) = (timeline, revision)
    }
}

/// Why a timeline began, and with which data. It never changes.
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
    }

    /// A revision of another timeline.
    package struct Parent: Hashable, Sendable, Codable {
        /// As `namespace/name`.
        package var cluster: String
        package var timeline: TimelineID
        /// The full backup that the revision was reached from.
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
    /// True for a recovery whose survivor held exactly what the parent has saved at that revision.
    package var matchesParent: Bool?
    /// The last revision of the data that it began with.
    package var dataRevision: Int64 = 0
    /// The revision that its first member started at. The delta log continues from here.
    package var firstRevision: Int64 = 0
    /// True if it began without the leases of that data, and without their keys.
    package var revokesLeases: Bool?
    /// The timelines of other clusters that this cluster's data has come from.
    package var ancestors: [TimelineID] = []
    /// The timelines of other clusters whose place this cluster has taken.
    package var replaces: [TimelineID] = []
    /// How far those were saved at that time; nil if unknown.
    package var replacedAt: [TimelineEnd]?
    /// Earlier incarnations of this cluster that it does not continue, because its machine was
    /// reverted to before them.
    package var skipped: [Int]?
    /// The IDs of the restores that must not run again (safety rule 1, restore once).
    package var restores: [String] = []

    package init(_ timeline: TimelineID, _ cause: Cause, began: Timestamp) {
        self.timeline = timeline
        self.cause = cause
        self.began = began
    }

    /// Its first data can be fetched again, so it needs no backup of its own to be restored.
    package var isRepeatable: Bool { cause != .empty && cause != .recovery }

    /// It began with data, so its delta log starts ahead of its first backup.
    package var isRebuild: Bool { cause != .empty }

    /// Such as `restore undo-1 from revision 12 of 1f2e-1`.
    package var summary: String {
        if cause == .empty { return "started empty" }
        let name = cause.rawValue.lowercased() + (restore.map { " \($0)" } ?? "")
        guard let parent else { return "\(name) from a snapshot" }
        return "\(name) from revision \(parent.revision) of \(parent.timeline)"
    }
}
