import ArgumentParser
import Essentials
import Verbs

package enum Plugin {
    /// Whether `etcd-operator` was started through a link that has the plugin's name.
    package static var isInvoked: Bool {
        let path = CommandLine.arguments.first ?? ""
        return path.split(separator: "/").last == "kubectl-etcd_operator"
    }

    package static func main() async { await Program(PluginCommand.self, .kubectl).main() }

    /// Rejects an option that was given to an action that does not use it.
    static func reject(_ option: String, if isMisplaced: Bool, onlyFor action: String) throws {
        if isMisplaced { throw ValidationError("\(option) applies only to \(action)") }
    }
}

private struct PluginCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kubectl etcd-operator",
        abstract: "Use, inspect, repair, back up, restore and adopt etcd clusters on Kubernetes.",
        discussion: """
            Runs kubectl, with your kubeconfig and permissions. Shows the status that the operator \
            last wrote.

            EXIT CODES
              0  success
              1  failure, including any of kubectl
              2  invalid usage
              3  cluster, member, backup, file or command not found
              4  refused as unsafe, or a precondition does not hold
            """,
        version: Release.current,
        groupedSubcommands: [
            CommandGroup(
                name: "Connect",
                subcommands: [CredentialsCommand<Kubectl>.self, ExecCommand<Kubectl>.self]
            ),
            CommandGroup(
                name: "Inspect",
                subcommands: [
                    DescribeCommand<NamedCluster>.self, PlanCommand<NamedCluster>.self,
                    JournalCommand<Kubectl>.self, LogsCommand<KubernetesLogs>.self,
                    TopCommand<Kubectl>.self, UsageCommand<NamedCluster>.self, PluginReport.self,
                ]
            ),
            CommandGroup(
                name: "Operate",
                subcommands: [
                    RolloutCommand<KubernetesRestart, Kubectl>.self,
                    MoveLeaderCommand<Kubectl>.self, PluginAdopt.self,
                ]
            ),
            CommandGroup(
                name: "Recover",
                subcommands: [
                    BackupCommand<KubernetesBackups>.self, RestoreCommand<KubernetesRestore>.self,
                    UndeleteCommand<KubernetesBackups>.self, ReplaceCommand<Kubectl>.self,
                    RecoverCommand<Kubectl>.self,
                ]
            ),
        ]
    )
}
