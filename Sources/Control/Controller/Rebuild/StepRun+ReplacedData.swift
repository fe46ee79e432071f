import Planning

/// The steps that follow a restore with a `DeferredSalvage`.
extension StepRun {
    func saveData(replacedBy restore: String) async throws(OperatorError) -> Outcome {
        guard let saved = try await executor.replacedData.saveData(replacedBy: restore, in: record)
        else { return .unchanged }
        return .changed(
            from: "the data of \(saved.member) in the trash",
            to: "a snapshot at revision \(saved.revision)"
        )
    }

    func skipData(replacedBy restore: String) async throws(OperatorError) -> Outcome {
        try await executor.replacedData.skipData(replacedBy: restore)
        try await releaseMembers(replacedBy: restore)
        return .done
    }

    /// The record comes first: retired data could not be saved again after a crash.
    func releaseMembers(replacedBy restore: String) async throws(OperatorError) {
        var changed = record
        guard let released = changed.releaseMembers(replacedBy: restore) else { return }
        try await changeMembers { $0 = changed }
        await executor.replacedData.retire(released, in: record)
    }
}
