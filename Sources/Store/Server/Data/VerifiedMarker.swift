package import DiskIO
import LMDBStore

/// Says that a restore has just built and verified the database, so that the first start need not
/// check its pages, which would read all rows once more.
///
/// It counts once, and only for the file as it was: its size and time of last change are recorded.
package struct VerifiedMarker {
    private let path: String
    private let database: String
    private let disk: any Disk

    /// - Parameter member: The `member` directory.
    package init(in member: String, on disk: any Disk) {
        path = member + "/verified"
        database = StoreFolder(member + "/store", on: disk).rows
        self.disk = disk
    }

    /// Call once the database is durable. Losing the marker only costs time.
    package func write() throws(DiskError) {
        try disk.replace(path, with: try describeDatabase(), isDurable: false)
    }

    /// Removes the marker, so that a start that crashes is followed by a check. Returns whether it
    /// was there and matched.
    func take() throws(DiskError) -> Bool {
        guard try disk.status(path) != nil else { return false }
        let recorded = try disk.read(path)
        try disk.remove(path)
        let current = try describeDatabase()
        return !current.isEmpty && recorded == current
    }

    private func describeDatabase() throws(DiskError) -> [UInt8] {
        try disk.status(database).map { Array("\($0.inode) \($0.size) \($0.modified)\n".utf8) }
            ?? []
    }
}
