package enum Role: Hashable, Sendable {
    case follower
    /// Runs a pre-vote, without raising its term.
    case preCandidate
    case candidate
    case leader
}

extension Role: CustomStringConvertible {
    /// etcd's name, `StateLeader` and so on.
    package var description: String {
        switch self {
        case .follower: "StateFollower"
        case .preCandidate: "StatePreCandidate"
        case .candidate: "StateCandidate"
        case .leader: "StateLeader"
        }
    }
}

/// Volatile state that the node's owner may want to observe.
package struct SoftState: Hashable, Sendable {
    package var leader: NodeID
    package var role: Role
}
