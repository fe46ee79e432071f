import BackupJobs
import ClusterAPI
package import Controller
import DiskIO
import Machine
package import Planning
import StateFiles
import Storage

extension DirectoryVolumes {
    /// Holds the copies that a recovery works on.
    private var workDirectory: String { directory.path + "/recovery" }

    package func clearRecoveryWork() async throws(OperatorError) -> Bool {
        try clear(workDirectory)
    }

    package func clearSeed(_ member: String) async throws(OperatorError) -> Bool {
        guard try clear(directory.member(member).path) else { return false }
        // The record is about to forget it, so a power loss must not bring it back.
        let (disk, members) = (directory.disk, directory.path + "/members")
        try onDisk { () throws(DiskError) in
            if try disk.status(members) != nil { try disk.syncDirectory(members) }
        }
        return true
    }

    package func releaseSeed(_ member: String) async throws(OperatorError) -> Bool {
        try await clearSeed(member)
    }

    /// The seed takes the slot of an old member.
    package func seedAbsence(of record: ClusterRecord) async -> Absence? { nil }

    /// A directory can be read without its member.
    package func evacuate(_ members: [String], in record: ClusterRecord) async throws(OperatorError)
    {}

    /// Deletes a directory. If a process still uses it, stops that and returns false.
    func clear(_ path: String) throws(OperatorError) -> Bool {
        // The last scan may have found a tool that has exited since.
        try processes.adopt(ifOlderThan: .zero)
        let used = processes.directoriesInUse(below: path)
        for data in used { _ = try processes.stop(data, patience: .seconds(3)) }
        guard used.isEmpty else { return false }
        try onDisk { () throws(DiskError) in try directory.disk.removeAll(path) }
        return true
    }

    package func checkSpaceToSalvage(_ member: String) async throws(OperatorError) {
        // The copy, the snapshot and the seed may each be as large as the survivor's data.
        try checkSpace(forCopies: 3, of: directory.member(member).data)
    }

    func checkSpace(forCopies count: Int64, of data: String) throws(OperatorError) {
        do throws(DiskError) {
            let needed = Quantity(bytes: count * (try directory.disk.size(of: data)))
            let free = Quantity(bytes: try directory.disk.freeSpace(directory.path))
            guard free.bytes - DiskSpace.reserve.bytes < needed.bytes else { return }
            throw DiskError(
                .noSpace,
                "copy the surviving member's data to",
                directory.path,
                reason: "not enough free space: have \(free), need \(needed) plus a reserve of "
                    + "\(DiskSpace.reserve)"
            )
        } catch {
            throw OperatorError(state: error)
        }
    }

    package func salvage(
        _ member: String,
        etcd: String?
    ) async throws(OperatorError) -> Recovery.Salvaged {
        let data = directory.member(member).data
        var salvaged = try await salvage(data, of: member, etcd: etcd, in: workDirectory)
        // Relative, because the state directory may be moved before the snapshot is used.
        salvaged.snapshot = String(salvaged.snapshot.dropFirst(directory.path.count + 1))
        return salvaged
    }

    /// Takes a snapshot of a copy of a data directory. Both are made below `parent`.
    func salvage(
        _ data: String,
        of member: String,
        etcd: String?,
        in parent: String
    ) async throws(OperatorError) -> Recovery.Salvaged {
        let work = "\(parent)/\(clocks.wallNow().fileName)"
        let copy = SurvivorCopy(folder: work, data: work + "/data", name: member, etcd: etcd)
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

    package func seed(
        _ member: ClusterRecord.Member,
        from snapshot: Recovery.Salvaged,
        token: String,
        in record: ClusterRecord
    ) async throws(OperatorError) {
        let files = directory.member(member.name)
        try files.stamp(record)
        let auth = record.restoredAuth(of: member)
        let first = FirstMember(
            snapshot: "\(directory.path)/\(snapshot.snapshot)",
            salvaged: snapshot,
            data: files.data,
            name: member.name,
            peerURL: member.peerURL,
            token: token,
            isEtcd: member.launch?.isEmbedded == false,
            disablesAuth: auth == .disabled,
            rootUsersFile: auth == .managed ? directory.passwords.path : nil,
            log: "\(files.path)/log/restore.log"
        )
        try await tools.restore(first)
        // The last scan may have found the tool, which would then pass for a foreign process.
        try processes.adopt(ifOlderThan: .zero)
    }

    package func retireOldMembers(of record: ClusterRecord) async throws(OperatorError) {
        guard let recovery = record.recovery else { return }
        let now = clocks.wallNow()
        let survivor = recovery.source?.survivor
        let rebuilt =
            recovery.restore.map { retirement(by: $0.id) }
            ?? "was recovered from \(survivor ?? "a surviving member")"
        let skippedSalvage =
            recovery.restore != nil && recovery.salvaged == nil && recovery.deferred == nil
        for name in recovery.retiring {
            let note = skippedSalvage && name == survivor ? "\(unread); " : ""
            let stamp = RetiredStamp(
                why: "\(recovery.why); \(note)the cluster \(rebuilt)",
                when: now.description,
                incarnation: "cluster \(record.clusterID)"
            )
            let files = directory.member(name)
            try files.retire(stamp)
            try files.discard(at: now.fileName, of: record)
        }
    }

    package func keepSafetyBackup(of record: ClusterRecord) async throws(OperatorError) {
        try directory.keepSafetyBackup(of: record)
    }

    package func clearFetchedSnapshot(of restore: PreparedRestore?) async throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try directory.disk.removeAll(directory.path + "/restore")
            if let restore { try PipedSnapshot.remove(source: restore.source, in: directory) }
        }
    }
}
