import ArgumentParser
import BackupJobs
import ClusterAPI
import Controller
import Libc
import MachineOperator
import ProcessesAndFiles
import Verbs

struct StateOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The operator's state directory.",
            discussion:
                "Default: $ETCD_OPERATOR_STATE_DIR if set, otherwise /var/lib/etcd-operator "
                + "for root and ~/.local/state/etcd-operator for other users.",
            valueName: "directory"
        )
    )
    var stateDir: String?

    /// The state directory's path, which may not exist.
    var path: String {
        if let stateDir { return stateDir }
        return environment("ETCD_OPERATOR_STATE_DIR") ?? OperatorConfiguration.defaultStateDirectory
    }

    /// From here on, root acts as the directory's owner.
    func open() throws(OperatorError) -> StateDirectory {
        try StateDirectory(existing: try Sudo.actAsOwner(of: "clusters", in: path))
    }
}

struct NamespaceOptions: ParsableArguments {
    @Option(name: .shortAndLong, help: "The namespace to use.")
    var namespace: String = environment("ETCD_OPERATOR_NAMESPACE") ?? ClusterName.defaultNamespace

    func name(_ text: String) -> ClusterName {
        ClusterName(namespace: namespace, name: text)
    }

    func name(in words: [String]) throws -> ClusterName { name(try ResourceKind.name(in: words)) }
}

extension StateDirectory {
    func clusters(in namespace: String) throws(OperatorError) -> [ClusterName] {
        try clusters().filter { $0.namespace == namespace }
    }

    /// The cluster that `words` name or, if there are none, the namespace's only cluster.
    func cluster(named words: [String], _ namespace: NamespaceOptions) throws -> ClusterName {
        if !words.isEmpty { return try namespace.name(in: words) }
        let all = try clusters(in: namespace.namespace)
        if all.count == 1 { return all[0] }
        let names = all.map(\.name).joined(separator: ", ")
        throw CommandFailure(
            .usage,
            "namespace \(namespace.namespace) has \(all.isEmpty ? "no" : "several") clusters",
            remedy: all.isEmpty ? "" : "specify one of \(names)"
        )
    }

    /// Loads a cluster, or throws a not-found error that suggests similar names.
    func resource(_ name: ClusterName, _ presence: OperatorPresence? = nil) throws -> EtcdCluster {
        if let found = try cluster(name).resource() {
            return (presence ?? OperatorPresence(self)).correct(found)
        }
        let rejections = (presence ?? OperatorPresence(self, asking: true)).rejections
        let all = try clusters()
        var remedy = "run `etcd-operator get etcdclusters` to list clusters"
        let siblings = all.filter { $0.namespace == name.namespace }.map(\.name)
        if let rejection = rejections.first(where: { $0.cluster == name }) {
            remedy = "its spec file was rejected: \(rejection.message)"
        } else if let near = Suggestion.nearest(to: name.name, among: siblings) {
            remedy = "did you mean \"\(near)\"?"
        } else if let elsewhere = all.first(where: { $0.name == name.name }) {
            remedy =
                "it exists in namespace \(elsewhere.namespace): add -n \(elsewhere.namespace)"
        } else if let unnamed = rejections.first(where: { $0.cluster == nil }) {
            remedy = "it may be in a spec file that was rejected: \(unnamed.message)"
        }
        throw CommandFailure(
            .notFound,
            "cluster \(name.name) not found in namespace \(name.namespace) of \(root)",
            remedy: remedy
        )
    }

    /// All clusters. Those that cannot be read are reported on standard error.
    func resources(_ presence: OperatorPresence? = nil) throws(OperatorError) -> [EtcdCluster] {
        let current = presence ?? OperatorPresence(self, asking: true)
        return try currentResources(current) { CommandFailure($1).tell(about: $0) }
    }

    /// All clusters with their current status. Those that cannot be read are reported to `trouble`.
    func currentResources(
        _ presence: OperatorPresence,
        telling trouble: (ClusterName, OperatorError) -> Void
    ) throws(OperatorError) -> [EtcdCluster] {
        try resources(telling: trouble).map(presence.correct)
    }

    /// The directories that change when a cluster is created, deleted or updated.
    func watchedFolders(of isWanted: (ClusterName) -> Bool) throws(OperatorError) -> [String] {
        let names = try clusters()
        let namespaces = Set(names.map(\.namespace)).sorted().map { "\(root)/clusters/\($0)" }
        // Watch the root too: its lock file changes when an operator starts.
        return [root, root + "/clusters"] + namespaces
            + names.filter(isWanted).map { cluster($0).path }
    }
}
