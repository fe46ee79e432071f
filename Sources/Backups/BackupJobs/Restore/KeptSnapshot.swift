import Adapters
import ClusterAPI
import ClusterModel
package import Controller
package import DiskIO
import Libc
package import ProcessesAndFiles

/// The copy of a snapshot that `restore` was given. The operator may start much later, and may be
/// unable to read the user's file or pipe.
///
/// The copy stays in the cluster's directory until the restore has finished. On one machine with a
/// store, it stays while the spec names it: a timeline without a backup is restored from it again.
package struct KeptSnapshot: Sendable {
    private static let prefix = "piped-snapshot-"

    private let cluster: ClusterDirectory
    /// The path of the durable copy, for `spec.restore`.
    package let path: String

    package init(for cluster: ClusterDirectory) {
        self.cluster = cluster
        path = absolutePath("\(cluster.path)/\(Self.prefix)\(wallNanoseconds())")
    }

    /// Copies everything from a file descriptor to a new file.
    package static func receive(from descriptor: Int32, to path: String) throws(OperatorError) {
        let disk = FileDisk()
        try onDisk { () throws(DiskError) in
            let file = try disk.open(path, .create)
            defer { file.close() }
            let capacity = 1 << 20
            var buffer = [UInt8](repeating: 0, count: capacity)
            var size: Int64 = 0
            while true {
                let count = unsafe Libc.read(descriptor, &buffer, capacity)
                if count == 0 { return }
                if count < 0, errno == EINTR { continue }
                guard count > 0 else { throw DiskError(errno: errno, "read", "the pipe") }
                try disk.checkRoom(for: 0, to: "buffer the snapshot in $TMPDIR", path)
                try file.write(Array(buffer[..<count]), at: size)
                size += Int64(count)
            }
        }
    }

    /// Makes the durable copy.
    package func keep(_ source: any DiskFile) throws(OperatorError) {
        try onDisk { () throws(DiskError) in try cluster.disk.copy(source, to: path) }
    }

    /// Removes the copy of a restore that was not requested after all.
    package func discard() throws(DiskError) { try cluster.disk.removeAll(path) }

    /// Removes the copies of earlier restores that this one has replaced in the spec.
    package func removeOthers() throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            for name in try cluster.disk.list(cluster.path)
            where name.hasPrefix(Self.prefix) && name != path.lastComponent {
                try cluster.disk.removeAll("\(cluster.path)/\(name)")
            }
        }
    }

    /// Removes the copies that are no longer needed.
    static func removeUsed(by record: ClusterRecord, in cluster: ClusterDirectory) throws(DiskError)
    {
        let sources = (record.restores ?? []).filter { $0.isDone && $0.source.contains(prefix) }
        if sources.isEmpty { return }
        let spec = record.accepted.spec
        // A work Pod's volume needs the space for backups.
        let kept = spec.backup.store.isThere && !record.isOnKubernetes ? spec.restore?.file : nil
        for name in try cluster.disk.list(cluster.path)
        where name.hasPrefix(prefix) && sources.contains(where: { $0.source.contains(name) }) {
            if name != kept?.lastComponent { try cluster.disk.removeAll("\(cluster.path)/\(name)") }
        }
    }
}

extension Disk {
    /// Durably copies an open file to a new one. Leaves nothing if that fails.
    package func copy(_ source: any DiskFile, to path: String) throws(DiskError) {
        try checkRoom(for: try source.size(), to: "copy the snapshot to", path.parent)
        let copy = try open(path, .create)
        defer { copy.close() }
        do throws(DiskError) {
            try copy.fill(from: source)
            try copy.sync()
            try syncDirectory(path.parent)
        } catch {
            // The first error is the one to report.
            try? remove(path)
            throw error
        }
    }
}
