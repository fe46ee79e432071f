import ArgumentParser
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import MachineOperator
import ProcessesAndFiles
import Verbs

/// Where a `backup` command finds the cluster's spec.
struct BackupLocation: ParsableArguments {
    @OptionGroup var namespace: NamespaceOptions

    @Option(
        name: .shortAndLong,
        help: ArgumentHelp(
            "Read spec.backup from this spec file instead of the state directory.",
            valueName: "file"
        ),
        completion: .file()
    )
    var filename: String?

    @OptionGroup var state: StateOptions
}

/// The arguments that select the cluster for a `backup` command.
struct BackupScope: LocalBackend {
    @Argument(help: clusterNameHelp, completion: .clusterNames)
    var cluster: String

    @OptionGroup var location: BackupLocation

    var filename: String? { location.filename }
    var state: StateOptions { location.state }

    var name: ClusterName {
        get throws { try location.namespace.name(in: [cluster]) }
    }

    /// The cluster as declared.
    var resource: EtcdCluster {
        get throws {
            let name = try name
            guard let filename else { return try state.open().resource(name) }
            let file = try SpecSource(named: filename).parse()
            guard file.errors.isEmpty else {
                throw CommandFailure(.failed, lines: file.errors.joined(separator: "\n"))
            }
            guard let found = file.clusters.first(where: { $0.name == name }) else {
                throw CommandFailure(.notFound, "\(filename) does not declare cluster \(name)")
            }
            return try actingAsOwnerOfStore(found)
        }
    }

    /// Without a state directory, root acts as the user who writes to the directory store.
    private func actingAsOwnerOfStore(_ declared: EtcdCluster) throws -> EtcdCluster {
        var cluster = declared
        if let key = cluster.spec.backup.keyFile { Sudo.noteNamed(key) }
        for store in [\ClusterSpec.Backup.store, \ClusterSpec.Backup.secondary.store] {
            guard let folder = cluster.spec.backup[keyPath: store].folder else { continue }
            let own = "\(cluster.name.namespace)/\(cluster.name.name)"
            cluster.spec.backup[keyPath: store].folder = try Sudo.actAsOwner(of: own, in: folder)
        }
        return cluster
    }

    var spec: ClusterSpec.Backup { get throws { try resource.spec.backup } }

    /// The cluster's UID; nil with --filename, or if the cluster has no record.
    var uid: String? { get throws { try directory()?.record()?.uid } }

    func series() throws -> BackupSeries {
        var series = try BackupSeries(of: try name, try spec)
        series.refusedMarks = try directory()?.backups.refusedMarks
        return series
    }

    /// The cluster's directory; nil with --filename.
    func directory() throws -> ClusterDirectory? {
        filename == nil ? try state.open().cluster(try name) : nil
    }

    /// Updates the operator's view of the backup store. If that fails here, the operator's next
    /// periodic check does it.
    func refreshStatus(memberBinary: String? = nil) {
        guard (try? spec.store.isThere) == true, let cluster = try? directory() else { return }
        try? BackupJob(of: cluster, memberBinary: memberBinary) { _ in }.look()
        requestReconcile()
    }

    /// An idle operator's status would otherwise keep its old advice for some seconds.
    func requestReconcile() {
        guard filename == nil else { return }
        _ = try? state.open().requestReport(afterReconciling: name)
    }
}
