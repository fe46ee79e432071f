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
    func restore(
        _ request: ClusterSpec.Restore,
        from descriptor: Int32,
        _ directory: ClusterDirectory
    ) async throws {
        let name = descriptor == 0 ? "standard input" : "the pipe"
        guard isatty(descriptor) == 0 else {
            throw CommandFailure(.usage, "\(name) is a terminal", remedy: "pipe a snapshot into it")
        }
        try await withTemporaryDirectory { scratch in
            let received = scratch + "/received"
            try KeptSnapshot.receive(from: descriptor, to: received)
            try await restore(request, from: received, named: name, scratch, directory)
        }
    }

    func restore(
        _ request: ClusterSpec.Restore,
        from source: any DiskFile,
        at path: String,
        _ directory: ClusterDirectory
    ) async throws {
        try await withTemporaryDirectory { scratch in
            var readable = path
            // The tools that check the snapshot run as the state directory's owner.
            if unsafe access(path, R_OK) != 0 {
                readable = scratch + "/received"
                try onDisk { () throws(DiskError) in try FileDisk().copy(source, to: readable) }
            }
            let names: [String] = Sudo.asRoot { StoredNames.around(path) }
            try await restore(
                request,
                from: readable,
                named: path,
                storedAs: names,
                scratch,
                directory
            )
        }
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
            try await restore(request, from: snapshot, named: data, scratch, directory)
            return true
        }
    }

    /// Checks a snapshot file, and schedules the restore from a copy of it.
    ///
    /// - Parameter names: See `StoredNames`.
    private func restore(
        _ request: ClusterSpec.Restore,
        from path: String,
        named name: String,
        storedAs names: [String] = [],
        _ scratch: String,
        _ directory: ClusterDirectory
    ) async throws {
        let plain = try RestoreSourceCheck.decrypted(
            path,
            named: name,
            storedAs: names + options.storedName,
            for: directory,
            scratch: scratch
        )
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
