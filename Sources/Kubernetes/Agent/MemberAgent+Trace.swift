import Adapters
package import AgentProtocol
package import Controller
import ProcessesAndFiles
import Synchronization

extension MemberAgent {
    /// Returns the JSON of a `TraceReport`.
    package func trace(for recipient: AgentRequest.Recipient) throws(OperatorError) -> [UInt8] {
        // An operator without a record restarts no member, so the agent must keep doing that
        // itself.
        try accept(recipient, isContact: false)
        let copy = try StateFile.body(at: volume.files.copyPath, on: volume.disk)
        let trace = try volume.files.traceWithoutCopy(hasCopy: copy != nil)
        let serial = state.withLock { $0.serial }
        let report = TraceReport(
            trace: trace,
            epoch: serial?.epoch ?? 0,
            revision: serial?.revision,
            isRunning: isRunning
        )
        return report.json(withCopy: copy)
    }
}
