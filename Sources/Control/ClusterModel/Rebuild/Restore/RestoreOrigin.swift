package import ClusterAPI

/// Why a restore runs. It is stored in the ID, which is all that earlier agents and jobs keep.
package enum RestoreOrigin: Hashable, Sendable {
    /// `spec.restore` names it.
    case requested
    /// It replaces data that the members have lost.
    case dataLoss
    /// A new cluster continues from the backups of an earlier one with its name.
    case earlierCluster

    package static let earlierClusterID = "former-life"
    private static let dataLossPrefix = "data-loss-"

    init(id: String) {
        if id == Self.earlierClusterID {
            self = .earlierCluster
        } else {
            self = id.hasPrefix(Self.dataLossPrefix) ? .dataLoss : .requested
        }
    }

    /// Each timeline has its own ID.
    package static func dataLossID(incarnation: Int) -> String { "\(dataLossPrefix)\(incarnation)" }

    /// How a new cluster starts without an answer from its store.
    package static let waiver =
        "to start empty without that check, set spec.healing.dataLoss.policy to Never until it runs"

    /// What happens before the restore begins.
    package var preparation: String {
        self == .earlierCluster
            ? "checking the backup store for backups of an earlier cluster with this name; "
                + Self.waiver
            : "fetching the backup"
    }
}

extension ClusterSpec.Restore {
    package var origin: RestoreOrigin { RestoreOrigin(id: id) }
}

extension PreparedRestore {
    package var origin: RestoreOrigin { RestoreOrigin(id: id) }
}

extension RestoreRecord {
    package var origin: RestoreOrigin { RestoreOrigin(id: id) }
}
