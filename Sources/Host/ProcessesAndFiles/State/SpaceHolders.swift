import ClusterAPI
import ClusterModel
package import DiskIO

/// Says what holds the space on a disk, for a message about a lack of it. What cannot be measured
/// is left out, because the lack of space is the error to report.
package struct SpaceHolders {
    private let cluster: ClusterDirectory?
    private let disk: any Disk
    private let path: String
    private let device: UInt64?

    /// - Parameter cluster: Nil for the cluster whose directory has `path`, if any.
    package init(onDiskOf path: String, _ disk: any Disk, cluster: ClusterDirectory? = nil) {
        self.cluster = cluster ?? ClusterDirectory(containing: path, on: disk)
        (self.path, self.disk) = (path, disk)
        device = try? disk.status(path)?.device
    }

    /// Has no size that changes with each write, since each new message is a new event.
    package var discarded: String {
        let found = discardedData
        let stores = storeFolders.filter { folder in
            (try? cluster?.disk(at: folder).status(folder)?.device) == device
        }
        let rest = (["live data"] + stores.map { "the backups in \($0)" }).joined(separator: ", ")
        if found.isEmpty { return "\(rest) and other files hold the space, and no trash" }
        return "the disk holds \(Self.list(found)); \(rest) and other files hold the rest"
    }

    /// Also measures the live data and the store, which takes longer.
    package var all: String {
        var found = discardedData + liveData
        if let total = try? disk.totalSpace(path), let free = try? disk.freeSpace(path) {
            let rest = total - free - found.reduce(0) { $0 + $1.bytes }
            if rest > 0 { found.append((found.isEmpty ? "files" : "other files", rest)) }
        }
        return found.isEmpty ? "other files hold the space" : "the disk holds \(Self.list(found))"
    }

    private typealias Holder = (what: String, bytes: Int64)

    private static func list(_ holders: [Holder]) -> String {
        holders.sorted { $0.bytes > $1.bytes }
            .map { "\(Quantity(bytes: $0.bytes).rounded) of \($0.what)" }.joined(separator: ", ")
    }

    private var discardedData: [Holder] {
        guard let cluster else { return [] }
        let entries = ((try? cluster.trashNames()) ?? []).map { "\(cluster.trash)/\($0)" }
        let deleted = cluster.path.parent.parent.parent + "/trash"
        return [
            ("trash in \(cluster.trash)", size(of: entries, on: cluster.disk)),
            ("deleted clusters in \(deleted)", size(of: [deleted], on: disk)),
        ].filter { $0.bytes > 0 }
    }

    private var liveData: [Holder] {
        guard let cluster else { return [] }
        let members = ((try? cluster.memberNames()) ?? []).map { "\(cluster.path)/members/\($0)" }
        let work = ["backup", "restore", "recovery", "saving"].map { "\(cluster.path)/\($0)" }
        var found: [Holder] = [
            ("members' data", size(of: members, on: cluster.disk)),
            ("working files of backups and restores", size(of: work, on: disk)),
        ]
        for folder in storeFolders {
            // A share may hang.
            found.append(("backups in \(folder)", size(of: [folder], on: cluster.disk(at: folder))))
        }
        return found.filter { $0.bytes > 0 }
    }

    private var storeFolders: [String] {
        let spec = (try? cluster?.record())?.accepted.spec.backup
        return [spec?.store.folder, spec?.secondary.store.folder].compactMap(\.self)
    }

    /// Follows these paths if they are links, but no link below them.
    private func size(of paths: [String], on disk: any Disk) -> Int64 {
        paths.reduce(0) { sum, path in
            guard let status = try? disk.status(path), status.device == device else { return sum }
            guard status.isDirectory else { return sum + status.size }
            let below = ((try? disk.list(path)) ?? []).map { "\(path)/\($0)" }
            return sum + size(of: below.filter { (try? disk.target(of: $0)) == nil }, on: disk)
        }
    }
}

extension ClusterDirectory {
    /// Nil unless the path is in `<state directory>/clusters/<namespace>/<name>`.
    fileprivate init?(containing path: String, on disk: any Disk) {
        var directory = path
        while directory.count > 1 {
            let namespace = directory.parent
            if Path.name(of: namespace.parent) == "clusters",
                (try? disk.status(directory + "/cluster.json")) != nil
            {
                let (space, name) = (Path.name(of: namespace), Path.name(of: directory))
                self.init(
                    name: ClusterName(namespace: space, name: name),
                    path: directory,
                    disk: disk
                )
                return
            }
            directory = Path.parent(of: directory)
        }
        return nil
    }
}
