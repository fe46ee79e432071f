import BackupJobs
import ClusterAPI
package import Controller
import DiskIO
import Logging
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

    /// No seed is ever unavailable here, since seeds take the slots of old members.
    package func seedAbsences(of record: ClusterRecord) async -> [String: UnavailableReason] { [:] }

    /// Nothing to do: a member's directory can be read without the member.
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
    ) async throws(OperatorError) -> Recovery.SourceSnapshot {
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
    ) async throws(OperatorError) -> Recovery.SourceSnapshot {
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
        _ members: [ClusterRecord.Member],
        from snapshot: Recovery.SourceSnapshot,
        _ users: SeedUsers?,
        token: String,
        in record: ClusterRecord
    ) async throws(OperatorError) {
        if members.count > 1 { try checkSpace(forSeeds: members, from: snapshot) }
        try await seed(members, of: members, from: snapshot, users, token: token, in: record)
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
                try disk.checkRoom(for: copies * size, to: "build the new members in", place)
            }
        }
    }

    /// Builds some members of a new cluster.
    ///
    /// - Parameter cluster: All of its members.
    package func seed(
        _ members: [ClusterRecord.Member],
        of cluster: [ClusterRecord.Member],
        from snapshot: Recovery.SourceSnapshot,
        _ users: SeedUsers?,
        token: String,
        in record: ClusterRecord
    ) async throws(OperatorError) {
        var restores: [SeedParameters] = []
        defer { removeUsersFiles(of: restores) }
        for member in members {
            let files = directory.member(member.name)
            if let disk = member.disk { try files.create(on: disk, of: record) }
            try files.stamp(record)
            let auth = record.restoredAuth(of: member)
            var first = SeedParameters(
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
            first.cluster = Dictionary(uniqueKeysWithValues: cluster.map { ($0.name, $0.peerURL) })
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
        let folder = secretsDirectory ?? directory.member(member).path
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

    package func retireOldMembers(of record: ClusterRecord) async throws(OperatorError) {
        guard let recovery = record.activity.recovery else { return }
        let now = clocks.wallNow()
        let survivor = recovery.source?.survivor
        let rebuilt =
            recovery.restore.map { retirement(by: $0.id) }
            ?? "was recovered from \(survivor ?? "a surviving member")"
        let skippedSalvage =
            recovery.restore != nil && recovery.salvaged == nil && recovery.deferred == nil
        for name in recovery.retiring {
            let note = skippedSalvage && name == survivor ? "\(unread); " : ""
            let stamp = RetiredMarker(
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

}
