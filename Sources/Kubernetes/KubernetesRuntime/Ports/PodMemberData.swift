import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import KubernetesModel
import Synchronization

/// One member's PVC, through its agent.
struct PodMemberData: MemberData, PodPort {
    let runtime: PodRuntime

    func location(of member: String) -> String {
        guard let record = runtime.record.withLock({ $0 }) else { return "the PVC of \(member)" }
        if record.isEphemeral { return "Pod \(member)" }
        return "PVC \(ClusterObjects(record, owner: context.owner).claimName(of: member))"
    }

    func stamp(_ member: String, in record: ClusterRecord) async throws(OperatorError) {
        try await send(.stamp(record: AgentRecord(copying: record)), to: member)
    }

    func checkUnused(_ member: String) async throws(OperatorError) {
        if agents[member].evidence.isFenced { return }
        try await send(.checkUnused, to: member)
    }

    /// Trashing only labels a PVC, so this has to protect only a recovery's reads.
    func checkMovable(_ member: String) async throws(OperatorError) {
        guard try currentRecord().activity.recovery != nil else { return }
        // The planner stops only running members. The agent of one that has crashed would restart
        // it if the operator went away during the recovery.
        try await send(.stop(gracePeriod: .seconds(10)), to: member)
        try await send(.checkUnused, to: member)
    }

    func markDamaged(_ member: String, because reason: String) async throws(OperatorError) {
        try await send(.markDamaged(reason: reason), to: member)
    }

    func moveToTrash(
        _ member: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> String? {
        // Its PVC is not the operator's.
        if record.member(member)?.adopted != nil { return nil }
        var state = runtime.objectState(of: record)
        state.members[member] = try await runtime.readObjects(of: member, in: record)
        try await runtime.applier.pursue(.trash(member: member), in: state).check()
        guard let claim = state.members[member]?.claim, !claim.isTerminating, !claim.isEphemeral
        else { return nil }
        return "PVC \(claim.name) with the label \(MetadataKey.trash)=true"
    }

    func clusterVersion(in member: String) async throws(OperatorError) -> EtcdVersion? {
        let result = try await send(.clusterVersion, to: member)
        return result.version.flatMap { EtcdVersion($0) }
    }

    func verifyWAL(
        of member: String,
        binary: String,
        in record: ClusterRecord
    ) async throws(OperatorError) {
        try await send(.verifyWAL(record: AgentRecord(record)), to: member)
    }

    func move(
        _ member: String,
        from source: String,
        to target: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> Bool {
        throw OperatorError(
            .refused,
            "moving data between volumes is not supported on Kubernetes yet"
        )
    }

    func exportChanges(
        of member: String,
        after revision: Int64
    ) async throws(OperatorError) -> LastWrites.File {
        _ = try await send(.exportChanges(after: revision), to: member)
        let path = LastWrites.exportPath
        let digest = try await runtime.copySnapshot(path, from: .member(member), to: [.work])
        await context.logger.warnOnFailure("cannot delete the copy of the last writes") {
            try await send(.clearRecoveryWork, to: member)
        }
        return LastWrites.File(path: LastWrites.receivedPath, sha256: digest)
    }
}
