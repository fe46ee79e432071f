import ClusterModel
import Rules
import Testing

/// A message has the cause and one next step. Other ways out belong in its runbook.
private let maxMessageLength = 400

/// Every test plans through this, so each message that a test provokes is bounded.
func plan(_ seen: Observation) -> Plan {
    let next = Rules.plan(seen)
    for wait in next.waits(seen) {
        let message = seen.advised(wait.message, wait.remedy)
        #expect(message.count <= maxMessageLength, "\(message.count): \(message)")
    }
    return next
}
