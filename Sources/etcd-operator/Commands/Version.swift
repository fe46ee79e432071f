import ArgumentParser
import ClusterAPI

struct Version: ParsableCommand {
    static let current = "0.1.0"

    static let configuration = CommandConfiguration(
        commandName: "version",
        abstract: "Print the operator version and the API version of its resources.",
        discussion: """
            EXAMPLES
              etcd-operator version
            """
    )

    func run() {
        print("etcd-operator \(Version.current)")
        print("resources     \(EtcdCluster.apiVersion) \(EtcdCluster.kind), \(EtcdBackup.kind)")
    }
}
