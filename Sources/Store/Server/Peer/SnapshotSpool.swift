import DiskIO
import LMDBStore
import Synchronization

/// Temporary files for snapshots that are being sent to or received from peers.
final class SnapshotSpool: Sendable {
    let disk: any Disk
    private let directory: String
    /// The database that snapshots are made of.
    private let store: StoreFolder
    private let count = Atomic<UInt64>(0)

    init(directory: String, disk: any Disk) {
        self.directory = directory
        store = StoreFolder(Path.parent(of: directory) + "/store", on: disk)
        self.disk = disk
    }

    /// Space kept free for the WAL while a snapshot file exists.
    private static let reserve: Int64 = 256 << 20

    /// Creates an empty file for an incoming snapshot. Its name starts with `tmp`, as in etcd, and
    /// the operator takes its growth as progress.
    ///
    /// - Throws: `.noSpace` if another copy of the database would not fit, since a member that
    ///   fills its own disk exits.
    func create() throws(DiskError) -> any DiskFile {
        try create("tmp" + nextName(), in: directory, size: store.size())
    }

    /// A new, empty file for an outgoing snapshot, even if the data directory was deleted: a
    /// snapshot is then the only way to save the data.
    ///
    /// The directory is not recreated, because it would look like a member's data. Instead, the
    /// file is created in the nearest usable parent or in a temporary directory, and unlinked.
    func createOutgoing(databaseSize size: Int64) throws(DiskError) -> any DiskFile {
        if try disk.status(directory) != nil {
            return try create(nextName(), in: directory, size: size)
        }
        let name = ".etcd-member-snapshot-\(UInt64.random(in: .min ... .max))"
        var failures: [String] = []
        for fallback in fallbackDirectories {
            do throws(DiskError) {
                let file = try create(name, in: fallback, size: size)
                try disk.remove(file.path)
                return file
            } catch {
                if error.kind != .notFound { failures.append(error.description) }
            }
        }
        let reason = "it was deleted; create it, or fix one of: " + failures.joined(separator: "; ")
        throw DiskError(.notFound, "write a snapshot to", directory, reason: reason)
    }

    private var fallbackDirectories: [String] {
        var parents: [String] = []
        var parent = Path.parent(of: directory)
        while parent != "/" {
            parents.append(parent)
            parent = Path.parent(of: parent)
        }
        return parents + ["/var/tmp", "/tmp"]
    }

    private func nextName() -> String {
        "\(count.add(1, ordering: .relaxed).newValue).db"
    }

    private func create(
        _ name: String,
        in directory: String,
        size: Int64
    ) throws(DiskError) -> any DiskFile {
        try checkSpace(for: size, in: directory)
        return try disk.open("\(directory)/\(name)", .create)
    }

    /// Throws `.noSpace` unless a copy of the database would leave `reserve` free for the WAL.
    func checkSpace(for size: Int64, in place: String? = nil) throws(DiskError) {
        let directory = place ?? directory
        guard try disk.freeSpace(directory) - SnapshotSpool.reserve >= size else {
            let reason = "not enough free space for a \(size >> 20) MiB copy of the database"
            throw DiskError(.noSpace, "write a snapshot to", directory, reason: reason)
        }
    }

    /// Closes and removes a spool file. Leftovers are removed at the next start.
    func discard(_ file: any DiskFile) {
        _ = try? disk.remove(file.path)
        // Freeing gigabytes at once would delay the log's syncs. Closing frees whatever is left.
        let step: Int64 = 32 << 20
        for size in stride(from: ((try? file.size()) ?? 0) - step, to: 0, by: -Int(step)) {
            try? file.truncate(to: size)
        }
        file.close()
    }
}
