import ClusterAPI
import Planning

/// What a user orders for one cluster, beside its spec.
package enum ClusterCommand: String, Hashable, Sendable, Codable {
    case down
    case up
    case delete
}

extension ClusterRecord {
    /// Takes an order in. A deletion is not taken back unless a file declares the
    /// cluster again.
    mutating func order(_ command: ClusterCommand) throws(OperatorError) {
        if desired == .deleted, command != .delete {
            throw OperatorError(
                .refused,
                "\(cluster) is being deleted",
                remedy: "wait for it to finish; the data will be in the state directory's trash"
            )
        }
        if accepted.spec.paused {
            throw OperatorError(
                .refused,
                "\(cluster) is paused",
                remedy: "set spec.paused to false first"
            )
        }
        if isAdopting, command != .up {
            throw OperatorError(
                .refused,
                "\(cluster) is being adopted, and its unmanaged members would lose quorum",
                remedy: "wait for the adoption to finish "
                    + "(`etcd-operator rollout status \(cluster.argument)`)"
            )
        }
        switch command {
        case .down: want(.down)
        case .up: want(.up)
        case .delete: want(.deleted)
        }
    }
}
