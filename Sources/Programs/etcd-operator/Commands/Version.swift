import ArgumentParser
import BuildCommit
import ClusterAPI
import Essentials
import Verbs

struct Version: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "version",
        abstract: "Print the operator's release, commit and resource API version.",
        discussion: """
            EXAMPLES
              etcd-operator version
            """
    )

    func run() {
        print("etcd-operator \(Release.current)")
        let kinds = [EtcdCluster.kind, EtcdBackup.kind, UserResource.kind].joined(separator: ", ")
        print("resources     \(EtcdCluster.apiVersion) \(kinds)")
        print("commit        \(buildCommit())")
    }
}
