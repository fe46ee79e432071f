package import Planning

/// Makes the safety backups of restores from the trash (`DeferredSafetyBackup`). Each method can be
/// repeated after a crash, and none deletes anything from the trash.
package protocol ReplacedData: Sendable {
    /// Nil if every safety backup was made or skipped.
    func unsavedData() async -> UnsavedData?

    /// Makes the snapshot and hands it to the next backup. It runs beside reconciles.
    ///
    /// - Returns: Nil if there was nothing left to do.
    func saveData(
        replacedBy restore: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> (member: String, revision: Int64)?

    /// Ends the attempts to make the snapshot.
    func skipData(replacedBy restore: String) async throws(OperatorError)

    /// Marks the data of members that were kept for the snapshot as retired, where it can.
    func retire(_ released: ReplacedCluster, in record: ClusterRecord) async
}
