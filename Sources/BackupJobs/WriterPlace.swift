import Machine
import Storage

/// Where a writer of backups works, as it stands in the store: to know a copy of the machine or of
/// the folder (safety rule 29), and what was written here before everything here was lost.
struct WriterPlace: Hashable, CustomStringConvertible {
    /// Of the machine; empty where it has none.
    private let machine: String
    private let folder: String
    private let path: String

    init?(_ text: String) {
        let parts = text.split(separator: " ", maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count == 4 else { return nil }
        machine = String(parts[0])
        folder = "\(parts[1]) \(parts[2])"
        path = String(parts[3])
    }

    fileprivate init(_ cluster: ClusterDirectory) {
        let disk = cluster.disk
        let id = (try? disk.read("/etc/machine-id", maxSize: 256)) ?? []
        machine = String(decoding: id.filter { $0 > 32 }, as: UTF8.self)
        let status = try? disk.status(cluster.path)
        folder = "\(status?.device ?? 0) \(status?.inode ?? 0)"
        path = cluster.path
    }

    var description: String { "\(machine) \(folder) \(path)" }

    /// The same path on the same machine, whatever has become of the folder.
    func isLike(_ other: WriterPlace) -> Bool {
        !machine.isEmpty && machine == other.machine && path == other.path
    }
}

extension ClusterDirectory {
    var writerPlace: WriterPlace { WriterPlace(self) }
}
