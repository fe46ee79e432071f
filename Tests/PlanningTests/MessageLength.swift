import ClusterModel
import Rules
import Testing

/// A message has the cause and one next step. Other ways out belong in its runbook.
private let maxMessageLength = 400

/// Every test plans through this, so each message that a test provokes is bounded.
func plan(_ seen: Observation) -> Plan {
    let next = Rules.plan(seen)
    for wait in next.waits(seen) {
        // The wait that only says where to look is shown if there is no better one.
        let message = seen.advised(wait.message, wait.remedy == .investigate ? nil : wait.remedy)
        #expect(message.count <= maxMessageLength, "\(message.count): \(message)")
    }
    return next
}
