import Adapters
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import Logging
import ProcessesAndFiles
import Storage
import Synchronization

/// Takes snapshots of the directories that a recovery or restore replaces, and retires them.
struct DirectoryReplacedData: ReplacedData, DirectoryPort {
    let volumes: DirectoryVolumes

    /// Holds the copies that a recovery works on.
    private var workDirectory: String { directory.path + "/recovery" }

    func checkSpaceToSalvage(_ member: String) async throws(OperatorError) {
        // The copy, the snapshot and the seed may each be as large as the survivor's data.
        try checkSpace(forCopies: 3, of: directory.member(member).data)
    }

    func salvage(
        _ member: String,
        etcd: String?
    ) async throws(OperatorError) -> Recovery.SourceSnapshot {
        let files = directory.member(member)
        let isDamaged = try files.isMarkedDamaged()
        var salvaged = try await salvage(
            files.data,
            of: member,
            etcd: etcd,
            isDamaged: isDamaged,
            in: workDirectory
        )
        // Relative, because the state directory may be moved before the snapshot is used.
        salvaged.snapshot = String(salvaged.snapshot.dropFirst(directory.path.count + 1))
        return salvaged
    }

    /// Takes a snapshot of a copy of a data directory. Both are made below `parent`.
    func salvage(
        _ data: String,
        of member: String,
        etcd: String?,
        isDamaged: Bool = false,
        in parent: String,
        until isAbandoned: @escaping @Sendable () -> Bool = { false }
    ) async throws(OperatorError) -> Recovery.SourceSnapshot {
        let work = "\(parent)/\(clocks.wallNow().fileName)"
        var copy = SurvivorCopy(folder: work, data: work + "/data", name: member, etcd: etcd)
        (copy.isDamaged, copy.isAbandoned) = (isDamaged, isAbandoned)
        do throws(OperatorError) {
            do throws(DiskError) {
                try await directory.disk.copy(data, to: copy.data)
            } catch {
                // An unreadable file of the survivor counts as a failed attempt.
                guard error.kind == .ioFailure else { throw OperatorError(state: error) }
                throw OperatorError(.process, error.description)
            }
            return try await tools.salvage(copy)
        } catch {
            // Free the space now. The next attempt removes what is left, or reports why it cannot.
            _ = try? clear(parent)
            throw error
        }
    }

    func clearRecoveryWork() async throws(OperatorError) -> Bool {
        try clear(workDirectory)
    }

    /// Nothing to do: a member's directory can be read without the member.
    func evacuate(_ members: [String], in record: ClusterRecord) async throws(OperatorError) {}

    func retireOldMembers(of record: ClusterRecord) async throws(OperatorError) {
        try retire(record.activity.recovery?.retiring ?? [], of: record)
    }

    func retire(_ members: [String], of record: some VolumeRecord) throws(OperatorError) {
        guard let retirement = record.volumeIntent.retirement else { return }
        let now = clocks.wallNow()
        let rebuilt =
            retirement.restoreID.map { "was built anew by restore \($0)" }
            ?? "was recovered from \(retirement.survivor ?? "a surviving member")"
        for name in members {
            let failed = retirement.skippedSalvage && name == retirement.survivor
            let note = failed ? "no snapshot could be made of this; " : ""
            let stamp = RetiredMarker(
                why: "\(retirement.why); \(note)the cluster \(rebuilt)",
                when: now.description,
                incarnation: "cluster \(record.clusterID)",
                restore: retirement.restoreID.map { .init(id: $0, snapshotFailed: failed) }
            )
            let files = directory.member(name)
            try files.retire(stamp)
            try files.discard(at: now.fileName, of: record)
        }
    }

    func keepSafetyBackup(of record: ClusterRecord) async throws(OperatorError) {
        try directory.keepSafetyBackup(of: record)
    }
}
