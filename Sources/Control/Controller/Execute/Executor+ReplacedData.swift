import Planning

/// The steps that follow a restore with a `DeferredSalvage`. They do not change the record.
extension Executor {
    func saveData(
        replacedBy restore: String,
        _ record: ClusterRecord
    ) async throws(OperatorError) -> Outcome {
        guard let data = volumes.replacedData,
            let saved = try await data.saveData(replacedBy: restore, in: record)
        else { return .unchanged }
        return .changed(
            from: "the data of \(saved.member) in the trash",
            to: "a snapshot at revision \(saved.revision)"
        )
    }

    func skipData(replacedBy restore: String) async throws(OperatorError) -> Outcome {
        guard let data = volumes.replacedData else { return .unchanged }
        try await data.skipData(replacedBy: restore)
        return .done
    }
}
