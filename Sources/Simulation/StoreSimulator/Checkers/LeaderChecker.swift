import Raft
import SimulationKit

/// Checks that each term has at most one leader.
struct LeaderChecker {
    static let name = "one leader per term"
    private var leaders: [Term: NodeID] = [:]

    enum LeaderObservation {
        case known
        case first
        case violation(Violation)
    }

    mutating func note(_ node: NodeID, leads term: Term) -> LeaderObservation {
        guard let other = leaders[term] else {
            leaders[term] = node
            return .first
        }
        if other == node { return .known }
        return .violation(
            Violation(Self.name, "both \(other) and \(node) are leader in term \(term)")
        )
    }
}
