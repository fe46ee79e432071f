import Adapters
import Backup
package import Controller
import DiskIO
package import ProcessesAndFiles

/// A user's snapshot file, or the data directory of a member that does not run. It is only read.
package struct FileSnapshot {
    private let path: String
    /// For messages.
    package let name: String
    private let source: SnapshotSource
    private let disk = FileDisk()

    /// - Parameter path: An absolute path.
    package init(_ path: String, named name: String? = nil) throws(OperatorError) {
        (self.path, self.name) = (path, name ?? path)
        guard try onDisk({ () throws(DiskError) in try FileDisk().status(path) }) != nil else {
            throw OperatorError(.notFound, "no such file or directory", at: path)
        }
        source = try SnapshotSource(path: path, on: FileDisk())
    }

    /// Makes a plain snapshot available at `target`, as a link if the file is one already.
    ///
    /// - Parameter verifies: False leaves the checksum to the file's reader.
    /// - Returns: Whether the snapshot has a checksum.
    @discardableResult
    func write(to target: String, verifies: Bool, tell: (String) -> Void)
        async throws(OperatorError) -> Bool
    {
        let scratch = RestorePlan.workPath(of: target)
        try onDisk { () throws(DiskError) in try disk.createDirectory(scratch) }
        tell("reading \(name)")
        let made: String?
        if case .data(let data) = source {
            made = try await RestoreSourceCheck.salvage(data, scratch: scratch)
        } else {
            made =
                try isPlain()
                ? nil : RestoreSourceCheck.snapshot(at: path, named: name, scratch: scratch)
        }
        let file = try onDisk { () throws(DiskError) -> any DiskFile in
            if let made {
                try disk.rename(made, to: target)
            } else {
                try disk.link(target, to: path)
            }
            return try disk.open(target, .read)
        }
        defer { file.close() }
        return try SnapshotTrailer.isThere(in: file, named: name, isRight: made != nil || !verifies)
    }

    /// What a whole read of the file shows.
    package struct Findings {
        package let facts: SnapshotFacts
        package let traits: DatabaseTraits
        /// The size of the snapshot, without any compression.
        package let size: Int64
        /// False for a bare database file, in which damage to a value cannot be seen.
        package let hasChecksum: Bool
    }

    /// Reads all of the file, and throws if it is damaged.
    ///
    /// - Parameter folder: A directory for temporary files.
    package func check(in folder: String, tell: (String) -> Void) async throws(OperatorError)
        -> Findings
    {
        let plain = folder + "/0.db"
        let hasChecksum = try await write(to: plain, verifies: true, tell: tell)
        do throws(OperatorError) {
            return Findings(
                facts: try await SnapshotReader(memberBinary: nil).facts(of: plain),
                traits: try await DatabaseTraits.read(plain),
                size: try onDisk { () throws(DiskError) in
                    let file = try disk.open(plain, .read)
                    defer { file.close() }
                    return try file.size()
                },
                hasChecksum: hasChecksum
            )
        } catch {
            throw ClusterSnapshot.file(self).rename(plain, of: folder, in: error)
        }
    }

    /// False if the file is compressed. Throws if it is in use, encrypted or no snapshot.
    private func isPlain() throws(OperatorError) -> Bool {
        do throws(DiskError) {
            try disk.lockToRead(path).release()
        } catch {
            guard error.kind == .locked else { throw OperatorError(.refused, error.description) }
            let remedy = "stop it, or use a file from `etcdctl snapshot save`"
            throw OperatorError(.refused, "a running etcd has it open", at: path, remedy: remedy)
        }
        let file = try onDisk { () throws(DiskError) in try disk.open(path, .read) }
        defer { file.close() }
        guard try onDisk({ () throws(DiskError) in try SealedBackupFile(file) }) == nil else {
            let remedy = "name its cluster and the backup, with -f and a spec that has the key"
            throw OperatorError(.refused, "it is an encrypted backup", at: path, remedy: remedy)
        }
        return try !SnapshotInput(file, named: name).isCompressed
    }

    /// What the user should know about the data; nil if nothing.
    package var caveat: String? {
        guard case .file = source, name.hasSuffix("/member/snap/db") else { return nil }
        return "\(name) may lack the last writes, which only the WAL has; name the whole data "
            + "directory if you have it"
    }
}
