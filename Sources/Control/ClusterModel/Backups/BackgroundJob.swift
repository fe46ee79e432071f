package import ClusterAPI

/// Backup work that runs in the background.
package indirect enum BackgroundJob: Hashable, Sendable, Codable {
    /// Take a full backup.
    case take(BackupJobRequest)
    case checkStore
    /// Write the delta log until stopped.
    case writeDeltaLog
    /// Fetch and verify the snapshot of a restore.
    case fetch(ClusterSpec.Restore)
    /// Restore the latest backup into a scratch member.
    case drill
    /// Restore one user's keys to an earlier state.
    case rewind(RewindJobRequest)
    /// Fetch what a standby lacks from its source's store.
    case follow(StandbyFetchRequest)
    /// Store the final writes and the heartbeat of a planned stop, or prepare the start after it.
    case announce(StopJobRequest)

    /// A cluster runs one job of each kind at a time.
    package enum Kind: Hashable, Sendable {
        case upkeep
        case following
        case fetching
        case drilling
        case rewinding
        case announcing
    }

    package var kind: Kind {
        switch self {
        case .take, .checkStore: .upkeep
        case .writeDeltaLog: .following
        case .fetch, .follow: .fetching
        case .drill: .drilling
        case .rewind: .rewinding
        case .announce: .announcing
        }
    }
}

extension BackgroundJob: CustomStringConvertible {
    package var description: String {
        switch self {
        case .take(let order): "take a backup: \(order.reason)"
        case .checkStore: "check the backup store"
        case .writeDeltaLog: "start the delta log"
        case .fetch(let restore): "fetch the snapshot for restore \(restore.id)"
        case .follow: "fetch the changes of the standby's source"
        case .announce(let order) where order.check != nil:
            "check the backup store for a promoted standby"
        case .announce(let order): "tell the backup store that the cluster is \(order.state)"
        case .drill: "run a restore drill"
        case .rewind(let order): "rewind the keys of user \(order.user) (\(order.restore.id))"
        }
    }
}
