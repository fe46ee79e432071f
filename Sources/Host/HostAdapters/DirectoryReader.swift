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

struct DirectoryReader: VolumeReader, DirectoryPort {
    let volumes: DirectoryVolumes

    func state(of member: String, in record: ClusterRecord) async -> DirectoryState {
        directory.member(member).state(in: record)
    }

    func observe(
        _ member: ClusterRecord.Member,
        in record: ClusterRecord,
        isRunning: Bool
    ) async -> VolumeObservation {
        observeVolume(of: VolumeOwner(member), in: record, isRunning: isRunning)
    }

    func observeVolume(
        of member: VolumeOwner,
        in record: some VolumeRecord,
        isRunning: Bool
    ) -> VolumeObservation {
        let files = directory.member(member.name)
        var lockedBy: String?
        do throws(OperatorError) {
            // A separate disk that is dead or read-only cannot be locked. The member reports that
            // itself when it is started.
            if !isRunning { try files.claimToMove()?.release() }
        } catch {
            lockedBy = error.description
        }
        var volume = VolumeObservation(state: files.state(in: record))
        volume.lockedBy = lockedBy
        volume.isOnNFS = files.isOnNFS(in: record)
        if !isRunning { volume.diskFault = files.diskFault }
        volume.whereabouts = volumes.witness.observe(files, volume.state)
        // A user may now want to unmount the disk.
        let isAtRest = record.volumeIntent.isAtRest
        if !isRunning, isAtRest || volume.diskFault != nil { volumes.witness.release(member.name) }
        volume.lacksDatabase = isRunning && volume.state == .intact && files.lacksDatabase
        // A file may vanish during the walk; the next observation measures again.
        if isRunning, !member.isVoter { volume.received = try? directory.disk.size(of: files.data) }
        if isRunning, volume.state == .intact { volume.incoming = files.incomingSnapshotSize }
        if case .running(let id, _) = processes.process(using: files.data) {
            volume.processedBytes = ProcFile.processedBytes(by: id)
        }
        return volume
    }

    func walEnd(of member: String) async throws(OperatorError) -> WALEnd {
        let files = directory.member(member)
        // A process may have opened the data since it was observed (safety rule 12, proven
        // stopped).
        try files.claimToMove()?.release()
        return try walEnd(in: files.data)
    }

    func databaseEnd(of member: String) async throws(OperatorError) -> DatabaseEnd {
        try await volumes.memberData.checkUnused(member)
        let files = directory.member(member)
        var end = try await tools.tail(of: files.data, export: nil)
        end.wasClosed = MemberLog(path: files.log, disk: directory.disk).showsShutdown
        return end
    }

    /// No seed is ever unavailable here, since seeds take the slots of old members.
    func seedAbsences(of record: ClusterRecord) async -> [String: UnavailableReason] { [:] }

    /// Trash is kept until room is lacking.
    func expiredTrash(of record: ClusterRecord) async -> [DiskSpace.Trash] { [] }

    func space(of record: ClusterRecord) async -> (own: DiskSpace?, others: [DiskSpace]) {
        // A file may vanish during the walk; the next observation measures again.
        let sizes = record.members.compactMap {
            try? directory.disk.size(of: directory.member($0.name).data)
        }
        let dataSize = sizes.max() ?? 0
        return (ownSpace(dataSize), otherDisks(record, dataSize))
    }

    /// The lesser of the free space of the cluster's directory and of `members/`, which may be a
    /// separate disk. Nil if it cannot be read.
    private func ownSpace(_ dataSize: Int64) -> DiskSpace? {
        let (disk, members) = (directory.disk, directory.path + "/members")
        guard let free = try? disk.freeSpace(directory.path) else { return nil }
        var forMembers = DiskSpace(free: (try? disk.freeSpace(members)) ?? free)
        forMembers.dataSize = dataSize
        var space = forMembers
        space.free = min(free, forMembers.free)
        // A snapshot may be much larger than the present data.
        let isRefused =
            directory.preparedRestore()?.lacksSpace == true
            && (try? disk.status(members)?.device == disk.status(directory.path)?.device) == true
        if forMembers.isTight || isRefused { space.trash = purgeableTrash(onDiskOf: members) }
        if space.isTight { space.holders = holders(of: free < forMembers.free ? nil : members) }
        return space
    }

    /// Leaves out a missing disk, which shows in the state of its members' directories.
    private func otherDisks(_ record: ClusterRecord, _ dataSize: Int64) -> [DiskSpace] {
        let home = try? directory.disk.status(directory.path)?.device
        let paths = record.members.compactMap(\.disk) + record.accepted.spec.storage.paths
        return Set(paths).sorted().compactMap { path in
            let disk = directory.disk(at: path)
            guard let device = try? disk.status(path)?.device, device != home,
                let free = try? disk.freeSpace(path)
            else { return nil }
            let members = record.members.filter { $0.disk == path }.map(\.name)
            var space = DiskSpace(free: free, folder: path, members: members)
            space.dataSize = dataSize
            guard space.isTight else { return space }
            (space.trash, space.holders) = (purgeableTrash(onDiskOf: path), holders(of: path))
            return space
        }
    }

    /// - Parameter path: Nil for the cluster's directory.
    private func holders(of path: String?) -> String {
        SpaceHolders(onDiskOf: path ?? directory.path, directory.disk, cluster: directory).discarded
    }

    /// Omits entries whose deletion failed recently, so that others are tried first.
    private func purgeableTrash(onDiskOf path: String) -> [DiskSpace.Trash] {
        let found = (try? directory.trash(onDiskOf: path)) ?? []
        let failedAt = volumes.stuckTrash.withLock { $0 }
        let now = clocks.monotonicNow()
        return found.filter { entry in
            failedAt[entry.path].map { now - $0 >= .seconds(600) } ?? true
        }
    }
}
