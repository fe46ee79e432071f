import ClusterModel

extension StepRun {
    func run(_ step: RebuildStep) async throws(OperatorError) -> Outcome {
        switch step {
        case .reserveSeed, .reserveStandbyCopies:
            try await changeMembers { $0.reserveSeed(at: clocks.wallNow()) }
        case .prepareSeed(let prepared, let model):
            return try await prepareSeed(from: prepared, like: model)
        case .stageStandby(let fetched): return try await stageStandby(fetched)
        case .copyStandby: return try await copyStandby()
        case .promoteStandby: return try await promoteStandby()
        case .keepOneSeed: return try await keepOneSeed()
        case .releaseSeed: return try await releaseSeed()
        case .beginRestore(let prepared): try await beginRestore(prepared)
        case .beginRecovery: try await beginRecovery()
        case .cancelRecovery: return try await cancelRecovery()
        case .examineDamage(let name): return try await examineDamage(of: name)
        case .chooseSurvivor(let name): return try await chooseSurvivor(name)
        case .deferSalvage: return try await deferSalvage()
        case .salvage: return try await salvage()
        case .abandonSurvivor(let damage): return try await abandonSurvivor(damage: damage)
        case .skipSalvage: return try await skipSalvage()
        case .makeRoom(let names): try await makeRoom(of: names)
        case .correctSeeds: try await correctSeeds()
        case .placeSeeds(let block):
            try await changeMembers { $0.updateRecovery { $0.destination = block } }
        case .buildSeed: return try await buildSeed()
        case .usePreparedSeed: return try await usePreparedSeed()
        case .dropRestore: return try await dropRestore()
        case .retireOld: return try await retireOld()
        case .saveReplacedData(let id): return try await saveData(replacedBy: id)
        case .skipReplacedData(let id):
            try await replacedData.skipData(replacedBy: id)
            try await releaseMembers(replacedBy: id)
        case .releaseReplacedMembers(let id): try await releaseMembers(replacedBy: id)
        }
        return .done
    }

    private func saveData(replacedBy restore: String) async throws(OperatorError) -> Outcome {
        guard let saved = try await replacedData.saveData(replacedBy: restore, in: record)
        else { return .unchanged }
        return .changed(
            from: "the data of \(saved.member) in the trash",
            to: "a snapshot at revision \(saved.revision)"
        )
    }

    /// Save the record first: after a crash, retired data could not be backed up again.
    private func releaseMembers(replacedBy restore: String) async throws(OperatorError) {
        var changed = record
        guard let released = changed.releaseMembers(replacedBy: restore) else { return }
        try await changeMembers { $0 = changed }
        await replacedData.retire(released, in: record)
    }
}
