import ArgumentParser
import ClusterAPI
import Verbs

/// The clusters that a read-only command selects: one by name, or all in one or all namespaces.
struct ClusterScope: ParsableArguments {
    @Argument(
        help: ArgumentHelp(
            "The cluster: NAME, etcdcluster NAME, or etcdcluster/NAME.",
            discussion: "Default: all clusters in the namespace.",
            valueName: "cluster"
        ),
        completion: .clusterNames
    )
    var words: [String] = []

    @OptionGroup var namespace: NamespaceOptions

    @Flag(name: [.customShort("A"), .long], help: "Include clusters in all namespaces.")
    var allNamespaces = false

    func validate() throws {
        // Do not parse the words yet: they may include the value of a mistyped option.
        if !words.isEmpty, allNamespaces {
            throw ValidationError(
                "--all-namespaces cannot be used with a name; select the namespace with -n"
            )
        }
    }

    /// The named cluster; nil if no name was given.
    var one: ClusterName? {
        get throws { words.isEmpty ? nil : try namespace.name(in: words) }
    }

    func filter(_ labels: SelectorOption) throws -> ResourceFilter {
        let names: [String] = try one.map { [$0.name] } ?? []
        return try ResourceFilter(names: names, namespace, allNamespaces: allNamespaces, labels)
    }

    func contains(_ name: ClusterName) throws -> Bool {
        try one.map { $0 == name } ?? (allNamespaces || name.namespace == namespace.namespace)
    }
}
