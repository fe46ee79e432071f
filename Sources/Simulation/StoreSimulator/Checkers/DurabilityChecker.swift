import Raft
import SimulationKit

/// A machine's durable state, as tracked independently by the simulation.
struct DurableState: Hashable {
    var term = Term.zero
    var vote = NodeID.none
    var lastIndex = LogIndex.zero
}

/// Checks that nothing reaches the backend or is acknowledged to a peer before it is durable in the
/// WAL. In the core world, nothing may be applied before that either.
enum DurabilityChecker {
    static let name = "durable before applied or promised"

    static func check(
        applied: LogIndex,
        by machine: String,
        _ durable: DurableState
    ) -> Violation? {
        if applied <= durable.lastIndex { return nil }
        return Violation(
            name,
            "\(machine) applied index \(applied), but synced its WAL only to \(durable.lastIndex)"
        )
    }

    static func check(
        committing index: LogIndex,
        toBackendOf machine: String,
        _ durable: DurableState
    ) -> Violation? {
        if index <= durable.lastIndex { return nil }
        return Violation(
            name,
            "\(machine) committed index \(index) to its backend, but its WAL is synced only to"
                + " \(durable.lastIndex)"
        )
    }

    /// Checks that the state that an outgoing message acknowledges is durable.
    static func check(
        sent message: Message,
        by machine: String,
        _ durable: DurableState
    ) -> Violation? {
        switch message.kind {
        case .voteResponse where !message.reject:
            let isKept =
                durable.term > message.term
                || (durable.term == message.term && durable.vote == message.to)
            if isKept { return nil }
            return Violation(
                name,
                "\(machine) voted for \(message.to) in term \(message.term), but has persisted"
                    + " a vote for \(durable.vote) in term \(durable.term)"
            )
        case .appendResponse where !message.reject:
            // One sync may persist an entry together with its replacement from a later term. The
            // late response is harmless: the node had this entry when it voted in the later term.
            if message.term < durable.term { return nil }
            if message.index <= durable.lastIndex, message.term == durable.term { return nil }
            return Violation(
                name,
                "\(machine) acknowledged index \(message.index) in term \(message.term), but has"
                    + " persisted only index \(durable.lastIndex) and term \(durable.term)"
            )
        case .vote, .append, .heartbeat:
            // A candidate or leader must have persisted its term.
            if message.term <= durable.term { return nil }
            return Violation(
                name,
                "\(machine) sent \(message.kind) in term \(message.term), but has persisted only"
                    + " term \(durable.term)"
            )
        default:
            return nil
        }
    }
}
