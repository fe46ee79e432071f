import ArgumentParser
import ClusterAPI
import Planning

struct PluginRollout: AsyncParsableCommand {
    enum Action: String, ExpressibleByArgument, CaseIterable {
        case status, restart
    }

    static let configuration = CommandConfiguration(
        commandName: "rollout",
        abstract: "Start a rolling restart or wait for a rollout.",
        discussion: """
            restart sets spec.restartedAt to the current time. status waits until the latest \
            spec, including a restore, is complete and all members are healthy voters. It exits \
            with 1 if the spec is rejected, the rollout has halted, the restore has failed, or the \
            wait times out or is interrupted.

            With --all or -l, restart upgrades many clusters: it restarts those whose members do \
            not run the operator's image, a few at a time, and waits for each. It skips clusters \
            that are not Ready, paused, hibernated, standbys or pinned by spec.image. After a \
            failure it starts no other cluster, and exits with 1. Run it again to resume.
            """
    )

    @Argument(help: "What to do.")
    var action: Action

    @Argument(help: clusterHelp)
    var words: [String] = []

    @Option(
        help: ArgumentHelp(
            "For status: how long to wait, such as 10m; 0s checks once. Default: no limit.",
            discussion: "With --all or -l: how long each cluster may take. Default: 30m."
        )
    )
    var timeout: String?

    @Flag(help: "For restart: print the patch, or the clusters to restart, and change nothing.")
    var dryRun = false

    @OptionGroup var fleet: FleetOptions
    @OptionGroup var kubectl: Kubectl

    func validate() throws {
        let isFleet = fleet.selectsClusters
        try Plugin.reject(
            "--all or --selector",
            if: isFleet && action != .restart,
            onlyFor: "restart"
        )
        guard words.isEmpty == isFleet else {
            let ways = action == .restart ? "either NAME, --all or --selector" : "a cluster's name"
            throw ValidationError("expected \(ways)")
        }
        try Plugin.reject(
            "--timeout",
            if: timeout != nil && action != .status && !isFleet,
            onlyFor: "status, and to restart with --all or --selector"
        )
        try Plugin.reject("--dry-run", if: dryRun && action != .restart, onlyFor: "restart")
    }

    func run() async throws {
        let limit = try timeout.map { try duration($0, option: "--timeout") }
        if fleet.selectsClusters {
            if limit == .zero { throw ValidationError("--timeout must be positive for restart") }
            let upgrade = try PluginFleetUpgrade(fleet, timeout: limit ?? .seconds(1800), kubectl)
            return try await upgrade.run(dryRun: dryRun)
        }
        if action == .restart { return try ServedCluster(words, kubectl).restart(dryRun: dryRun) }
        let goal = "\(try ResourceKind.name(in: words)) to roll out"
        try await Kubectl.wait(for: goal, atMost: limit, reportingTo: .standardOutput) {
            try checkRollout()
        }
    }

    /// Returns what to wait for; nil once the rollout is complete.
    private func checkRollout() throws -> String? {
        let served = try ServedCluster(words, kubectl)
        switch try served.rolloutProgress(try served.record()) {
        case .complete(let generation):
            print("\(served.name.name) is rolled out: generation \(generation)")
            return nil
        case .failed(let why): throw CommandFailure(.failed, "\(served.name.argument): \(why)")
        case .waiting(let what): return what
        }
    }
}
