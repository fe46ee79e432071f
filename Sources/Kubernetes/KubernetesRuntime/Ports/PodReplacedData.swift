import AgentProtocol
import ClusterModel
import Controller
import Synchronization

/// Has the old members' agents take snapshots of their data, and retire it.
struct PodReplacedData: ReplacedData, PodPort {
    let runtime: PodRuntime

    func checkSpaceToSalvage(_ member: String) async throws(OperatorError) {
        try await send(.checkSpaceToSalvage, to: member)
    }

    func salvage(
        _ member: String,
        etcd: String?
    ) async throws(OperatorError) -> Recovery.SourceSnapshot {
        // The agent uses the etcd of its own Pod, if that has one.
        try await send(.salvage(readsDropped: true), to: member).required(\.salvaged)
    }

    /// Skips unreachable volumes: their temporary files take space, but are cleared before any
    /// reuse.
    func clearRecoveryWork() async throws(OperatorError) -> Bool {
        var isClear = true
        for member in try currentRecord().members {
            guard let state = agents[member.name].evidence.report?.volume.state,
                state == .intact || state.isDamaged
            else { continue }
            let result = try await send(.clearRecoveryWork, to: member.name)
            if try !result.required(\.flag) { isClear = false }
        }
        return isClear
    }

    func retireOldMembers(of record: ClusterRecord) async throws(OperatorError) {
        for name in record.activity.recovery?.retiring ?? [] {
            // A replaced member's data stays in place until the safety backup is made from it.
            if !record.replacedMemberNames.contains(name) { await retire(name, as: record) }
            _ = try await runtime.volumes.memberData.moveToTrash(name, in: record)
        }
    }

    /// A failure is no reason to wait: no member is ever started on a trashed PVC.
    func retire(_ member: String, as record: ClusterRecord) async {
        await agents.inspect(member, in: record)
        guard isReachable(member) else { return }
        await context.logger.warnOnFailure("cannot mark an old member's data as retired") {
            try await send(.retire(record: AgentRecord(record)), to: member)
        }
    }

    /// Copies the survivor's snapshot, if the restore has made one, to the work Pod.
    func evacuate(
        _ members: [String],
        in record: ClusterRecord
    ) async throws(OperatorError) {
        guard let recovery = record.activity.recovery, let restore = recovery.restore,
            let salvaged = recovery.salvaged, let survivor = recovery.source?.survivor,
            members.contains(survivor), let next = record.clusterBeingBuilt
        else { return }
        if agents[survivor].volume.state == .gone {
            let message = "restore \(restore.id) has no safety backup: \(survivor) lost its data"
            return await runtime.records.publisher.warn(.salvageSkipped, message)
        }
        let digest = try await runtime.copySnapshot(
            salvaged.snapshot,
            from: .member(survivor),
            to: [.work]
        )
        try await runtime.work.send(.keepSafetyBackup(record: next, sha256: digest))
    }

    /// Nothing to do: either `evacuate` has copied the backup, or the record has a
    /// `ReplacedCluster`.
    func keepSafetyBackup(of record: ClusterRecord) async throws(OperatorError) {}
}
