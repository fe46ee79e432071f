import BackupJobs
import ClusterAPI
import Controller
import ProcessesAndFiles
import Verbs

/// A kind of resource that `get` lists from the state directory.
protocol ListedResource: Printable, Equatable {
    /// All resources, sorted by name. Unreadable clusters are reported to `trouble` and skipped.
    static func all(
        in directory: StateDirectory,
        _ presence: OperatorPresence,
        telling trouble: (ClusterName, OperatorError) -> Void
    ) throws(OperatorError) -> [Self]

    /// The resources that a name selects. Throws, with a suggestion, if the name is unknown.
    static func find(
        _ name: ClusterName,
        in directory: StateDirectory,
        _ presence: OperatorPresence
    ) throws -> [Self]

    var identity: ClusterName { get }
    var labels: [String: String] { get }

    func isSelected(by name: ClusterName) -> Bool

    /// The final state that `--watch` prints for a deleted resource.
    var deleted: Self { get }
}

extension ListedResource {
    static func list(
        _ filter: ResourceFilter,
        in directory: StateDirectory,
        _ presence: OperatorPresence
    ) throws -> [Self] {
        guard filter.names.isEmpty else {
            return try filter.names.flatMap { try find($0, in: directory, presence) }
        }
        let found = try all(in: directory, presence) { CommandFailure($1).tell(about: $0) }
        return found.filter { $0.matches(filter) }
    }

    func matches(_ filter: ResourceFilter) -> Bool {
        guard filter.matches(namespace: namespace, labels: labels) else { return false }
        return filter.names.isEmpty || filter.names.contains { isSelected(by: $0) }
    }
}

extension ListedResource where Self: Resource {
    var identity: ClusterName { metadata.clusterName }

    var labels: [String: String] { metadata.labels }

    var namespace: String { metadata.namespace }

    var reference: String { "\(Self.singular)/\(metadata.name)" }

    func isSelected(by name: ClusterName) -> Bool { name == identity }
}

extension EtcdCluster: ListedResource {
    static func all(
        in directory: StateDirectory,
        _ presence: OperatorPresence,
        telling trouble: (ClusterName, OperatorError) -> Void
    ) throws(OperatorError) -> [EtcdCluster] {
        try directory.currentResources(presence, telling: trouble)
    }

    static func find(
        _ name: ClusterName,
        in directory: StateDirectory,
        _ presence: OperatorPresence
    ) throws -> [EtcdCluster] {
        [try directory.resource(name, presence)]
    }

    var deleted: EtcdCluster {
        var last = self
        last.status = ClusterStatus(phase: "Deleted")
        return last
    }
}

extension EtcdBackup: ListedResource {
    static func all(
        in directory: StateDirectory,
        _ presence: OperatorPresence,
        telling trouble: (ClusterName, OperatorError) -> Void
    ) throws(OperatorError) -> [EtcdBackup] {
        var found: [EtcdBackup] = []
        for name in try directory.clusters() {
            do throws(OperatorError) {
                found += try directory.cluster(name).backupRequests()
            } catch {
                trouble(name, error)
            }
        }
        // A name can appear twice, if files declare it twice or it has just moved to another
        // cluster.
        var names: Set<ClusterName> = []
        return found.sorted { $0.metadata.clusterName < $1.metadata.clusterName }
            .filter { names.insert($0.metadata.clusterName).inserted }
    }

    static func find(
        _ name: ClusterName,
        in directory: StateDirectory,
        _ presence: OperatorPresence
    ) throws -> [EtcdBackup] {
        let all = try all(in: directory, presence) { CommandFailure($1).tell(about: $0) }
        if let found = all.first(where: { $0.metadata.clusterName == name }) { return [found] }
        let near = Suggestion.nearest(to: name.name, among: all.map(\.metadata.name))
        throw CommandFailure(
            .notFound,
            "etcdbackup \(name.name) not found for any cluster in namespace \(name.namespace)",
            remedy: near.map { "did you mean \"\($0)\"?" }
                ?? "`etcd-operator backup list CLUSTER` lists all backups in the backup store"
        )
    }

    var deleted: EtcdBackup {
        var last = self
        var status = last.status ?? Status(.pending)
        status.message = "no longer declared in any spec file"
        last.status = status
        return last
    }

    static func headings(wide: Bool) -> [String] {
        let basic = ["NAME", "CLUSTER", "STATUS", "REVISION", "SIZE", "TIME"]
        return wide ? basic + ["BACKUP", "MESSAGE"] : basic
    }

    func cells(wide: Bool) -> [String] {
        let note = status?.message == Status.expiredMessage ? ",Expired" : ""
        var cells = [metadata.name, spec.cluster, (status?.phase.rawValue ?? "") + note]
        cells.append(status?.revision.map { "\($0)" } ?? "")
        cells.append(status?.size.map(sizeCell) ?? "")
        cells.append(status?.time.map { "\(Timestamp(seconds: $0.seconds))" } ?? "")
        if wide { cells += [status?.backup ?? "", status?.message ?? ""] }
        return cells
    }
}

/// A size as one word, for a table.
func sizeCell(_ bytes: Int64) -> String { Quantity(bytes: bytes).rounded.replacing(" ", with: "") }
