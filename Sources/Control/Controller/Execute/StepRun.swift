import ClusterAPI
import ClusterModel
import Logging

/// One step on a cluster that has a record.
final class StepRun {
    typealias Outcome = Executor.Outcome

    let executor: Executor
    /// As it was last saved.
    var record: ClusterRecord
    /// The observation that the step was planned on.
    let seen: Observation

    init(_ executor: Executor, _ record: ClusterRecord, _ seen: Observation) {
        (self.executor, self.record, self.seen) = (executor, record, seen)
    }

    var records: any Records { executor.records }
    var runtime: any Runtime { executor.runtime }
    var placement: any Placement { executor.placement }
    var volumes: any VolumeReader { executor.volumes }
    var storage: any ClusterStorage { executor.storage }
    var memberData: any MemberData { executor.memberData }
    var replacedData: any ReplacedData { executor.replacedData }
    var seedBuilder: any SeedBuilder { executor.seedBuilder }
    var members: any Members { executor.members }
    var programs: any BinaryStore { executor.programs }
    var clocks: Clocks { executor.clocks }
    var memory: RebuildMemory { executor.memory }

    func run(_ step: Step) async throws(OperatorError) -> Outcome {
        switch step {
        case .allocate, .adopt, .rebuildRecord: return .unchanged
        case .begin:
            guard !record.activity.hasStarted else { return .unchanged }
            try await begin()
        case .markBootstrapped: try await changeMembers { $0.advance(.serve) }
        case .setDesiredState(let desired): try await change { $0.want(desired) }
        case .setPlannedStop(let stop): try await changeMembers { $0.plannedStop = stop }
        case .readLastWrites(let saved): return try await readLastWrites(after: saved)

        case .start(let name, let state): return try await start(name, state)
        case .resetFailedStart(let name): return try await resetFailedStart(of: name)
        case .stop(let names): return try await stop(names)
        // An unresponsive member is unlikely to use a longer grace period.
        case .restart(let name): return try await stop([name], gracePeriod: .seconds(3))
        case .renewPod(let name): return try await renewPod(of: name)

        case .discard:
            let place = try await storage.discard(record)
            await placement.release(uid: record.uid)
            return .discarded(to: place)
        case .purge(let trash): try await storage.purge(trash)
        case .putAside(let name, let place):
            return try await moveData(of: name, from: place, to: aside(name))
        case .putBack(let name, let place):
            return try await moveData(of: name, from: place, to: name)

        case .setAdoptionStage(let stage):
            try await changeMembers { $0.adoption?.stage = stage }
        case .retirePod(let name): return try await retire(name)

        case .allocateMember: try await allocateMember()
        case .recordLearner(let name, let id):
            try await changeMembers { $0.update(name) { $0.id = id } }
        case .recordVoter(let name): return try await recordPromotion(of: name)
        case .markForRemoval(let name, let departure):
            try await changeMembers { $0.update(name) { $0.departure = departure } }
        case .cancelRemoval(let name): return try await cancelRemoval(of: name)
        case .trash(let name): return try await trash(name)

        case .enableAuthentication, .updateRootUsers: return try await enableAuthentication()
        case .disableAuthentication: return try await disableAuthentication()

        case .beginRollout(let target): return try await beginRollout(to: target)
        case .update(let name): return try await updateMember(name)
        case .reconfigure(let name, let keepsEngine):
            return try await reconfigure(name, keepsEngine: keepsEngine)
        case .correctSettings(let name): return try await correctSettings(of: name)
        case .markUpdated(let name): try await changeMembers { $0.endProbation(of: name) }
        case .rollBack(let name, let why): return try await rollBack(name, because: why)
        case .haltRollout(let why): try await changeMembers { $0.rollout?.halted = why }
        case .finishRollout: return try await finishRollout()

        case .addLearner, .promote, .remove, .moveLeader, .compareHashes, .compact, .defragment,
            .disarm, .enableDowngrade, .cancelDowngrade, .compactHistory:
            return try await request(step)
        case .rebuild(let step): return try await run(step)
        case .external(let step): return try await run(step)
        }
        return .done
    }

    private func moveData(of name: String, from source: String, to target: String)
        async throws(OperatorError) -> Outcome
    {
        guard try await memberData.move(name, from: source, to: target, in: record) else {
            return .unchanged
        }
        return .changed(from: memberData.location(of: source), to: memberData.location(of: target))
    }

    /// Saves a change of the record. `record` keeps its value if the save fails.
    func change(_ body: (inout ClusterRecord) -> Void) async throws(OperatorError) {
        var changed = record
        body(&changed)
        try await records.commit(changed)
        record = changed
    }

    /// Saves a change of the record, and then updates the members' copies of it.
    func changeMembers(_ body: (inout ClusterRecord) -> Void) async throws(OperatorError) {
        try await change(body)
        for problem in await storage.updateCopies(of: record) {
            executor.logger.warning(
                "cannot update a member's copy of the cluster record",
                metadata: ["error": "\(problem)"]
            )
        }
    }
}
