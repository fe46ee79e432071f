import AgentProtocol
import ClusterAPI
package import Controller
import KubernetesAPI
package import Planning
import Synchronization

extension PodRuntime {
    package func refresh() async throws(OperatorError) {
        guard let record = record.withLock({ $0 }) else { return }
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.inspectWork(record) }
            for member in record.managedMembers {
                group.addTask { await self.agents.inspect(member.name, in: record) }
            }
        }
        try await rollbacks.checkReportedEpochs(record)
    }

    func inspectWork(_ record: ClusterRecord) async {
        await work.inspect(record, credentials: identity.withLock { $0.forJobs })
    }

    package func takeExits(of member: String) async -> [MemberExit] {
        let exits = agents[member].exits
        agents.update(member) { $0.exits = [] }
        return exits
    }

    package func takeSlowSyncs(of member: String) async -> Int {
        let count = agents[member].slowSyncs
        agents.update(member) { $0.slowSyncs = 0 }
        return count
    }

    package func observe(_ member: String) async -> ProcessObservation { agents[member].process }

    /// Empty, because upkeep deletes the Pods of unknown members.
    package func strays(besides members: [String]) async -> [String] { [] }

    // MARK: - Volumes

    package func observe(
        _ member: ClusterRecord.Member,
        in record: ClusterRecord,
        isRunning: Bool
    ) async -> VolumeObservation {
        agents[member.name].volume
    }

    /// Observes again, because steps call this to confirm the state that they were planned on.
    package func state(of member: String, in record: ClusterRecord) async -> DirectoryState {
        await agents.inspect(member, in: record)
        return agents[member].volume.state
    }

    package func space(of record: ClusterRecord) async -> (own: DiskSpace?, others: [DiskSpace]) {
        var disks: [DiskSpace] = []
        for name in record.members.map(\.name) {
            guard let free = agents[name].evidence.report?.freeBytes else { continue }
            disks.append(DiskSpace(free: free, folder: location(of: name), members: [name]))
        }
        return (nil, disks)
    }

    package func walEnd(of member: String) async throws(OperatorError) -> WALEnd {
        try await send(.walEnd, to: member).required(\.walEnd)
    }

    package func isAuthenticationEnabled(in member: String) async throws(OperatorError) -> Bool {
        try await send(.isAuthenticationEnabled, to: member).required(\.flag)
    }
}
