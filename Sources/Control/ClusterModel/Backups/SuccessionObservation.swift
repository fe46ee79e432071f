import ClusterAPI

/// How the cluster related to other clusters of the same name at the last store check.
package struct SuccessionObservation: Hashable, Sendable, Codable {
    /// Describes the cluster or timeline that superseded this one; nil if none has.
    package var replacement: String?
    /// The replacement is a later timeline of this same cluster, which its record no longer has.
    package var isReverted = false
    /// Why a new cluster would not get this one's data, although no living cluster has replaced it.
    package var conflict: String?
    /// True if another cluster has replaced this one, whether or not it still exists.
    package var mustShowLife: Bool?
    /// This cluster's highest timeline number in the stores.
    package var lastIncarnation = 0
    /// The `LogObservation.timelinesChange` that the check began with.
    package var change: UInt32?
    /// The backups of earlier clusters that no retention removes; nil if there are none.
    package var leftovers: [Leftover]?

    package struct Leftover: Hashable, Sendable, Codable {
        package let uid: String
        package let count: Int
        package let bytes: Int64
        /// Why they do not expire.
        package let why: String

        package init(uid: String, count: Int, bytes: Int64, why: String) {
            (self.uid, self.count, self.bytes, self.why) = (uid, count, bytes, why)
        }
    }

    package init() {}
}

extension Observation {
    /// A replaced cluster keeps serving and backing up: the promotion may have been a drill.
    package var supersession: String? {
        backups?.succession?.replacement.map { what in
            let effect = "standbys and new clusters do not take this cluster's data"
            return advised("\(what); \(effect)", .takeOverOrDeleteCluster)
        }
    }

    var leftoverWarnings: [String] {
        (backups?.succession?.leftovers ?? []).map { earlier in
            let size = Quantity(bytes: earlier.bytes).rounded
            let what =
                "the store keeps \(counted(earlier.count, "backup")) (\(size)) of the earlier "
                + "cluster \(earlier.uid) for good, because \(earlier.why)"
            return advised(what, .deleteBackupsOfEarlierCluster(uid: earlier.uid))
        }
    }

    var successionWarning: String? {
        backups?.succession?.conflict.map { what in
            let effect = "a new cluster could not restore this one's data as the latest backup"
            return advised("\(effect): \(what)", .takeOverFromOtherCluster)
        }
    }
}

extension ClusterView {
    /// Another cluster may have replaced this one since the last store check.
    ///
    /// - Parameter age: The time since that check.
    package func mayHaveSuccessor(_ backups: BackupObservation, age: Duration) -> Bool {
        guard age >= .seconds(backups.failure == nil ? 5 : 60) else { return false }
        if let change = backups.log?.timelinesChange, change != backups.succession?.change {
            return true
        }
        guard let since = seen.quorumSince, voters.hasQuorum else { return false }
        return age > elapsed(since: since) && elapsed(since: since) < .seconds(60)
    }
}
