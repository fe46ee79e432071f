import ArgumentParser
import Verbs

struct Endpoints: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Print a cluster's client URLs.",
        discussion: """
            Prints the URLs on one line, separated by commas, as etcdctl's --endpoints expects. \
            Does not need a running operator. For https URLs, `credentials` writes the \
            certificates.

            EXAMPLES
              # Read a key with etcdctl
              etcdctl --endpoints=$(etcd-operator endpoints quickstart) get hello
            """
    )

    @Argument(help: optionalClusterHelp, completion: .clusterNames)
    var words: [String] = []

    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func validate() throws {
        if !words.isEmpty { _ = try ResourceKind.name(in: words) }
    }

    func run() async throws {
        let directory = try state.open()
        let found = try LocalCluster(directory.cluster(named: words, namespace), in: directory)
        let cluster = found.resource()
        for member in await found.displacedMembers(of: cluster) {
            Terminal.standardError.write("warning: \(member.displacement)\n")
        }
        let endpoints = try cluster.publishedEndpoints()
        Terminal.standardOutput.write(endpoints.joined(separator: ",") + "\n")
    }
}
