import Adapters
import CLinux
package import ClusterAPI
package import Controller
package import DiskIO
import Libc

/// The directory that holds an operator's persistent state:
///
///     <root>/lock                         held by the running operator; contains its PID and
///                                         socket path
///     <root>/operator.sock                control socket for the CLI
///     <root>/heartbeat                    written every ten seconds while an operator runs
///     <root>/ballast                      reserved space, freed when the disk is full
///     <root>/rejected.json                spec files that are currently rejected
///     <root>/events.jsonl                 rejections that no cluster's events report
///     <root>/bin/<program>-<sha>/         pinned copies of member binaries
///     <root>/clusters/<namespace>/<name>/ one ClusterDirectory
///     <root>/trash/<when>-<namespace>-<name>/   complete directories of deleted clusters
///
/// The read-only commands (`get`, `describe`, `plan`, `events`, `journal`, `logs`, `endpoints`)
/// read it whether or not an operator is running.
package struct StateDirectory: Sendable {
    /// Absolute and without symbolic links, because member processes are identified by this path.
    package let root: String
    package let disk: any Disk
    /// Whether `init(creating:)` found no operator state in the directory.
    package private(set) var isNew = false

    /// The state directory of the system service.
    package static let servicePath = "/var/lib/etcd-operator"

    package init(existing path: String, on disk: any Disk = FileDisk()) throws(OperatorError) {
        let absolute = absolutePath(path)
        let names: [String]?
        do throws(DiskError) {
            let isDirectory = try disk.status(absolute)?.isDirectory == true
            names = isDirectory ? try disk.list(absolute) : nil
        } catch {
            throw OperatorError(state: error, root: absolute)
        }
        // Reject unrelated directories, where all clusters would appear to be gone. Accept an empty
        // one, because an operator may be about to start in it.
        guard let names, names.isEmpty || names.contains("clusters") else {
            let service = StateDirectory.servicePath
            let isElsewhere = absolute != service && (try? disk.status(service)) != nil
            throw OperatorError(
                .notFound,
                names == nil ? "state directory not found" : "not a state directory",
                at: absolute,
                remedy: isElsewhere
                    ? "found one in \(service); select it with --state-dir"
                    : "start an operator with `etcd-operator run`, or pass another --state-dir"
            )
        }
        root = disk is FileDisk ? realPath(absolute) ?? absolute : absolute
        self.disk = disk
    }

    /// The root of a mounted volume. It may belong to another user, hold `lost+found` or be full,
    /// so nothing is written to it or expected in it.
    package init(volume path: String, on disk: any Disk = FileDisk()) throws(OperatorError) {
        let absolute = absolutePath(path)
        let status = try onDisk { () throws(DiskError) in try disk.status(absolute) }
        guard status?.isDirectory == true else {
            throw OperatorError(.notFound, "no such directory", at: absolute, remedy: "mount it")
        }
        root = disk is FileDisk ? realPath(absolute) ?? absolute : absolute
        self.disk = disk
    }

    /// Opens a state directory, creating it if needed, and checks that it is writable.
    ///
    /// A lost directory looks like one that never existed, and a new, empty cluster would replace
    /// the old one. So the parent directory must exist, and any file system that `/etc/fstab` lists
    /// for the path must be mounted.
    ///
    /// - Parameter withParents: Also create the parent directories. Meant for the default location.
    package init(
        creating path: String,
        withParents: Bool = false,
        mounts: MountTable = MountTable(),
        on disk: any Disk = FileDisk()
    ) throws(OperatorError) {
        let absolute = absolutePath(path)
        try Self.checkOwner(of: absolute, on: disk)
        let isNew: Bool
        do throws(DiskError) {
            isNew = try disk.status(absolute + "/clusters") == nil
            let exists = try disk.status(absolute) != nil
            let parentExists = try disk.status(absolute.parent)?.isDirectory == true
            if !exists, !parentExists, !withParents {
                throw DiskError(
                    .notFound,
                    "create the state directory",
                    absolute,
                    reason: "\(absolute.parent) is not a directory; create it, or mount its disk"
                )
            }
        } catch {
            throw OperatorError(state: error)
        }
        if isNew, disk is FileDisk, let missing = mounts.missing(for: absolute) {
            throw OperatorError(
                .state,
                "no state found, and \(missing) is listed in /etc/fstab but not mounted",
                at: absolute,
                remedy: "run `mount \(missing)`"
            )
        }
        do throws(DiskError) {
            for directory in ["", "/clusters", "/bin", "/trash"] {
                try disk.createDirectory(absolute + directory)
            }
            try disk.replace(absolute + "/writable", with: [])
            try disk.remove(absolute + "/writable")
        } catch {
            throw OperatorError(state: error)
        }
        try self.init(existing: absolute, on: disk)
        self.isNew = isNew
    }

    /// The control socket of the operator that holds the lock. It is read from the lock file,
    /// because the computed path depends on the process's environment.
    package var socket: String {
        let lines = disk.lines(ofLockFile: root + "/lock")
        return lines.count > 1 ? String(lines[1]) : ControlSocket.path(for: root)
    }

    /// How often a running operator writes the heartbeat file.
    package static let heartbeatInterval = Duration.seconds(10)

    package func writeHeartbeat() throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try disk.replaceContent(of: root + "/heartbeat", with: Array("\(getpid())\n".utf8))
        }
    }

    /// The PID of the operator that last wrote the heartbeat. Nil if unknown.
    package var lastOperatorPID: Int32? {
        let text = try? disk.read(root + "/heartbeat", maxSize: 256)
        return text.flatMap { Int32(String(decoding: $0.dropLast(), as: UTF8.self)) }
    }

    /// The wall-clock time of the last heartbeat. Nil if unknown.
    package var heartbeat: Timestamp? {
        let status = try? disk.status(root + "/heartbeat")
        return status.map { Timestamp(seconds: $0.modified / 1_000_000_000) }
    }

    /// The PID of the operator that listens on the control socket, or nil if none does. The process
    /// may be suspended, and so not making progress.
    package var manager: Int32? {
        let listens = unsafe clinux_unix_listener(socket)
        guard listens == 0 || listens == -EAGAIN || listens == -EACCES else { return nil }
        let lines = disk.lines(ofLockFile: root + "/lock")
        guard let process = lines.first.flatMap({ Int32($0) }) else { return nil }
        // Without permission to connect, trust the lock file if its process exists.
        return listens == -EACCES && !processExists(process) ? nil : process
    }

    /// Takes the lock, or throws an error that names the process holding it.
    ///
    /// - Parameter process: The PID to record as the holder. Defaults to this process.
    package func lock(as process: Int32? = nil) throws(OperatorError) -> StateLock {
        try Self.checkOwner(of: root, on: disk)
        return try StateLock(path: root + "/lock", process: process ?? getpid(), on: disk)
    }

    /// The clusters that have a directory, sorted by name.
    package func clusters() throws(OperatorError) -> [ClusterName] {
        try onDisk { () throws(DiskError) in
            var names: [ClusterName] = []
            for namespace in try subdirectories(root + "/clusters") {
                for name in try subdirectories("\(root)/clusters/\(namespace)") {
                    names.append(ClusterName(namespace: namespace, name: name))
                }
            }
            return names.sorted()
        }
    }

    package func cluster(_ name: ClusterName) -> ClusterDirectory {
        ClusterDirectory(
            name: name,
            path: "\(root)/clusters/\(name.namespace)/\(name.name)",
            disk: disk
        )
    }

    private func subdirectories(_ path: String) throws(DiskError) -> [String] {
        guard try disk.status(path) != nil else { return [] }
        var found: [String] = []
        for name in try disk.list(path) {
            if try disk.status("\(path)/\(name)")?.isDirectory == true { found.append(name) }
        }
        return found
    }
}

