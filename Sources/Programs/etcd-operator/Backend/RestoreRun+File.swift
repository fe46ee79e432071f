import Adapters
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import Libc
import MachineOperator
import ProcessesAndFiles
import Verbs

// `restore --from-file`: checks a pipe, a file or a data directory, and keeps a copy.
extension RestoreRun {
    /// A snapshot file that this user's tools can read, and that is not encrypted.
    struct ReceivedFile {
        let path: String
        let name: String
    }

    /// Takes in what --from-file names; nil if that is a directory.
    func receive(_ argument: String, for directory: ClusterDirectory, scratch: String) throws
        -> ReceivedFile?
    {
        var (readable, name, storedNames) = (scratch + "/received", "", options.storedName)
        if let descriptor = RestoreInput.descriptor(named: argument) {
            name = descriptor == 0 ? "standard input" : "the pipe"
            guard isatty(descriptor) == 0 else {
                let remedy = "pipe a snapshot into it"
                throw CommandFailure(.usage, "\(name) is a terminal", remedy: remedy)
            }
            try KeptSnapshot.receive(from: descriptor, to: readable)
        } else {
            name = absolutePath(argument)
            guard let source = try RestoreInput.openSnapshot(name) else { return nil }
            defer { source.close() }
            // The tools that check the snapshot run as the state directory's owner.
            if unsafe access(name, R_OK) == 0 {
                readable = name
            } else {
                try onDisk { () throws(DiskError) in try FileDisk().copy(source, to: readable) }
            }
            storedNames = Sudo.asRoot { StoredNames.around(name) } + storedNames
        }
        let plain = try RestoreSourceCheck.decrypted(
            readable,
            named: name,
            storedAs: storedNames,
            for: directory,
            scratch: scratch
        )
        return ReceivedFile(path: plain, name: name)
    }

    /// Reads the directory now, so that data which cannot be read is refused at once. Returns false
    /// if this command lacks the room or the tool, which the operator may have.
    func restore(
        _ request: ClusterSpec.Restore,
        fromData data: String,
        _ directory: ClusterDirectory
    ) async throws -> Bool {
        try await withTemporaryDirectory { scratch in
            let snapshot: String
            do throws(OperatorError) {
                snapshot = try await RestoreSourceCheck.salvage(data, scratch: scratch)
            } catch {
                guard error.lacksSpace == true || error.code == .binaryMissing else { throw error }
                RestorePreflight.warn("cannot inspect \(data): \(error)")
                return false
            }
            try await restore(request, from: .init(path: snapshot, name: data), scratch, directory)
            return true
        }
    }

    /// Checks a snapshot file, and schedules the restore from a copy of it.
    func restore(
        _ request: ClusterSpec.Restore,
        from file: ReceivedFile,
        _ scratch: String,
        _ directory: ClusterDirectory
    ) async throws {
        let (plain, name) = (file.path, file.name)
        let snapshot = try await RestorePreflight.LocalSnapshot.read(
            plain,
            named: name,
            scratch: scratch
        )
        if snapshot.size?.isMultiple(of: 512) == true {
            Terminal.standardError.write(
                "warning: \(name) is a bare database file, so it may lack the last writes, which "
                    + "only the WAL has; use the whole data directory if you have it\n"
            )
        }
        let copy = KeptSnapshot(for: directory)
        var wanted = request
        (wanted.backup, wanted.file) = (nil, copy.path)
        do {
            try schedule(wanted, from: name, nil, snapshot, directory) {
                if isPreview { return }
                let source = try FileDisk().open(plain, .read)
                defer { source.close() }
                try copy.keep(source)
            }
        } catch let error as OperatorError where error.code == .refused {
            try copy.discard()
            throw error
        }
        if !isPreview { try copy.removeOthers() }
    }
}
