import ArgumentParser
import ClusterAPI
import Operator

struct Get: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "List EtcdCluster or EtcdBackup resources.",
        discussion: """
            Reads the state directory, so it does not need a running operator. `get etcdbackups` \
            lists only the EtcdBackup resources declared in spec files; `etcd-operator backup \
            list` lists all backups in the backup store.

            Warnings about rejected spec files and stale statuses go to standard error.

            With --watch, a row is printed again whenever it changes; with -o json or -o yaml, the \
            whole resource is. A deleted cluster is printed one last time with the phase Deleted. \
            Very brief states may be missed; `events` and `journal` keep the history.

            EXAMPLES
              # List the clusters in the default namespace
              etcd-operator get etcdclusters

              # List all clusters, with more columns
              etcd-operator get etcdclusters -A -o wide

              # Print one cluster as YAML
              etcd-operator get ec quickstart -o yaml

              # Print a cluster's phase on every update
              etcd-operator get ec quickstart --watch-only -o json | jq .status.phase
            """
    )

    @OptionGroup var resource: ResourceArguments
    @OptionGroup var output: OutputOptions
    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    @Flag(name: [.customShort("A"), .long], help: "List resources in all namespaces.")
    var allNamespaces = false

    @OptionGroup var watching: WatchOptions

    @Flag(help: "Like --watch, but do not print the current state first.")
    var watchOnly = false

    func validate() throws {
        if allNamespaces, resource.wanted != nil {
            throw ValidationError("--all-namespaces cannot be used with a name; use -n instead")
        }
    }

    func run() async throws {
        try resource.check(in: state.open(), namespace)
        switch resource.wantedKind {
        case .etcdCluster: try await show(EtcdCluster.self)
        case .etcdBackup: try await show(EtcdBackup.self)
        }
    }

    private func show<Kind: ListedResource>(_ kind: Kind.Type) async throws {
        let directory = try state.open()
        if watching.watch || watchOnly { return try await watch(kind, directory) }
        let presence = OperatorPresence(directory, asking: true)
        if let name = resource.wanted {
            let found = try Kind.find(namespace.name(name), in: directory, presence)
            Terminal.standardOutput.write(output.format.text(of: [found], asList: false))
            presence.warn(directory)
            return
        }
        let found = try Kind.all(in: directory, presence) { name, error in
            CommandFailure(error).tell(about: name)
        }.filter(isWanted)
        if found.isEmpty, output.format.isTable {
            tellNone(kind, in: directory)
            Terminal.standardError.write(presence.warnings.joined())
            return
        }
        let text = output.format.text(of: found, asList: true, namespaces: allNamespaces)
        Terminal.standardOutput.write(text)
        presence.warn(directory)
    }

    private func watch<Kind: ListedResource>(
        _ kind: Kind.Type,
        _ directory: StateDirectory
    ) async throws {
        if let name = resource.wanted {
            let presence = OperatorPresence(directory, asking: true)
            _ = try Kind.find(namespace.name(name), in: directory, presence)
        }
        let changes = try StateWatch()
        var news = News<Kind>(output.format)
        var stream = PrintStream<Kind>(output.format, namespaces: allNamespaces)
        var note = PresenceNote()
        var troubles: Set<String> = []
        var isFirst = true
        try await untilInterrupted(changes) {
            // Of a backup nobody knows here which cluster it is of.
            changes.add(
                try directory.watchedFolders { name in
                    kind == EtcdCluster.self ? isWanted(name) : true
                }
            )
            let presence = OperatorPresence(directory, asking: true)
            let found = try Kind.all(in: directory, presence) { name, error in
                // As long as it lasts, once is enough.
                let failure = CommandFailure(error)
                if troubles.insert("\(name): \(failure)").inserted { failure.tell(about: name) }
            }.filter(isWanted)
            if output.format.isTable, isFirst, found.isEmpty { tellNone(kind, in: directory) }
            note.tell(presence, directory)
            let changed = news.take(found)
            defer { isFirst = false }
            if isFirst, watchOnly { return true }
            return Terminal.standardOutput.write(stream.text(of: changed))
        }
    }

    private func isWanted(_ resource: some Resource) -> Bool {
        isWanted(resource.metadata.clusterName)
    }

    private func isWanted(_ name: ClusterName) -> Bool {
        guard allNamespaces || name.namespace == namespace.namespace else { return false }
        return resource.wanted.map { $0 == name.name } ?? true
    }

    private func tellNone<Kind: ListedResource>(_ kind: Kind.Type, in directory: StateDirectory) {
        let place = allNamespaces ? "" : "namespace \(namespace.namespace) of "
        let what = kind == EtcdCluster.self ? "No clusters" : "No EtcdBackup resources"
        let others = (try? directory.clusters())?.count ?? 0
        let hint = allNamespaces || others == 0 ? "" : "; use -A to list all namespaces"
        Terminal.standardError.write("\(what) in \(place)\(directory.root)\(hint)\n")
    }
}

/// What of the resources was not shown yet.
private struct News<Kind: ListedResource> {
    private let format: OutputFormat
    private var shown: [ClusterName: Kind] = [:]

    init(_ format: OutputFormat) {
        self.format = format
    }

    /// Those that look otherwise than before, in order of their names, then those that are gone.
    mutating func take(_ found: [Kind]) -> [Kind] {
        let changed = found.filter { resource in
            guard let old = shown[resource.metadata.clusterName] else { return true }
            guard format.isTable else { return old != resource }
            let isWide = format == .wide
            return old.cells(wide: isWide) != resource.cells(wide: isWide)
        }
        let names = Set(found.map(\.metadata.clusterName))
        let gone = shown.keys.filter { !names.contains($0) }.sorted().compactMap { shown[$0] }
        shown = Dictionary(uniqueKeysWithValues: found.map { ($0.metadata.clusterName, $0) })
        return changed + gone.map(\.deleted)
    }
}
