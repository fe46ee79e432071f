import ClusterAPI
package import Planning

/// A user's command for one cluster, independent of its spec.
package enum ClusterCommand: String, Hashable, Sendable, Codable {
    case down
    case up
    case delete
}

extension ClusterRecord {
    /// Applies a command. No command cancels a deletion; only declaring the cluster again does.
    package mutating func order(_ command: ClusterCommand) throws(OperatorError) {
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
        if !permits(.shutdown), command != .up {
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
