import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Such a member is healthy. A restart would cut off the clients that it serves, and the leak
    /// would fill it again.
    func noteConnectionLimits(_ findings: inout Findings) {
        for member in members where member.probe.isServing {
            guard let full = member.probe.connectionLimit else { continue }
            let message =
                "\(member.name) is at its connection limit of \(full.limit) and refuses new "
                + "clients; \(full.address.escapingControls()) holds most (\(full.held)): restart "
                + "the client at that address"
            var note = Note(.degraded, .tooManyConnections, message, member: member.name)
            note.remedy = .asStated
            findings.add(note)
        }
    }
}
