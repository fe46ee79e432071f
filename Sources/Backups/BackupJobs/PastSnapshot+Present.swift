import ClusterAPI
package import Controller
package import Machine
import Planning

extension PastSnapshot {
    /// Whether a healthy cluster has exactly these keys and users now. The members are asked,
    /// because the status may be seconds behind the change that a user wants to undo.
    package func isPresent(in cluster: ClusterDirectory) async throws(OperatorError) -> Bool {
        guard let record = try cluster.record(), record.timeline == point.timeline,
            let first = record.voters.first
        else { return false }
        // A restore also repairs a cluster, such as one with reverted disks. A damaged status must
        // not prevent that.
        let status = try? cluster.status()
        if status?.conditions.contains(where: \.needsAttention) == true { return false }

        let members = host.members(cluster)
        let probes = await members.look(at: record.voters.map(\.clientURL)).map(\.probe)
        var isSame =
            probes.allSatisfy { $0.verdict == .serving }
            && probes.compactMap(\.revision).max() == point.revision
        if isSame {
            let client = members.connect(to: first.clientURL)
            isSame = await client.authRevision() == authRevision ?? 0
            await client.close()
        }
        await members.close()
        return isSame
    }
}
