import Adapters
import Backup
import ClusterAPI
import ClusterModel
package import Controller
import DiskIO
package import ProcessesAndFiles

/// Checks a local restore source as the operator will, so that a command can refuse it first.
package enum RestoreSourceCheck {
    /// Returns the path of the plain snapshot, or nil for a member's directory.
    ///
    /// - Parameter scratch: A directory for the decompressed copy.
    package static func snapshot(
        at path: String,
        named name: String,
        scratch: String
    ) throws(OperatorError) -> String? {
        let disk = FileDisk()
        if case .data = try SnapshotSource(path: path, on: disk) { return nil }
        let file = try onDisk { () throws(DiskError) in try disk.open(path, .read) }
        defer { file.close() }
        let input = try SnapshotInput(file, named: name)
        guard input.isCompressed else {
            _ = try SnapshotTrailer.isThere(in: file, named: name)
            return path
        }
        let plain = scratch + "/decompressed.db"
        let target = try onDisk { () throws(DiskError) in try disk.open(plain, .create) }
        defer { target.close() }
        try input.extract(to: target) { _ throws(DiskError) in
            try disk.checkRoom(for: 0, to: "decompress it in $TMPDIR,", scratch)
        }
        _ = try SnapshotTrailer.isThere(in: target, named: name)
        return plain
    }

    /// Returns the path of a decrypted copy if the file is an encrypted backup, or else `path`.
    ///
    /// - Parameter paths: Paths that end with some of the backup's name in its store.
    package static func decrypted(
        _ path: String,
        named name: String,
        storedAs paths: [String],
        for cluster: ClusterDirectory,
        scratch: String
    ) throws(OperatorError) -> String {
        let disk = FileDisk()
        let file = try onDisk { () throws(DiskError) in try disk.open(path, .read) }
        defer { file.close() }
        let found = try onDisk { () throws(DiskError) in try SealedBackupFile(file) }
        guard let sealed = found else { return path }
        let ring = try cluster.resource()?.spec.backup.keyRing() ?? .none
        guard !ring.isEmpty else {
            throw OperatorError(
                .refused,
                "\(name) is an encrypted backup, and \(cluster.name.argument) has no key",
                remedy: "name the backup's key in spec.backup.encryption first"
            )
        }
        let timelines: [String] =
            try cluster.record().map { record in
                (0...record.incarnation).map { "\(record.uid)-\($0)" }
            } ?? []
        let plain = scratch + "/decrypted"
        let target = try onDisk { () throws(DiskError) in
            try disk.checkRoom(for: try file.size(), to: "decrypt it in $TMPDIR", scratch)
            return try disk.open(plain, .create)
        }
        defer { target.close() }
        let names = SealedBackupFile.names(from: paths, of: cluster.name, timelines: timelines)
        do throws(StoreError) {
            try sealed.decrypt(named: names, ring, to: target)
        } catch {
            throw SnapshotInput.failure(error, name)
        }
        return plain
    }

    /// The data directory at `path`, to `salvage`. Nil if the operator reads it with upstream etcd,
    /// in which case this only checks that no process uses it.
    package static func dataToSalvage(at path: String, hasEtcd: Bool) throws(OperatorError)
        -> String?
    {
        let disk = FileDisk()
        guard case .data(let data) = try SnapshotSource(path: path, on: disk) else { return nil }
        try DataClaim(data: data, on: disk, toRead: true).release()
        let database = try onDisk { () throws(DiskError) in
            try disk.status(data + "/member/snap/db")
        }
        return hasEtcd && database != nil ? nil : data
    }

    /// Makes a snapshot from a data directory with its WAL, which stay unchanged. Returns its path.
    package static func salvage(_ data: String, scratch: String) async throws(OperatorError)
        -> String
    {
        let (disk, copy, snapshot) = (FileDisk(), scratch + "/data", scratch + "/salvaged.db")
        let claim = try DataClaim(data: data, on: disk, toRead: true)
        defer { claim.release() }
        do throws(DiskError) {
            let needed = 3 * (try disk.size(of: data))
            try disk.checkRoom(for: needed, to: "copy it to $TMPDIR", scratch)
            try await disk.copy(data, to: copy)
        } catch {
            throw OperatorError(state: error)
        }
        do throws(OperatorError) {
            try await SnapshotReader(memberBinary: nil).salvage(copy, as: snapshot)
        } catch {
            // The user does not know the copy, which is about to go.
            let what = error.what.replacing(copy, with: data)
            throw OperatorError(error.code, "cannot use \(data): \(what)")
        }
        try onDisk { () throws(DiskError) in try disk.removeAll(copy) }
        return snapshot
    }
}
