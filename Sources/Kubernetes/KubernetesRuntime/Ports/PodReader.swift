import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import Synchronization

/// Reads the members' PVCs through their agents.
struct PodReader: VolumeReader, PodPort {
    let runtime: PodRuntime

    func observe(
        _ member: ClusterRecord.Member,
        in record: ClusterRecord,
        isRunning: Bool
    ) async -> VolumeObservation {
        agents[member.name].volume
    }

    /// Observes again, because steps call this to confirm the state that they were planned on.
    func state(of member: String, in record: ClusterRecord) async -> DirectoryState {
        await agents.inspect(member, in: record)
        return agents[member].volume.state
    }

    func space(of record: ClusterRecord) async -> (own: DiskSpace?, others: [DiskSpace]) {
        var disks: [DiskSpace] = []
        for name in record.members.map(\.name) {
            guard let free = agents[name].evidence.report?.freeBytes else { continue }
            disks.append(
                DiskSpace(
                    free: free,
                    folder: runtime.volumes.memberData.location(of: name),
                    members: [name]
                )
            )
        }
        return (nil, disks)
    }

    func walEnd(of member: String) async throws(OperatorError) -> WALEnd {
        try await send(.walEnd, to: member).required(\.walEnd)
    }

    func databaseEnd(of member: String) async throws(OperatorError) -> DatabaseEnd {
        try await send(.databaseEnd, to: member).required(\.databaseEnd)
    }

    func expiredTrash(of record: ClusterRecord) async -> [DiskSpace.Trash] {
        runtime.trash.expired(of: record)
    }

    func seedAbsences(of record: ClusterRecord) async -> [String: UnavailableReason] {
        let seeds = record.clusterWithSeed == nil ? [] : record.seedNames
        await withTaskGroup(of: Void.self) { group in
            for seed in seeds { group.addTask { await self.agents.inspect(seed, in: record) } }
        }
        var absences: [String: UnavailableReason] = [:]
        for seed in seeds { absences[seed] = absence(ofSeed: seed) }
        return absences
    }

    private func absence(ofSeed seed: String) -> UnavailableReason? {
        if isReachable(seed) { return nil }
        let known = agents[seed]
        var absence = UnavailableReason(
            "\(seed), a member of the new cluster: \(known.absence.message)",
            isTransient: known.absence.isTransient,
            cause: known.absence.cause == .podCannotRun ? .podCannotRun : nil
        )
        if known.evidence.lacksRoom {
            (absence.cause, absence.freedBy) = (.noRoom, known.evidence.obstacle?.occupants)
        }
        (absence.awaits, absence.remedy) = (known.absence.awaits, known.absence.remedy)
        let needsNode = absence.awaits == .node && known.absence.isTiedToVolume != true
        if absence.isTransient || absence.cause == .noRoom && needsNode { return absence }
        // Another volume would not help to pull an image.
        if known.evidence.pod?.container.waitingReason?.contains("Image") == true { return absence }
        let (claim, place) = (known.evidence.claim, runtime.volumes.memberData.location(of: seed))
        if claim?.isTrashed == true {
            absence.message +=
                "; delete \(place) if you do not need the earlier member's data in it"
        } else if claim?.isUnbound == false {
            absence.message += "; fix that, or delete \(place), which holds only a copy"
        } else {
            absence.message += "; it needs room for one more Pod and PVC"
        }
        return absence
    }
}
