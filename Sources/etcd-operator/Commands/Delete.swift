import ArgumentParser
import ClusterAPI
import Operator

struct Delete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Delete a cluster and move its data to the trash.",
        discussion: """
            Stops the members and moves the cluster's files to trash/ in the state directory, \
            where they stay until you remove them.

            Remove the cluster from its spec file first. A cluster that is still declared is not \
            deleted, because the operator would recreate it empty. Only a running operator can \
            check this; if no spec files are left, start `etcd-operator run` without arguments.

            If the deletion is recorded but cannot be carried out yet, the command says so and \
            exits with 4; the operator completes it later.

            EXAMPLES
              # Delete a cluster that is no longer declared
              etcd-operator delete quickstart

              # Delete a cluster in another namespace
              etcd-operator delete etcdcluster orders -n shop
            """
    )

    @Argument(help: clusterHelp, completion: .clusterNames)
    var words: [String]

    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func validate() throws {
        _ = try ResourceKind.name(in: words)
    }

    func run() async throws {
        let directory = try state.open()
        let name = namespace.name(try ResourceKind.name(in: words))
        _ = try directory.resource(name)
        try await ControlClient(directory, waiting: Terminal.tellWaiting).delete(name)
        print("\(name.argument) deleted; its data is in \(directory.root)/trash")
    }
}
