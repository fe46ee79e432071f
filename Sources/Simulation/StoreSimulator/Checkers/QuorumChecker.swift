import Raft
import SimulationKit

/// Checks that a leader commits only entries that a quorum of voters has on disk (of both halves,
/// in a joint configuration). The committed entry must also be of the leader's own term, since any
/// other could still be overwritten.
enum QuorumChecker {
    static let name = "quorum has what is committed"

    /// - Parameter configuration: The configuration of the leader that has just committed `index`.
    /// - Parameter has: Whether a node has the entry on its disk.
    static func check(
        leader: NodeID,
        term: Term,
        index: LogIndex,
        entryTerm: Term?,
        _ configuration: GroupConfiguration,
        has: (NodeID) -> Bool
    ) -> Violation? {
        if let entryTerm, entryTerm != term {
            return Violation(
                name,
                "\(leader) leads term \(term) and committed index \(index) of term \(entryTerm)"
            )
        }
        for half in [configuration.voters.incoming, configuration.voters.outgoing]
        where !half.isEmpty {
            let holders = half.ids.filter(has)
            if holders.count <= half.ids.count / 2 {
                return Violation(
                    name,
                    "\(leader) committed index \(index) in term \(term) under \(configuration);"
                        + " of \(half) only \(holders.map(\.description)) have it on disk"
                )
            }
        }
        return nil
    }
}
