import Planning

/// The steps that follow a restore with a `DeferredSalvage`.
extension Executor {
    func saveData(
        replacedBy restore: String,
        _ record: ClusterRecord
    ) async throws(OperatorError) -> Outcome {
        guard let saved = try await replacedData.saveData(replacedBy: restore, in: record)
        else { return .unchanged }
        return .changed(
            from: "the data of \(saved.member) in the trash",
            to: "a snapshot at revision \(saved.revision)"
        )
    }

    func skipData(
        replacedBy restore: String,
        _ record: inout ClusterRecord
    ) async throws(OperatorError) -> Outcome {
        try await replacedData.skipData(replacedBy: restore)
        try await releaseMembers(replacedBy: restore, &record)
        return .done
    }

    /// The record comes first: retired data could not be saved again after a crash.
    func releaseMembers(
        replacedBy restore: String,
        _ record: inout ClusterRecord
    ) async throws(OperatorError) {
        var changed = record
        guard let released = changed.releaseMembers(replacedBy: restore) else { return }
        try await changeMembers(&record) { $0 = changed }
        await replacedData.retire(released, in: record)
    }
}
