import ArgumentParser
import ClusterAPI
import ProcessesAndFiles
import Verbs

/// A `BackupScope` for the commands whose only argument is the cluster, so that it can be omitted.
struct OptionalBackupScope: LocalBackend, BackupLister, UsageSource {
    @Argument(help: optionalClusterHelp, completion: .clusterNames)
    var words: [String] = []

    @OptionGroup var location: BackupLocation

    func validate() throws {
        if words.isEmpty, location.filename != nil {
            throw ValidationError("--filename requires the cluster's name")
        }
    }

    func list(includingDeleted: Bool, _ output: OutputOptions) throws {
        try scope().list(includingDeleted: includingDeleted, output)
    }

    func showUsage(_ options: UsageOptions) async throws {
        guard let file else { return try await scope().showUsage(of: options.at, options) }
        guard options.at == "now" else {
            throw ValidationError("--at needs a cluster, and \(words[0]) is a file")
        }
        var scope = BackupScope()
        (scope.cluster, scope.location) = (file, location)
        try await scope.showUsage(of: file, options)
    }

    /// A cluster comes before a file with the same name.
    private var file: String? {
        guard words.count == 1, let found = SnapshotArgument.onlyPath(in: words[0]) else {
            return nil
        }
        let isCluster = SnapshotArgument.path(in: words[0]) == nil && (try? scope().resource) != nil
        return isCluster ? nil : found
    }

    private func scope() throws -> BackupScope {
        var scope = BackupScope()
        scope.location = location
        scope.cluster =
            try words.isEmpty
            ? location.state.open().cluster(named: [], location.namespace).name
            : ResourceKind.name(in: words)
        return scope
    }
}
