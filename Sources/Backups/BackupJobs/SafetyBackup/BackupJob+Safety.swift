import Adapters
import Backup
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import ProcessesAndFiles

extension BackupJob {
    /// Uploads the safety backups that restores have left on the disk.
    ///
    /// - Returns: The problem of each one that cannot be read, by name. Those stay on the disk.
    func storeSafety(
        _ record: ClusterRecord,
        _ fence: Fence,
        _ ring: KeyRing,
        _ contents: BackupSeries.Contents,
        _ targets: inout WriteSet,
        _ memory: inout CachedBackupState
    ) async throws(OperatorError) -> [String: String] {
        let disk = directory.disk
        let folder = cluster.safetyFolder
        let names = try onDisk { () throws(DiskError) in
            try disk.createDirectory(directory.spool)
            return try disk.status(folder) == nil ? [] : try disk.list(folder)
        }
        var unsaved: [String: String] = [:]
        for name in names where name.hasSuffix(".json") {
            do throws(OperatorError) {
                try await storeSafety(name, record, fence, ring, contents, &targets, &memory)
            } catch {
                // A store error would affect the other safety backups too.
                if error.code == .store { throw error }
                unsaved["safety/\(name.dropLast(5))"] = error.description
            }
        }
        return unsaved
    }

    private func storeSafety(
        _ name: String,
        _ record: ClusterRecord,
        _ fence: Fence,
        _ ring: KeyRing,
        _ contents: BackupSeries.Contents,
        _ targets: inout WriteSet,
        _ memory: inout CachedBackupState
    ) async throws(OperatorError) {
        let disk = directory.disk
        let folder = cluster.safetyFolder
        let path = "\(folder)/\(name.dropLast(5)).db"
        guard let saved = try StateFile.load(SafetyBackup.self, at: "\(folder)/\(name)", on: disk),
            try onDisk({ () throws(DiskError) in try disk.status(path) }) != nil
        else { return }
        tell("storing the safety backup taken before restore \(saved.restore)")
        let snapshot = try onDisk { () throws(DiskError) in try disk.open(path, .write) }
        defer { snapshot.close() }
        try onDisk { () throws(DiskError) in try checkRoom(for: try snapshot.size()) }
        if saved.hasHash == false {
            try SnapshotTrailer.renew(in: snapshot)
        } else if try !SnapshotTrailer.isThere(in: snapshot) {
            try SnapshotTrailer.add(to: snapshot)
        }
        let backup = Backup.name(at: saved.time, random: host.random())
        let facts = try await reader.facts(of: path)
        let packed = "\(directory.spool)/\(backup).object"
        let object = try onDisk { () throws(DiskError) in try disk.open(packed, .create) }
        defer {
            object.close()
            // A retry compresses the snapshot again, under a new name.
            try? disk.remove(packed)
        }
        let context = BackupSeries.encryptionContext(
            of: record.cluster,
            uid: record.uid,
            incarnation: saved.incarnation,
            name: backup
        )
        let sums = try SnapshotPacker(object: object, ring: ring, context: context).run(snapshot)
        var manifest = Backup(
            name: backup,
            of: record.cluster,
            uid: record.uid,
            incarnation: saved.incarnation,
            clusterID: saved.clusterID,
            time: saved.time,
            cause: .safety,
            revision: facts.hashRevision,
            compactRevision: facts.compactRevision,
            hash: facts.hash,
            member: saved.member,
            etcdVersion: "",
            epoch: fence.epoch,
            snapshot: sums.snapshot,
            object: sums.object,
            keyID: ring.sealingKey,
            resource: record.accepted.toKeep.tree
        )
        (manifest.leases, manifest.defaults) = (facts.leases, record.defaults)
        memory.number(&manifest, after: contents)
        memory.count(manifest)
        try storing { () throws(StoreError) in
            try targets.write { copy, _ throws(StoreError) in
                try copy.add(manifest, object, ring) { _ in }
            }
        }
        if let covered = saved.covers {
            let waiting = try cluster.membersWithTrashedData()
            memory.savedMembers = (memory.savedMembers ?? [:])
                .merging(covered.map { ($0, backup) }) { $1 }.filter { waiting.contains($0.key) }
            try directory.save(memory)
        }
        try onDisk { () throws(DiskError) in
            try disk.remove(path)
            try disk.remove("\(folder)/\(name)")
            if try disk.status(path + ".log") != nil { try disk.remove(path + ".log") }
        }
    }
}
