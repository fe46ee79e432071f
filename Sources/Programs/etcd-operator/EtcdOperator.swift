import ArgumentParser
import Essentials
import KubectlPlugin
import Libc
import ProcessesAndFiles
import Verbs

/// The entry point. Commands/ has this program's own commands, and Backend/ implements those that
/// it shares with the kubectl plugin.
@main
struct EtcdOperator: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "etcd-operator",
        abstract: "Run and manage etcd clusters that are declared in YAML files.",
        discussion: """
            `run` starts the operator. Commands that inspect clusters read the operator's state \
            directory, so they also work while no operator is running; they then show the last \
            recorded state.

            Name a cluster as NAME, etcdcluster NAME or ec/NAME, and its namespace with -n. With \
            -o json or -o yaml, a list is one document of kind List. As in kubectl, -n and \
            --state-dir may precede the command, and -oyaml means -o yaml.

            Sample specs, such as quickstart.yaml, are in /usr/share/doc/etcd-operator/examples, \
            or in Manifests/samples of a source checkout.

            EXAMPLES
              # Start a three-member cluster
              etcd-operator run quickstart.yaml

              # Inspect it from another terminal
              etcd-operator get etcdclusters
              etcd-operator describe etcdcluster quickstart
              etcd-operator exec quickstart -- etcdctl member list

              # Stop its members and keep their data
              etcd-operator down quickstart

            EXIT CODES
              0  success, including Ctrl-C during --watch or --follow
              1  failure
              2  invalid usage, or a flag value that the schema rejects
              3  cluster, member, backup, file or command not found
              4  refused as unsafe, or a precondition does not hold

            SHELL COMPLETION
              # Also for zsh and fish. Completes cluster and member names too.
              source <(etcd-operator --generate-completion-script bash)
            """,
        version: Release.current,
        groupedSubcommands: [
            CommandGroup(
                name: "Start",
                subcommands: [Run.self, Validate.self, Apply.self, Wait.self]
            ),
            CommandGroup(
                name: "Connect",
                subcommands: [
                    Endpoints.self, CredentialsCommand<LocalClusters>.self,
                    ExecCommand<LocalClusters>.self,
                ]
            ),
            CommandGroup(
                name: "Inspect",
                subcommands: [
                    Get.self, DescribeCommand<LocalDescriptions>.self, PlanCommand<LocalPlans>.self,
                    Diff.self, Events.self, JournalCommand<LocalJournal>.self,
                    LogsCommand<LocalLogs>.self, Metrics.self, TopCommand<LocalClusters>.self,
                    UsageCommand<OptionalBackupScope>.self,
                ]
            ),
            CommandGroup(
                name: "Operate",
                subcommands: [
                    Scale.self, RolloutCommand<SpecFileEdit, LocalClusters>.self,
                    MoveLeaderCommand<LocalClusters>.self, Down.self, Up.self, Delete.self,
                ]
            ),
            CommandGroup(
                name: "Recover",
                subcommands: [
                    BackupCommand<BackupScope>.self, RestoreCommand<LocalRestore>.self,
                    UndeleteCommand<LocalUndelete>.self, ReplaceCommand<LocalClusters>.self,
                    RecoverCommand<LocalClusters>.self, ChaosCommands.self,
                ]
            ),
            CommandGroup(
                name: "Other",
                subcommands: [
                    Explain.self, Convert.self, Crd.self, ControllerCommand.self, AgentCommand.self,
                    Version.self,
                ]
            ),
        ]
    )

    static func main() async {
        shareMallocArenas()
        // Unless it runs as root, libdispatch tells syslog of each priority that it cannot set.
        unsafe setenv("LIBDISPATCH_LOG", "NO", 0)
        if Plugin.isInvoked { return await Plugin.main() }
        await Program(Self.self, .local).main()
    }
}
