package import ArgumentParser
import ClusterAPI
package import ClusterModel

package protocol RestartTarget: Backend {
    /// Sets `spec.restartedAt` to now.
    func restart() async throws
}

package protocol RolloutSource: Backend {
    /// Passes the progress to `look` repeatedly, and once at the deadline, until `look` returns
    /// false or the process is interrupted.
    ///
    /// - Parameter look: Also gets the cluster's name, for messages.
    func followRollout(
        of words: [String],
        deadline: ContinuousClock.Instant?,
        _ look: (_ name: String, RolloutProgress) throws -> Bool
    ) async throws
}

package struct RolloutCommand<Target: RestartTarget, Source: RolloutSource>: ParsableCommand {
    package static var configuration: CommandConfiguration {
        Source.kind.command(
            "rollout",
            "Start a rolling restart or wait for a rollout.",
            subcommands: [RolloutRestart<Target>.self, RolloutStatus<Source>.self]
        )
    }

    package init() {}

    package func run() throws {
        if Source.kind == .local { throw CleanExit.helpRequest(self) }
        throw ValidationError("expected status or restart")
    }
}

struct RolloutRestart<Target: RestartTarget>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        Target.kind.command(
            "restart",
            "Restart a cluster's members one at a time.",
            """
            Sets spec.restartedAt to the current time; the operator rolls it out like any other \
            edit. A member that fails to start is rolled back, and the rollout halts.

            [local]
            Edits the cluster's spec file. If no operator is running, the rollout begins when one \
            starts. Members keep running their own copy of the binary they were started with, so \
            use this command to roll out a newly installed binary.

            [kubectl]
            With --all or -l, upgrades many clusters: it restarts those whose members do not run \
            the operator's image, a few at a time, and waits for each. It skips clusters that are \
            not Ready, paused, hibernated, standbys or pinned by spec.image. After a failure it \
            starts no other cluster, and exits with 1. Run it again to resume.

            EXAMPLES
              # Restart all members and wait until the rollout is complete
              etcd-operator rollout restart quickstart
              etcd-operator rollout status quickstart

              # Show the edit without making it
              etcd-operator rollout restart quickstart --dry-run
            """
        )
    }

    @OptionGroup var target: Target

    func run() async throws { try await target.restart() }
}

struct RolloutStatus<Source: RolloutSource>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        Source.kind.command(
            "status",
            "Wait until a cluster's spec is rolled out.",
            """
            Prints progress while waiting. Exits with 0 when the latest edit of the spec, \
            including a restore, is complete and all members are healthy voters, or have stopped \
            if spec.replicas is 0. Exits with 1 if the edit is rejected, the rollout has halted, \
            the restore has failed, the cluster is down, or the wait times out or is interrupted. \
            A timeout does not stop the rollout.

            The operator keeps trying when a rollout stalls. With --timeout, this command prints \
            the cause and keeps waiting. Without it, the command exits with 1.

            EXAMPLES
              # Wait for the rollout to complete
              etcd-operator rollout status quickstart

              # Wait for at most ten minutes
              etcd-operator rollout status quickstart --timeout 10m
            """
        )
    }

    @Argument(help: clusterHelp, completion: Source.clusterNames)
    var words: [String]

    @Option(help: "How long to wait, such as 90s or 10m; 0s checks once. Default: no limit.")
    var timeout: String?

    @OptionGroup var source: Source

    func validate() throws {
        _ = try ResourceKind.name(in: words)
        _ = try limit
    }

    private var limit: Duration? {
        get throws { try timeout.map { try duration($0, option: "--timeout") } }
    }

    func run() async throws {
        let deadline = try limit.map { ContinuousClock.now + $0 }
        var printed: Set<String> = []
        var isDone = false
        try await source.followRollout(of: words, deadline: deadline) { name, progress in
            switch deadline == nil ? progress : progress.waitingOutStall {
            case .complete(let generation, let problems):
                for problem in problems {
                    Terminal.standardError.write("warning: \(problem.escapingControls())\n")
                }
                print("\(name) is rolled out: generation \(generation)")
                isDone = true
                return false
            case .failed(let why), .stalled(let why):
                throw CommandFailure(.failed, "\(name): \(why)")
            case .waiting(let what):
                if printed.insert(what).inserted { print(what.escapingControls()) }
                guard let deadline, ContinuousClock.now >= deadline else { return true }
                throw CommandFailure(.failed, "timed out waiting for \(name) to roll out: \(what)")
            }
        }
        if !isDone { throw ExitCode(CommandFailure.Code.failed.rawValue) }
    }
}
