import ArgumentParser
import ClusterAPI
import Operator

/// Help for the argument that names a cluster.
let clusterHelp = ArgumentHelp(
    "The cluster: NAME, etcdcluster NAME, or etcdcluster/NAME.",
    valueName: "cluster"
)

/// Help for a cluster argument that may be omitted when the namespace has only one cluster.
let optionalClusterHelp = ArgumentHelp(
    "The cluster: NAME, etcdcluster NAME, or etcdcluster/NAME.",
    discussion: "May be omitted if the namespace has only one cluster.",
    valueName: "cluster"
)

/// One cluster by name, or all of them.
struct ClusterSelection: ParsableArguments {
    @Argument(help: clusterHelp, completion: .clusterNames)
    var words: [String] = []

    @Flag(help: "Select all clusters in the namespace.")
    var all = false

    @Flag(name: [.customShort("A"), .long], help: "With --all, include all namespaces.")
    var allNamespaces = false

    @OptionGroup var namespace: NamespaceOptions

    func validate() throws {
        guard words.isEmpty == all else { throw ValidationError("expected either NAME or --all") }
        guard all || !allNamespaces else {
            throw ValidationError("--all-namespaces requires --all; select one namespace with -n")
        }
    }

    /// Does something with each cluster meant. What cannot be done with one of many is told, and
    /// the others are gone on with; the worst of the failures is the command's.
    func forEach(
        in directory: StateDirectory,
        _ body: (ClusterName) async throws -> Void
    ) async throws {
        guard all else {
            let name = namespace.name(try ResourceKind.name(in: words))
            return try await body(try directory.resource(name).name)
        }
        var worst: CommandFailure?
        var failed = 0
        let names = try created(in: directory)
        if names.isEmpty {
            let place = allNamespaces ? "" : "namespace \(namespace.namespace) of "
            Terminal.standardError.write("No clusters in \(place)\(directory.root)\n")
        }
        for name in names {
            do {
                try await body(name)
            } catch {
                let failure =
                    (error as? OperatorError).map { CommandFailure($0) }
                    ?? error as? CommandFailure ?? CommandFailure(.failed, "\(error)")
                failure.tell(about: name)
                failed += 1
                if failure.code.rawValue > worst?.code.rawValue ?? 0 { worst = failure }
            }
        }
        guard let worst else { return }
        throw CommandFailure(
            worst.code,
            "failed for \(failed) of the clusters; see the errors above"
        )
    }

    /// Those that exist; a file may declare more, of which nothing can be stopped or started. One
    /// that cannot be read is among them, since it may exist.
    private func created(in directory: StateDirectory) throws -> [ClusterName] {
        try directory.clusters().filter { name in
            guard allNamespaces || name.namespace == namespace.namespace else { return false }
            do throws(OperatorError) {
                return try directory.cluster(name).record() != nil
            } catch {
                return true
            }
        }
    }
}
