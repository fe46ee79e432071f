import ArgumentParser
import BuildCommit
import ClusterAPI

struct Version: ParsableCommand {
    /// `.ci/generate-manifests` copies it into the chart.
    static let current = "0.3.0"

    static let configuration = CommandConfiguration(
        commandName: "version",
        abstract: "Print the operator's release, commit and resource API version.",
        discussion: """
            EXAMPLES
              etcd-operator version
            """
    )

    func run() {
        print("etcd-operator \(Version.current)")
        let kinds = [EtcdCluster.kind, EtcdBackup.kind, UserResource.kind].joined(separator: ", ")
        print("resources     \(EtcdCluster.apiVersion) \(kinds)")
        print("commit        \(buildCommit())")
    }
}