package final class StateLock: Sendable {
    private let lock: any DiskLock
    private let path: String
    private let process: Int32
    private let disk: any Disk

    fileprivate init(path: String, process: Int32, on disk: any Disk) throws(OperatorError) {
        self.path = path
        self.process = process
        self.disk = disk
        do throws(DiskError) {
            lock = try disk.lock(path)
            try disk.replaceContent(of: path, with: Array("\(process)\n".utf8))
        } catch {
            guard error.kind == .locked else { throw OperatorError(state: error) }
            let holder = disk.lines(ofLockFile: path).first.flatMap { Int32($0) }
            throw OperatorError(
                .locked,
                "the state directory is locked by another operator"
                    + (holder.map { " (process \($0))" } ?? ""),
                at: path,
                remedy: "stop it first, or use another --state-dir"
            )
        }
    }

    /// Writes the path of the holder's control socket to the lock file.
    package func publish(socket: String) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try disk.replaceContent(of: path, with: Array("\(process)\n\(socket)\n".utf8))
        }
    }

    package func release() {
        lock.release()
    }
}

extension Disk {
    /// Empty if the file cannot be read, as before the first operator has started.
    fileprivate func lines(ofLockFile path: String) -> [Substring] {
        let bytes = (try? read(path, maxSize: 4096)) ?? []
        return String(decoding: bytes, as: UTF8.self).split(separator: "\n")
    }

    func readIfPresent(_ path: String, maxSize: Int) throws(OperatorError) -> [UInt8]? {
        do throws(DiskError) {
            return try read(path, maxSize: maxSize)
        } catch {
            if error.kind == .notFound { return nil }
            throw OperatorError(state: error)
        }
    }

    /// Overwrites a file in place, without syncing. For files that must keep their inode, such as a
    /// lock file, or that need not survive a power loss.
    func replaceContent(of path: String, with bytes: [UInt8]) throws(DiskError) {
        let file = try open(path, .createOrOpen)
        defer { file.close() }
        // Write before truncating: on a full disk, a truncated file could not grow again.
        try file.write(bytes, at: 0)
        try file.truncate(to: Int64(bytes.count))
    }
}

extension StateDirectory {
    /// Rejects a state directory that another user owns. That user could not use the files that
    /// this one would write there.
    package static func checkOwner(of path: String, on disk: any Disk = FileDisk())
        throws(OperatorError)
    {
        guard disk is FileDisk, !isInWorkPod else { return }
        let (root, user) = (absolutePath(path), effectiveUser())
        // Another user may have made the directory for the operator, but root must not fill one.
        let isChecked = unsafe user == 0 || access(root, X_OK) != 0
        for checked in (isChecked ? [root] : []) + [root + "/clusters"] {
            guard let owner = owner(of: checked), owner != user else { continue }
            let asOwner = "run the command as the owner (`sudo -u '#\(owner)' ...`)"
            let reclaim = "run `sudo chown -R \(user):\(getegid()) \((root + "/").shellQuoted)`"
            let remedy = owner == 0 ? "if this user is to run the operator, \(reclaim)" : asOwner
            throw OperatorError(
                .refused,
                "owned by user \(owner), but this process runs as user \(user)",
                at: checked,
                remedy: RuntimeKind.current == .machine ? remedy : RuntimeKind.current.grantAccess
            )
        }
    }
}
