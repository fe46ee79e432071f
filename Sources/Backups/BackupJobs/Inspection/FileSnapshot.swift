import Adapters
import Backup
package import Controller
import DiskIO
import ProcessesAndFiles

/// A user's snapshot file, or the data directory of a member that does not run. It is only read.
package struct FileSnapshot {
    package let path: String
    private let source: RestoreSource
    private let disk = FileDisk()

    /// - Parameter path: An absolute path.
    package init(_ path: String) throws(OperatorError) {
        self.path = path
        guard try onDisk({ () throws(DiskError) in try FileDisk().status(path) }) != nil else {
            throw OperatorError(.notFound, "no such file or directory", at: path)
        }
        source = try RestoreSource(path: path, on: FileDisk())
    }

    /// Makes a plain snapshot available at `target`, as a link if the file is one already.
    ///
    /// - Parameter verifies: False leaves the checksum to the file's reader.
    func write(to target: String, verifies: Bool, tell: (String) -> Void)
        async throws(OperatorError)
    {
        let scratch = PastSnapshot.workPath(of: target)
        try onDisk { () throws(DiskError) in try disk.createDirectory(scratch) }
        tell("reading \(path)")
        let made: String?
        if case .data(let data) = source {
            made = try await RestoreSourceCheck.salvage(data, scratch: scratch)
        } else {
            made =
                try isPlain()
                ? nil : RestoreSourceCheck.snapshot(at: path, named: path, scratch: scratch)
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
        _ = try SnapshotTrailer.isThere(in: file, named: path, isRight: made != nil || !verifies)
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
        return try !SnapshotInput(file, named: path).isCompressed
    }

    /// What the user should know about the data; nil if nothing.
    package var caveat: String? {
        guard case .file = source, path.hasSuffix("/member/snap/db") else { return nil }
        return "\(path) may lack the last writes, which only the WAL has; name the whole data "
            + "directory if you have it"
    }
}
