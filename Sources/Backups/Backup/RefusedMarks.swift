import ClusterAPI
package import DiskIO
import FoundationEssentials

/// The deletion marks that a full store has refused. MinIO, Ceph and Garage take not even an empty
/// object over their quota, so these marks stay on this machine, with the store's time.
///
/// Losing the file only keeps those backups. Its writers hold the cluster's backup lock.
package struct RefusedMarks: Sendable {
    private let path: String
    private let disk: any Disk

    package init(at path: String, on disk: any Disk) { (self.path, self.disk) = (path, disk) }

    /// By the marks' names in this store.
    func all(in store: String) throws(StoreError) -> [String: Timestamp] {
        try load()[store] ?? [:]
    }

    /// - Parameter time: Nil removes the mark. An earlier time stays.
    func set(_ name: String, in store: String, to time: Timestamp?) throws(StoreError) {
        var marks = try load()
        guard (marks[store]?[name] == nil) != (time == nil) else { return }
        marks[store, default: [:]][name] = time
        do throws(DiskError) {
            try disk.createDirectory(path.parent)
            try disk.replace(path, with: encodedAsJSON(marks))
        } catch {
            throw StoreError(.other, error.description)
        }
    }

    private func load() throws(StoreError) -> [String: [String: Timestamp]] {
        let bytes: [UInt8]
        do throws(DiskError) {
            guard try disk.status(path) != nil else { return [:] }
            bytes = try disk.read(path)
        } catch {
            throw StoreError(.other, error.description)
        }
        return (try? JSONDecoder().decode([String: [String: Timestamp]].self, from: Data(bytes)))
            ?? [:]
    }
}

extension BackupSeries {
    func addDeletionMark(_ name: String) throws(StoreError) {
        do throws(StoreError) {
            _ = try store.create(name, [])
        } catch {
            guard error.kind == .full, let time = error.storeTime, let refusedMarks else {
                throw error
            }
            try refusedMarks.set(name, in: store.place, to: time)
        }
    }

    func removeMark(_ name: String) throws(StoreError) {
        try refusedMarks?.set(name, in: store.place, to: nil)
        try store.remove(name)
    }
}
