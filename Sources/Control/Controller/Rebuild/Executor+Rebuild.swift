import Planning

extension Executor {
    func run(
        _ step: RebuildStep,
        _ record: inout ClusterRecord,
        _ seen: Observation
    ) async throws(OperatorError) -> Outcome {
        switch step {
        case .reserveSeed: try await changeMembers(&record) { $0.reserveSeed(at: clocks.wallNow()) }
        case .prepareSeed(let prepared, let model):
            return try await prepareSeed(from: prepared, like: model, record, seen)
        case .stageStandby(let fetched): return try await stageStandby(fetched, record)
        case .promoteStandby(let caveat):
            return try await promoteStandby(caveat: caveat, &record, seen)
        case .releaseSeed: return try await releaseSeed(&record)
        case .beginRestore(let prepared): try await beginRestore(prepared, &record, seen)
        case .beginRecovery: try await beginRecovery(&record, seen)
        case .cancelRecovery: return try await cancelRecovery(&record, seen)
        case .chooseSurvivor(let name): return try await chooseSurvivor(name, &record, seen)
        case .deferSalvage: return try await deferSalvage(&record, seen)
        case .salvage: return try await salvage(&record)
        case .abandonSurvivor(let damage):
            return try await abandonSurvivor(damage: damage, &record, seen)
        case .skipSalvage: return try await skipSalvage(&record)
        case .makeRoom(let names): try await makeRoom(of: names, &record)
        case .buildSeed: return try await buildSeed(&record, seen)
        case .usePreparedSeed: return try await usePreparedSeed(&record, seen)
        case .dropRestore: return try await dropRestore(&record)
        case .retireOld: return try await retireOld(&record)
        case .saveReplacedData(let id): return try await saveData(replacedBy: id, record)
        case .skipReplacedData(let id): return try await skipData(replacedBy: id, &record)
        case .releaseReplacedMembers(let id): try await releaseMembers(replacedBy: id, &record)
        }
        return .done
    }
}
