import CLinux
package import ClusterAPI
package import Controller
package import DiskIO
import Glibc
import Planning
import StateFiles

/// Where an operator keeps what it must not forget:
///
///     <root>/lock                         held by the running operator; its process id and socket
///                                         are inside
///     <root>/operator.sock                commands of the CLI
///     <root>/heartbeat                    written every ten seconds while an operator is at work
///     <root>/ballast                      bytes that are given back when the disk is full
///     <root>/rejected.json                spec files that are currently rejected
///     <root>/events.jsonl                 rejections that no cluster's events report
///     <root>/bin/<program>-<sha>/         pinned copies of member programs
///     <root>/clusters/<namespace>/<name>/ one ClusterDirectory
///     <root>/trash/<when>-<namespace>-<name>/   deleted clusters, whole
///
/// The commands that only look (`get`, `describe`, `plan`, `events`, `journal`, `logs`,
/// `endpoints`) read it with or without an operator at work.
package struct StateDirectory: Sendable {
    /// Absolute, without symbolic links, since processes are recognised by it.
    package let root: String
    package let disk: any Disk
    /// There was nothing of an operator in it when it was opened for an operator.
    package private(set) var isNew = false

    /// The state directory of the system service.
    package static let servicePath = "/var/lib/etcd-operator"

    /// A directory that exists.
    package init(existing path: String, on disk: any Disk = FileDisk()) throws(OperatorError) {
        let absolute = absolutePath(path)
        let names: [String]?
        do throws(DiskError) {
            let isFolder = try disk.status(absolute)?.isDirectory == true
            names = isFolder ? try disk.list(absolute) : nil
        } catch {
            throw OperatorError(state: error)
        }
        // In any other folder it would look as if all clusters were gone. In an empty one an
        // operator may be about to begin.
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

    /// A directory that is made when it is absent, and proven to be writable.
    ///
    /// One that is lost looks like one that never was, and a new, empty cluster would come up in
    /// place of the old. So the folder above it must be there, and no disk may be missing that the
    /// machine should have mounted.
    ///
    /// - Parameter withParents: Make the folders above it too, for a place that nobody chose.
    package init(
        creating path: String,
        withParents: Bool = false,
        mounts: MountTable = MountTable(),
        on disk: any Disk = FileDisk()
    ) throws(OperatorError) {
        let absolute = absolutePath(path)
        let isNew: Bool
        do throws(DiskError) {
            isNew = try disk.status(absolute + "/clusters") == nil
            let isThere = try disk.status(absolute) != nil
            let canBeMade = try disk.status(absolute.parent)?.isDirectory == true
            if !isThere, !canBeMade, !withParents {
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
        if !isNew { try checkOwner(of: absolute + "/clusters", on: disk) }
        do throws(DiskError) {
            for folder in ["", "/clusters", "/bin", "/trash"] {
                try disk.createDirectory(absolute + folder)
            }
            try disk.replace(absolute + "/writable", with: [])
            try disk.remove(absolute + "/writable")
        } catch {
            throw OperatorError(state: error)
        }
        try self.init(existing: absolute, on: disk)
        self.isNew = isNew
    }

    /// Where the operator that holds the lock listens: it says so in the lock file, since another
    /// environment would lead elsewhere.
    package var socket: String {
        // Without an operator there may be no such file.
        let text = (try? disk.read(root + "/lock", maxSize: 4096)).map {
            String(decoding: $0, as: UTF8.self)
        }
        let lines = text?.split(separator: "\n") ?? []
        return lines.count > 1 ? String(lines[1]) : ControlSocket.path(for: root)
    }

    /// How often an operator that is at work says so.
    package static let heartbeatInterval = Duration.seconds(10)

    package func beat() throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try disk.replaceContent(of: root + "/heartbeat", with: Array("\(getpid())\n".utf8))
        }
    }

    /// The process of the operator that was at work last; nil where nobody knows.
    package var lastManager: Int32? {
        let text = try? disk.read(root + "/heartbeat", maxSize: 256)
        return text.flatMap { Int32(String(decoding: $0.dropLast(), as: UTF8.self)) }
    }

    /// When an operator was at work last, by the machine's clock; nil where nobody knows.
    package var heartbeat: Timestamp? {
        let status = try? disk.status(root + "/heartbeat")
        return status.map { Timestamp(seconds: $0.modified / 1_000_000_000) }
    }

    /// The process of the operator that listens for commands; nil where none does. It may have been
    /// stopped, and then does nothing.
    package var manager: Int32? {
        let listens = unsafe clinux_unix_listener(socket)
        guard listens == 0 || listens == -EAGAIN || listens == -EACCES else { return nil }
        let text = try? disk.read(root + "/lock", maxSize: 4096)
        let words = String(decoding: text ?? [], as: UTF8.self).split(separator: "\n")
        guard let process = words.first.flatMap({ Int32($0) }) else { return nil }
        // Who may not ask the socket has to believe the file.
        return listens == -EACCES && !processExists(process) ? nil : process
    }

    /// Takes the lock, or says which process holds it.
    ///
    /// - Parameter process: Who takes it; nil: this process.
    package func lock(as process: Int32? = nil) throws(OperatorError) -> StateLock {
        try checkOwner(of: root + "/clusters", on: disk)
        return try StateLock(path: root + "/lock", process: process ?? getpid(), on: disk)
    }

    /// The clusters of which anything is kept, in the order of their names.
    package func clusters() throws(OperatorError) -> [ClusterName] {
        do throws(DiskError) {
            var names: [ClusterName] = []
            for namespace in try folders(root + "/clusters") {
                for name in try folders("\(root)/clusters/\(namespace)") {
                    names.append(ClusterName(namespace: namespace, name: name))
                }
            }
            return names.sorted()
        } catch {
            throw OperatorError(state: error)
        }
    }

    package func cluster(_ name: ClusterName) -> ClusterDirectory {
        ClusterDirectory(
            name: name,
            path: "\(root)/clusters/\(name.namespace)/\(name.name)",
            disk: disk
        )
    }

    private func folders(_ path: String) throws(DiskError) -> [String] {
        guard try disk.status(path) != nil else { return [] }
        var found: [String] = []
        for name in try disk.list(path) {
            if try disk.status("\(path)/\(name)")?.isDirectory == true { found.append(name) }
        }
        return found
    }
}

/// The state directory, held.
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
            let text = (try? disk.read(path, maxSize: 4096)).map {
                String(decoding: $0, as: UTF8.self)
            }
            let holder = text?.split(separator: "\n").first.flatMap { Int32($0) }
            throw OperatorError(
                .locked,
                "the state directory is locked by another operator"
                    + (holder.map { " (process \($0))" } ?? ""),
                at: path,
                remedy: "stop it first, or use another --state-dir"
            )
        }
    }

    /// Tells where the holder listens.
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
    /// Writes in place, for a file that must stay the same one, as what a lock belongs to, or that
    /// need not outlast a power loss.
    func replaceContent(of path: String, with bytes: [UInt8]) throws(DiskError) {
        let file = try open(path, .createOrOpen)
        defer { file.close() }
        // In this order, since a full disk takes no bytes for a file that was just cut off.
        try file.write(bytes, at: 0)
        try file.truncate(to: Int64(bytes.count))
    }
}

/// What root writes into another user's directory that user could not use afterwards.
package func checkOwner(of folder: String, on disk: any Disk) throws(OperatorError) {
    // Only a work Pod has this variable. If its user changes, the kubelet shares the files.
    if environment("WRITER_PLACE") != nil { return }
    guard disk is FileDisk, let owner = owner(of: folder), owner != effectiveUser() else { return }
    throw OperatorError(
        .refused,
        "owned by user \(owner), but this process runs as user \(effectiveUser())",
        at: folder,
        remedy: "run the command as the owner (`sudo -u '#\(owner)' ...`)"
    )
}
