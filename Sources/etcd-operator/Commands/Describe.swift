import ArgumentParser
import ClusterAPI
import Operator

struct Describe: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Show the details of a cluster.",
        discussion: """
            Shows the cluster's status, conditions, members, next step, backups, restores, spec \
            with defaults, and recent events. Without a name, describes all clusters in the \
            namespace. For a backup, use `etcd-operator backup describe`.

            Does not need a running operator. Long messages are wrapped to the terminal width, or \
            to COLUMNS if it is set.

            EXAMPLES
              # Describe a cluster
              etcd-operator describe quickstart

              # Describe all clusters in a namespace
              etcd-operator describe etcdclusters -n shop
            """
    )

    @OptionGroup var resource: ResourceArguments
    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    private func checkKind() throws {
        guard resource.wantedKind != .etcdCluster else { return }
        throw ValidationError(
            "describe supports only clusters; for a backup, use `etcd-operator backup "
                + "describe CLUSTER NAME` or `etcd-operator get etcdbackup NAME -o yaml`"
        )
    }

    func run() throws {
        let directory = try state.open()
        try resource.check(in: directory, namespace)
        try checkKind()
        let watcher = OperatorPresence(directory, asking: true)
        let clusters =
            if let wanted = resource.wanted {
                [try directory.resource(namespace.name(wanted), watcher)]
            } else {
                try directory.resources(watcher).filter {
                    $0.metadata.namespace == namespace.namespace
                }
            }
        defer { watcher.warn(directory) }
        if clusters.isEmpty {
            let place = "namespace \(namespace.namespace) of \(directory.root)"
            Terminal.standardError.write("No clusters in \(place)\n")
            return
        }
        let width = Terminal.standardOutput.columns
        let descriptions = try clusters.map { cluster in
            let events = try directory.cluster(cluster.name).events()
            return ClusterDescription(cluster, events: events, watcher: watcher, width: width).text
        }
        Terminal.standardOutput.write(descriptions.joined(separator: "\n\n"))
    }
}
