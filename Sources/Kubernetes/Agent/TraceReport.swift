package import Controller
import Machine
import Synchronization

/// The response to POST /v1/trace, which needs no record and changes nothing.
package struct TraceReport: Sendable, Codable {
    package let trace: RecordTrace
    /// The highest epoch of any order so far.
    package let epoch: UInt64
    /// Of the newest order.
    package let revision: UInt64?
    package let isRunning: Bool
}

extension MemberAgent {
    package func trace(for recipient: AgentRequest.Recipient) throws(OperatorError) -> TraceReport {
        // An operator without a record restarts no member, so the agent must go on doing that.
        try accept(recipient, isContact: false)
        let trace = try volume.files.trace()
        let serial = state.withLock { $0.serial }
        return TraceReport(
            trace: trace,
            epoch: serial?.epoch ?? 0,
            revision: serial?.revision,
            isRunning: isRunning
        )
    }
}
