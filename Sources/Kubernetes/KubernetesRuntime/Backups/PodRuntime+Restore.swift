import AgentProtocol
import ClusterAPI
package import Controller
package import Planning

/// A restore: the fetched snapshot goes from the work Pod to the seeds, and the survivor's snapshot
/// goes to the work Pod as the safety backup.
extension PodRuntime {
    func copyFetchedSnapshot(
        of restore: PreparedRestore,
        to seeds: [SnapshotHolder],
        in record: ClusterRecord
    ) async throws(OperatorError) -> String {
        let path: String
        do throws(OperatorError) {
            if let fetched = fetchedPath(of: restore) {
                path = fetched
            } else {
                path = try await fetchAgain(restore, in: record)
            }
        } catch {
            // With this code, an automatic restore eventually falls back to the survivor.
            throw OperatorError(.process, "cannot read \(restore.source): \(error)")
        }
        return try await copySnapshot(path, from: .work, to: seeds)
    }

    private func fetchedPath(of restore: PreparedRestore) -> String? {
        let known = work.state
        guard known.isReachable, let found = known.report?.prepared, found.failure == nil,
            found.id == restore.id, found.backup == restore.backup,
            found.revision == restore.revision, found.hasHash == restore.hasHash
        else { return nil }
        return found.snapshot
    }

    /// The work PVC was replaced after the restore began. Only the recorded data may be restored
    /// (safety rule 2).
    private func fetchAgain(
        _ restore: PreparedRestore,
        in record: ClusterRecord
    ) async throws(OperatorError) -> String {
        var wanted = ClusterSpec.Restore()
        wanted.id = restore.id
        wanted.backup = "latest"
        if let declared = record.accepted.spec.restore, declared.id == restore.id {
            wanted = declared
        }
        try await work.run(.fetch(wanted)) { await inspectWork(record) }
        if let path = fetchedPath(of: restore) { return path }
        throw OperatorError(
            .store,
            "the fetched snapshot was lost, and the store now yields another one",
            remedy: "change spec.restore.id to start over"
        )
    }

    /// Copies the survivor's snapshot, if the restore has made one, to the work Pod.
    package func evacuate(
        _ members: [String],
        in record: ClusterRecord
    ) async throws(OperatorError) {
        guard let recovery = record.activity.recovery, let restore = recovery.restore,
            let salvaged = recovery.salvaged, let survivor = recovery.source?.survivor,
            members.contains(survivor), let next = record.clusterBeingBuilt
        else { return }
        if agents[survivor].volume.state == .gone {
            let message = "restore \(restore.id) has no safety backup: \(survivor) lost its data"
            return await records.publisher.warn(.salvageSkipped, message)
        }
        let digest = try await copySnapshot(salvaged.snapshot, from: .member(survivor), to: [.work])
        try await work.send(.keepSafetyBackup(record: next, sha256: digest))
    }

    /// Nothing to do: either `evacuate` has copied the backup, or the record has a
    /// `ReplacedCluster`.
    package func keepSafetyBackup(of record: ClusterRecord) async throws(OperatorError) {}

}
