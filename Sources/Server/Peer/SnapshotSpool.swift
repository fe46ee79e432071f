import Storage
import Synchronization

/// Where the files of snapshots on their way to and from peers lie, for as long as that takes.
final class SnapshotSpool: Sendable {
    let disk: any Disk
    private let directory: String
    /// The database that snapshots are made of.
    private let store: String
    private let count = Atomic<UInt64>(0)

    init(directory: String, disk: any Disk) {
        self.directory = directory
        store = Path.parent(of: directory) + "/store/data.mdb"
        self.disk = disk
    }

    /// What the log takes while a snapshot lies there.
    private static let reserve: Int64 = 256 << 20

    /// A new, empty file.
    ///
    /// - Throws: `.noSpace` where there is none for another copy of the database: a member that
    ///   fills its own disk ends.
    func create() throws(DiskError) -> any DiskFile {
        let size = try disk.status(store)?.size ?? 0
        guard try disk.freeSpace(directory) >= size + SnapshotSpool.reserve else {
            let reason = "not enough free space for a \(size >> 20) MiB copy of the database"
            throw DiskError(.noSpace, "write a snapshot to", directory, reason: reason)
        }
        let number = count.add(1, ordering: .relaxed).newValue
        return try disk.open("\(directory)/\(number).db", .create)
    }

    /// Closes and removes a file of it. What cannot be removed goes at the next start.
    func discard(_ file: any DiskFile) {
        file.close()
        _ = try? disk.remove(file.path)
    }
}
