import ArgumentParser
import ClusterAPI
import Operator
import Planning

struct RolloutCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rollout",
        abstract: "Start a rolling restart or wait for a rollout.",
        subcommands: [RolloutRestart.self, RolloutStatus.self]
    )
}

struct RolloutRestart: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restart",
        abstract: "Restart a cluster's members one at a time.",
        discussion: """
            Sets spec.restartedAt in the cluster's spec file to the current time; the operator \
            rolls it out like any other edit. If no operator is running, the rollout begins when \
            one starts.

            Members keep running their own copy of the binary they were started with, so use this \
            command to roll out a newly installed binary. A member that fails to start is rolled \
            back, and the rollout halts.

            EXAMPLES
              # Restart all members and wait until the rollout is complete
              etcd-operator rollout restart quickstart
              etcd-operator rollout status quickstart

              # Show the edit without making it
              etcd-operator rollout restart quickstart --dry-run
            """
    )

    @OptionGroup var file: SpecFileEdit

    func run() throws {
        let now = Timestamp(seconds: wallNow().seconds)
        try file.set(.restartedAt(now)) { _ in "set to restart its members" }
    }
}

struct RolloutStatus: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Wait until a cluster's spec is rolled out.",
        discussion: """
            Prints progress while waiting. Exits with 0 when all members are healthy and run the \
            configuration in the spec file. Exits with 1 if the edit is refused, the rollout has \
            halted, the cluster is down, or the wait times out or is interrupted. A timeout does \
            not stop the rollout.

            EXAMPLES
              # Wait for the rollout to complete
              etcd-operator rollout status quickstart

              # Wait for at most ten minutes
              etcd-operator rollout status quickstart --timeout 10m
            """
    )

    @Argument(help: clusterHelp, completion: .clusterNames)
    var words: [String]

    @Option(help: "How long to wait, such as 90s or 10m; 0s checks once. Default: no limit.")
    var timeout: String?

    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func validate() throws {
        _ = try ResourceKind.name(in: words)
        _ = try limit
    }

    private var limit: Duration? {
        get throws { try timeout.map { try duration($0, option: "--timeout") } }
    }

    func run() async throws {
        let directory = try state.open()
        let name = namespace.name(try ResourceKind.name(in: words))
        _ = try directory.resource(name)
        let deadline = try limit.map { ContinuousClock.now + $0 }
        let changes = try StateWatch()
        var presence = PresenceNote()
        var told = ""
        var isDone = false
        try await untilInterrupted(changes, deadline: deadline) {
            changes.add([directory.cluster(name).path])
            presence.tell(directory)
            switch try await Progress(of: name, in: directory) {
            case .done(let generation):
                print("\(name.argument) is rolled out: generation \(generation)")
                isDone = true
                return false
            case .halted(let why): throw CommandFailure(.failed, "\(name.argument): \(why)")
            case .underWay(let what):
                if what != told { print(what) }
                told = what
            }
            if let deadline, ContinuousClock.now >= deadline {
                throw CommandFailure(
                    .failed,
                    "timed out waiting for \(name.argument) to roll out: \(told)"
                )
            }
            return true
        }
        if !isDone { throw ExitCode(CommandFailure.Code.failed.rawValue) }
    }
}

/// How far a cluster is on its way to its spec.
private enum Progress {
    case done(generation: Int64)
    /// It goes no further before somebody changes something.
    case halted(String)
    case underWay(String)

    init(of name: ClusterName, in directory: StateDirectory) async throws {
        let cluster = directory.cluster(name)
        guard let record = try cluster.record(), let status = try cluster.status() else {
            self = .underWay("waiting for the operator to create the cluster")
            return
        }
        let presence = OperatorPresence(directory)
        let ready = status.condition(.ready)
        let reason = ready.flatMap { $0.status == .true ? nil : $0.reason }
        let message = ready?.message ?? status.phase
        // The operator takes a moment to notice an edit, and what it has said before is no answer.
        let text = try? SpecSource(path: record.source).read()
        let file = text.map { SpecFile(path: record.source, bytes: $0) }
        if let refusal = try await Progress.refusal(of: file, record, directory) {
            self = reason == "SpecRejected" ? .halted(message) : .underWay(refusal)
        } else if file?.cluster(for: record) ?? record.accepted != record.accepted {
            self = .underWay("waiting for the operator to read \(record.source)")
        } else if status.observedGeneration < record.accepted.metadata.generation {
            self = .underWay("waiting for the operator to reconcile the cluster")
        } else if reason == "RolloutHalted" {
            self = .halted(message)
        } else if status.phase == Planning.Plan.Phase.stopped.rawValue {
            self = .halted("the cluster is down; start it with `etcd-operator up \(name.argument)`")
        } else if status.phase == Planning.Plan.Phase.hibernated.rawValue {
            self = .done(generation: status.observedGeneration)
        } else if presence.state != .working
            || !status.members.compactMap(\.processID).allSatisfy(processExists)
        {
            // What was true at the last look may not be any more.
            self = .underWay("waiting for the operator to reconcile the cluster")
        } else if ready?.status == .true {
            self = .done(generation: status.observedGeneration)
        } else {
            self = .underWay(message)
        }
    }

    /// Why the present text of the file would change nothing; nil where it would.
    private static func refusal(
        of file: SpecFile?,
        _ record: ClusterRecord,
        _ directory: StateDirectory
    ) async throws -> String? {
        guard let file else { return nil }
        if let error = file.errors.first { return error }
        let declaration = file.declarations.first { $0.name == record.cluster }
        guard let declaration else { return nil }
        let problems = try await Preview(directory).problems(of: declaration)
        return problems.first?.described(in: file.path)
    }
}
