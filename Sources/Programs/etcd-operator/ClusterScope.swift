import ArgumentParser
import ClusterAPI
import Verbs

/// Which clusters a verb that only looks is about: one by its name, or without a name all of a
/// namespace or of every one.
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
        // What the words mean is found out later: the value of a mistyped option may be among them.
        if !words.isEmpty, allNamespaces {
            throw ValidationError(
                "--all-namespaces cannot be used with a name; select the namespace with -n"
            )
        }
    }

    /// The one that was named.
    var one: ClusterName? {
        get throws { words.isEmpty ? nil : namespace.name(try ResourceKind.name(in: words)) }
    }

    func filter(_ labels: SelectorOption) throws -> ResourceFilter {
        let names: [String] = try one.map { [$0.name] } ?? []
        return try ResourceFilter(names: names, namespace, allNamespaces: allNamespaces, labels)
    }

    func contains(_ name: ClusterName) throws -> Bool {
        try one.map { $0 == name } ?? (allNamespaces || name.namespace == namespace.namespace)
    }
}
