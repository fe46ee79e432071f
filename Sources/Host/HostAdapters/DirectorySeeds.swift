package import Adapters
import BackupJobs
package import ClusterModel
package import Controller
import DiskIO
import Logging
import ProcessesAndFiles
import Synchronization

/// Builds the directories of a new cluster's first members.
package struct DirectorySeeds: SeedBuilder, DirectoryPort {
    let volumes: DirectoryVolumes

    package func seed(
        _ members: [ClusterRecord.Member],
        from snapshot: Recovery.SourceSnapshot,
        _ users: SeedUsers?,
        token: String,
        in record: ClusterRecord
    ) async throws(OperatorError) {
        if members.count > 1 { try checkSpace(forSeeds: members, from: snapshot) }
        let new = members.map { NewMember($0, of: members, token: token, in: record) }
        let copy = StateFile.encode(record.copyForVolumes)
        try await seed(new, from: snapshot, users, in: record, copy: copy)
    }

    /// The old members may be serving from the same disks.
    private func checkSpace(
        forSeeds members: [ClusterRecord.Member],
        from snapshot: Recovery.SourceSnapshot
    ) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            let size =
                try directory.disk.status("\(directory.path)/\(snapshot.snapshot)")?.size ?? 0
            for member in members {
                // Upstream etcd's database is made from a copy in our own format.
                let copies = 2 * Int64(members.count { $0.disk == member.disk })
                let disk = member.disk.map(directory.disk(at:)) ?? directory.disk
                let place = member.disk ?? directory.path
                let action = "build the new members in"
                try disk.checkRoom(for: copies * size, to: action, place, cluster: directory)
            }
        }
    }

    /// Builds some members of a new cluster.
    ///
    /// - Parameter copy: The content of `record.json`.
    package func seed(
        _ members: [NewMember],
        from snapshot: Recovery.SourceSnapshot,
        _ users: SeedUsers?,
        in record: some VolumeRecord,
        copy: [UInt8]
    ) async throws(OperatorError) {
        var restores: [SeedParameters] = []
        defer { removeUsersFiles(of: restores) }
        for member in members {
            let files = directory.member(member.name)
            if let disk = member.disk { try files.create(on: disk, of: record) }
            try volumes.stamp(member.name, in: record, copy: copy)
            var first = SeedParameters(
                snapshot: "\(directory.path)/\(snapshot.snapshot)",
                salvaged: snapshot,
                data: files.data,
                name: member.name,
                peerURL: member.peerURL,
                token: member.token,
                isEtcd: member.isEtcd,
                disablesAuth: member.disablesAuth,
                rootUsersFile: member.setsRootUsers ? directory.passwords.path : nil,
                log: "\(files.path)/log/restore.log"
            )
            // Copying a finished database is much cheaper than building it again.
            if let same = restores.firstIndex(where: first.hasSameData) {
                restores[same].copies[member.name] = files.data
                continue
            }
            first.cluster = member.cluster
            first.usersFile = try users.map { users throws(OperatorError) in
                try write(users, for: member.name)
            }
            restores.append(first)
        }
        _ = try await restores.concurrentMap { [tools] member throws(OperatorError) in
            try await tools.restore(member)
        }
        // The last scan may have found a tool, which would then look like a foreign process.
        try processes.adopt(ifOlderThan: .zero)
    }

    /// Returns the file's path.
    private func write(_ users: SeedUsers, for member: String) throws(OperatorError) -> String {
        let folder = volumes.secretsDirectory ?? directory.member(member).path
        let (path, bytes) = (folder + "/seed-users.json", JSON.encode(users, pretty: false))
        try onDisk { () throws(DiskError) in
            try directory.disk.createDirectory(folder)
            try directory.disk.replace(path, with: bytes, isDurable: false)
        }
        return path
    }

    /// A failure leaves a file that only its owner can read, which is no reason to fail a recovery.
    private func removeUsersFiles(of members: [SeedParameters]) {
        for path in members.compactMap(\.usersFile) {
            do throws(DiskError) {
                try directory.disk.removeAll(path)
            } catch {
                logger.warning("cannot delete a file of passwords", metadata: ["error": "\(error)"])
            }
        }
    }

    package func clearSeed(_ member: String) async throws(OperatorError) -> Bool {
        let files = directory.member(member)
        let target = try onDisk { () throws(DiskError) in try directory.disk.target(of: files.path)
        }
        guard try clear(files.path) else { return false }
        // Any other link was created by a user, and its target stays.
        if let target, target.parent.lastComponent.hasPrefix("etcd-operator-") {
            removeSeed(at: target)
        }
        // The record is about to drop the seed, so a power loss must not bring its directory back.
        let (disk, members) = (directory.disk, directory.path + "/members")
        try onDisk { () throws(DiskError) in
            if try disk.status(members) != nil { try disk.syncDirectory(members) }
        }
        return true
    }

    /// Only logs a failure, which leaves a copy on the disk: the seed may have been released
    /// because that disk failed.
    private func removeSeed(at target: String) {
        do throws(DiskError) {
            try directory.disk(at: target.parent.parent).removeAll(target)
        } catch {
            logger.warning("cannot delete an unused new member", metadata: ["error": "\(error)"])
        }
    }

    package func releaseSeed(_ member: String) async throws(OperatorError) -> Bool {
        try await clearSeed(member)
    }
}

extension SeedParameters {
    /// For members of one cluster, which are restored from the same snapshot.
    fileprivate func hasSameData(as other: SeedParameters) -> Bool {
        (isEtcd, disablesAuth, rootUsersFile)
            == (other.isEtcd, other.disablesAuth, other.rootUsersFile)
    }
}
