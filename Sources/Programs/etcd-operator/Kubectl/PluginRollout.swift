import ArgumentParser
import ClusterAPI
import KubernetesAPI
import Planning
import SystemClock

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
            """
    )

    @Argument(help: "What to do.")
    var action: Action

    @Argument(help: clusterHelp)
    var words: [String]

    @Option(help: "For status: how long to wait, such as 10m; 0s checks once. Default: no limit.")
    var timeout: String?

    @Flag(help: "For restart: print the patch instead of applying it.")
    var dryRun = false

    @OptionGroup var kubectl: Kubectl

    func validate() throws {
        try Plugin.reject("--timeout", if: timeout != nil && action != .status, onlyFor: "status")
        try Plugin.reject("--dry-run", if: dryRun && action != .restart, onlyFor: "restart")
    }

    func run() async throws {
        if action == .restart { return try restart() }
        let limit = try timeout.map { try duration($0, option: "--timeout") }
        let goal = "\(try ResourceKind.name(in: words)) to roll out"
        try await Kubectl.wait(for: goal, atMost: limit, reportingTo: .standardOutput) {
            try checkRollout()
        }
    }

    private func restart() throws {
        let now = Timestamp(seconds: wallNow().seconds)
        let spec: Object = ["restartedAt": .string(now.description)]
        let served = try ServedCluster(words, kubectl)
        try served.patch(spec: spec, dryRun: dryRun, outcome: "set to restart its members")
    }

    /// Returns what to wait for; nil once the rollout is complete.
    private func checkRollout() throws -> String? {
        let served = try ServedCluster(words, kubectl)
        switch try progress(of: served) {
        case .complete(let generation):
            print("\(served.name.name) is rolled out: generation \(generation)")
            return nil
        case .failed(let why): throw CommandFailure(.failed, "\(served.name.argument): \(why)")
        case .waiting(let what): return what
        }
    }

    private func progress(of served: ServedCluster) throws -> RolloutProgress {
        let unread = RolloutProgress.waiting("waiting for the operator to read the spec")
        guard let status = try served.status(), status.observedGeneration >= served.generation
        else { return unread }
        if let ready = status.condition(.ready), ready.reason == "SpecRejected" {
            return .failed(ready.message)
        }
        guard var record = try served.record() else {
            return .waiting("waiting for the operator to create the cluster")
        }
        // The status can carry a generation that the operator has read but failed to save.
        let declared = served.object["spec"]
        let accepted = record.accepted.spec
        guard declared["restartedAt"].stringValue == accepted.restartedAt,
            declared["restore", "id"].stringValue == accepted.restore?.id
        else { return unread }
        record.accepted.metadata.generation = served.generation
        return RolloutProgress(record, status, isCurrent: true)
    }
}
