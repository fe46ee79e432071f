import ArgumentParser
import DiskIO
import Glibc
import Machine
import Synchronization

/// The command line. One verb is one file in Commands/; what they print is made in Output/.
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

            EXAMPLES
              # Start a three-member cluster
              etcd-operator run Manifests/samples/quickstart.yaml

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
        version: Version.current,
        subcommands: [
            Run.self, Validate.self, Apply.self, Wait.self,
            Get.self, Describe.self, Plan.self, Diff.self, Events.self,
            Journal.self, Logs.self, Metrics.self, Top.self, Usage.self, Endpoints.self,
            Exec.self, Scale.self,
            CredentialsCommand.self, RolloutCommands.self, Replace.self, MoveLeader.self,
            Down.self, Up.self, Delete.self, BackupCommands.self, Restore.self,
            ChaosCommands.self, Explain.self, Convert.self, Crd.self, ControllerCommand.self,
            AgentCommand.self, Version.self,
        ]
    )

    /// Instead of the library's `main`, for exit codes of our own.
    static func main() async {
        // Whoever has started it may not have wanted to know of children, and that is passed on.
        _ = signal(SIGCHLD, SIG_DFL)
        shareMallocArenas()
        do {
            var words = CommandLine.arguments.dropFirst()
            if words.first == StatusLine.forcingWord {
                words.removeFirst()
                StatusLine.isForced.store(true, ordering: .relaxed)
            }
            var command = try Invocation.parse(Array(words))
            if var waiting = command as? any AsyncParsableCommand {
                try await waiting.run()
            } else {
                try command.run()
            }
            // Whoever has written it to a file would take a part for the whole.
            let failure = Terminal.failure.load(ordering: .relaxed)
            if failure != 0, !(command is Run) {
                let why = DiskError(errno: failure, "write", "standard output").reason
                throw CommandFailure(.failed, "cannot write to standard output: \(why)")
            }
        } catch {
            leave(with: error)
        }
    }
}
