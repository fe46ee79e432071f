import AgentProtocol
import ClusterAPI
package import Controller
import KubernetesAPI
package import Planning
import Synchronization

/// A recovery: the survivor's agent makes a snapshot, and the seed's agent restores it.
extension PodRuntime {
    /// The cluster whose seed needs a Pod. A requested restore gets one as soon as its snapshot is
    /// fetched, so that no member is stopped for a seed that finds no room.
    func wantedSuccessor(of record: ClusterRecord) -> ClusterRecord? {
        if let built = record.clusterBeingBuilt { return built }
        guard record.phase == .bootstrapped, !record.wantsNoPods,
            let wanted = record.accepted.spec.restore
        else { return nil }
        if let recovery = record.recovery {
            let isUnderway = recovery.restore?.id == wanted.id && recovery.phase != .retiring
            return isUnderway ? record.likelySuccessor : nil
        }
        // The last report will do: the Pod should outlast a restart of the work Pod.
        guard !record.hasRestored(wanted.id), let prepared = work.state.report?.prepared,
            prepared.id == wanted.id, prepared.failure == nil
        else { return nil }
        return record.likelySuccessor
    }

    package func seedAbsence(of record: ClusterRecord) async -> Absence? {
        guard record.recovery == nil, let seed = wantedSuccessor(of: record)?.members.first?.name
        else { return nil }
        await agents.inspect(seed, in: record)
        if isReachable(seed) { return nil }
        let absence = agents[seed].absence
        var message = "\(seed), the restored cluster's first member: \(absence.message)"
        if !absence.isTransient { message += "; a restore needs room for one more Pod and PVC" }
        return Absence(message, isTransient: absence.isTransient)
    }

    package func checkSpaceToSalvage(_ member: String) async throws(OperatorError) {
        try await send(.checkSpaceToSalvage, to: member)
    }

    package func salvage(
        _ member: String,
        etcd: String?
    ) async throws(OperatorError) -> Recovery.Salvaged {
        // The agent uses the etcd of its own Pod, if that has one.
        try await send(.salvage, to: member).required(\.salvaged)
    }

    /// Upkeep has created the seed's PVC and Pod.
    package func seed(
        _ member: ClusterRecord.Member,
        from snapshot: Recovery.Salvaged,
        token: String,
        in record: ClusterRecord
    ) async throws(OperatorError) {
        guard let recovery = record.recovery, let survivor = recovery.source?.survivor else {
            throw OperatorError(.state, "no surviving member was selected", at: location)
        }
        await awaitAgent(of: member.name, in: record)
        let digest: String
        if let restore = recovery.restore {
            digest = try await copyFetchedSnapshot(of: restore, to: member.name, in: record)
        } else {
            digest = try await copySnapshot(
                snapshot.snapshot,
                from: .member(survivor),
                to: .member(member.name)
            )
        }
        let order = Order.seed(
            member: member,
            snapshot: snapshot,
            sha256: digest,
            token: token,
            record: record,
            rootUsers: identity.withLock { $0.rootUsers }
        )
        try await send(order, to: member.name)
        try await copySafetyBackup(of: record)
    }

    /// Waits up to a minute. If the agent stays away, the next order says why.
    private func awaitAgent(of member: String, in record: ClusterRecord) async {
        let deadline = context.clocks.monotonicNow() + .seconds(60)
        while !Task.isCancelled, context.clocks.monotonicNow() < deadline {
            await agents.inspect(member, in: record)
            if isReachable(member) || !agents[member].absence.isTransient { return }
            await context.sleep(.milliseconds(250))
        }
    }

    package func retireOldMembers(of record: ClusterRecord) async throws(OperatorError) {
        for name in record.recovery?.retiring ?? [] {
            await agents.inspect(name, in: record)
            do throws(OperatorError) {
                if isReachable(name) { try await send(.retire(record: record), to: name) }
            } catch {
                // Clients are waiting, and no Pod is ever created for a trashed PVC.
                context.warn("cannot mark an old member's data as retired", error)
            }
            _ = try await moveToTrash(name, in: record)
        }
    }

    /// Work on an unreachable volume stays: it takes space, but is cleared before any reuse.
    package func clearRecoveryWork() async throws(OperatorError) -> Bool {
        var isClear = true
        for member in try currentRecord().members {
            guard agents[member.name].evidence.report?.volume.state == .intact else { continue }
            let result = try await send(.clearRecoveryWork, to: member.name)
            if try !result.required(\.flag) { isClear = false }
        }
        return isClear
    }

    /// The PVC stays, and passes to the next seed or member with this name.
    package func clearSeed(_ member: String) async throws(OperatorError) -> Bool {
        let record = try currentRecord()
        // Nothing is written to a seed before this phase, and it has no Pod.
        guard record.clusterBeingBuilt != nil else { return true }
        await agents.inspect(member, in: record)
        let known = agents[member]
        if known.evidence.report != nil {
            return try await send(.clearSeed(record: record), to: member).required(\.flag)
        }
        if known.evidence.readError == nil, known.evidence.claim?.isUnbound ?? true {
            return true
        }
        if known.absence.isTransient { return false }
        throw OperatorError(
            .control,
            "cannot reach \(member), the new cluster's first member: \(known.absence.message)",
            remedy: "fix that, or delete \(location(of: member)), which holds only a copy"
        )
    }
}
