package import ClusterAPI

/// The metadata that a new cluster inherits from the clusters whose backups it starts from.
package struct InheritedMetadata: Hashable, Sendable, Codable {
    /// The UIDs of the earlier clusters with this name.
    package var uids: [String]
    /// The IDs of the restores that the source has run.
    package var restores: [String]
    /// Clients may have seen this revision.
    package var revision: Int64
    /// The users that the source's operator manages; nil if unknown.
    package var users: [String]?
    /// The ledger of a standby's source; nil if its store has none.
    package var ledger: UserLedger?
    /// The timelines that the new cluster supersedes.
    package var replaces: [TimelineID]?
    /// How far those timelines are backed up.
    package var replacedAt: [TimelineEnd]?
    /// The timelines of other clusters that a standby's source has its data from.
    package var ancestors: [TimelineID]?
    /// The defaults that the new cluster takes over; nil for the current ones.
    package var defaults: ClusterDefaults?

    package init(
        uids: [String] = [],
        restores: [String] = [],
        revision: Int64 = 0,
        users: [String]? = nil
    ) {
        self.uids = uids
        self.restores = restores
        self.revision = revision
        self.users = users
    }
}

extension ClusterRecord {
    /// Records the earlier clusters, and their restores so that none runs again (safety rule 1).
    package mutating func inherit(_ past: InheritedMetadata, at now: Timestamp) {
        let uids = Set((predecessors ?? []) + past.uids).sorted()
        predecessors = uids.isEmpty ? nil : uids
        for id in past.restores where !hasRestored(id) && RestoreOrigin(id: id) == .requested {
            var restore = RestoreRecord(
                id: id,
                begun: now,
                source: "an earlier cluster with this name",
                revision: 0
            )
            if activity.isStandby { restore.source = "the standby's source" }
            restore.isDone = true
            restores = (restores ?? []) + [restore]
        }
    }

    /// Whether the operator of a standby's source, rather than an administrator, manages this user.
    package func sourceManages(user: String) -> Bool {
        inheritance?.users?.contains(user) == true || inheritance?.ledger?.users[user] != nil
    }
}
