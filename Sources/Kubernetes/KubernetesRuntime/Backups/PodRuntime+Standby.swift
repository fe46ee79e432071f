import AgentProtocol
package import Controller
package import Planning
import Synchronization

/// A standby: each fetched file goes from the work Pod to the only member's Pod.
extension PodRuntime {
    package func stage(
        _ fetched: PreparedRestore?,
        for member: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> StandbyPoint? {
        var digest: String?
        if let fetched {
            digest = try await copySnapshot(fetched.snapshot, from: .work, to: .member(member))
        }
        let order = Order.stageStandby(fetched: fetched, sha256: digest, record: record)
        return try await send(order, to: member).standby
    }

    package func promote(_ point: StandbyPoint, in record: ClusterRecord)
        async throws(OperatorError)
    {
        let rootUsers = identity.withLock { $0.rootUsers }
        let order = Order.promoteStandby(point: point, record: record, rootUsers: rootUsers)
        try await send(order, to: record.members[0].name)
    }
}
