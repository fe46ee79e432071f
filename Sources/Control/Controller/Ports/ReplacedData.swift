package import ClusterModel

/// Handles the data that a recovery or restore replaces: takes its snapshot before the switch, or
/// afterwards from the trash (`DeferredSafetyBackup`), and retires it.
package protocol ReplacedData: Sendable {
    /// Throws unless there is free space for a recovery from this member (safety rule 9).
    func checkSpaceToSalvage(_ member: String) async throws(OperatorError)

    /// Takes a snapshot of a copy of the member's data. Throws `.damaged` if the data is corrupt,
    /// and `.process` if the attempt failed for a reason that may lie in the data. Of data that is
    /// marked as damaged, it takes what can be read, and sets the snapshot's `end`.
    ///
    /// - Parameter etcd: The member's binary; nil for an embedded member.
    func salvage(_ member: String, etcd: String?) async throws(OperatorError)
        -> Recovery.SourceSnapshot

    /// Takes what a recovery still needs from the volumes of members that are to lose their Pods.
    func evacuate(_ members: [String], in record: ClusterRecord) async throws(OperatorError)

    /// Hands a restore's snapshot of the replaced data, if any, to the next backup. A deferred
    /// safety backup is handed to `ReplacedData` instead (safety rule 8).
    func keepSafetyBackup(of record: ClusterRecord) async throws(OperatorError)

    /// Deletes what `salvage` made. If a process still uses it, stops that and returns false.
    func clearRecoveryWork() async throws(OperatorError) -> Bool

    /// Marks the data of the members that a recovery replaced, so that none can start on it, and
    /// moves it to the trash.
    func retireOldMembers(of record: ClusterRecord) async throws(OperatorError)

    // MARK: - From the trash, of which nothing is deleted

    /// Nil if every safety backup was made or skipped.
    func unsavedData() async -> UnsavedData?

    /// Makes the snapshot and hands it to the next backup. It runs beside reconciles.
    ///
    /// - Returns: Nil if there was nothing left to do, or a stop of the cluster has put it off.
    func saveData(
        replacedBy restore: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> (member: String, revision: Int64)?

    /// Ends the attempts to make the snapshot.
    func skipData(replacedBy restore: String) async throws(OperatorError)

    /// Marks the data of members that were kept for the snapshot as retired, where it can.
    func retire(_ released: ReplacedCluster, in record: ClusterRecord) async
}
