import ArgumentParser
import ClusterAPI
import Verbs

struct Crd: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Print the CustomResourceDefinitions for Kubernetes.",
        discussion: """
            Prints the definitions of EtcdCluster, EtcdBackup and EtcdUser for Kubernetes 1.29 and \
            later. They are generated from the schema that `validate` and `explain` use.

            EXAMPLES
              # Install all definitions
              etcd-operator crd | kubectl apply --server-side -f -

              # Print one definition
              etcd-operator crd etcdbackup

              # Print the OpenAPI schema of EtcdCluster
              etcd-operator crd ec -o json | jq '.spec.versions[0].schema'
            """
    )

    enum Format: String, ExpressibleByArgument, CaseIterable {
        case yaml, json
    }

    @Argument(help: "Print only this kind. Default: all kinds.")
    var kind: ResourceKind?

    @Option(name: [.customShort("o"), .customLong("output")], help: "Output format.")
    var format = Format.yaml

    func run() {
        let trees = (kind.map { [$0] } ?? ResourceKind.allCases).map { kind in
            switch kind {
            case .etcdCluster: CustomResourceDefinition<EtcdCluster>().tree
            case .etcdBackup: CustomResourceDefinition<EtcdBackup>().tree
            case .etcdUser: CustomResourceDefinition<UserResource>().tree
            }
        }
        switch format {
        case .yaml:
            Terminal.standardOutput.write(trees.map(\.yaml).joined(separator: "---\n"))
        case .json:
            // A single document, as `kubectl get -o json` prints.
            print(OutputFormat.json.document(of: trees, asList: trees.count > 1), terminator: "")
        }
    }
}
