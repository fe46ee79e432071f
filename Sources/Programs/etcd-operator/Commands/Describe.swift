import ArgumentParser
import ClusterAPI
import Machine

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
    @OptionGroup var labels: SelectorOption
    @OptionGroup var state: StateOptions

    @Flag(name: [.customShort("A"), .long], help: "Describe clusters in all namespaces.")
    var allNamespaces = false

    private func names(in directory: StateDirectory) throws -> [String] {
        let queries = try resource.queries(in: directory, namespace, allNamespaces: allNamespaces)
        if resource.words == ["all"] || queries.allSatisfy({ $0.kind == .clusters }) {
            return queries[0].names
        }
        throw ValidationError(
            "describe supports only clusters; for a backup, use `etcd-operator backup "
                + "describe CLUSTER NAME`; for other kinds, `etcd-operator get KIND NAME -o yaml`"
        )
    }

    func run() throws {
        let directory = try state.open()
        let wanted = try names(in: directory)
        let filter = try ResourceFilter(
            names: wanted,
            namespace,
            allNamespaces: allNamespaces,
            labels
        )
        let watcher = OperatorPresence(directory, asking: true)
        let clusters = try EtcdCluster.list(filter, in: directory, watcher)
        defer { watcher.warn(directory) }
        if clusters.isEmpty { return filter.reportNone("clusters", in: directory) }
        let width = Terminal.standardOutput.columns
        let descriptions = try clusters.map { cluster in
            let events = try directory.cluster(cluster.name).events()
            return ClusterDescription(cluster, events: events, watcher: watcher, width: width).text
        }
        Terminal.standardOutput.write(descriptions.joined(separator: "\n\n"))
    }
}
