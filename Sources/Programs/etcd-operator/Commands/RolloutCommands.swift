import ArgumentParser
import BackupJobs
import ClusterAPI
import DiskIO
import Machine
import MachineOperator
import Planning
import SystemClock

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
            Prints progress while waiting. Exits with 0 when the latest edit of the spec file, \
            including a restore, is complete and all members are healthy voters. Exits with 1 if \
            the edit is rejected, the rollout has halted, the restore has failed, the cluster is \
            down, or the wait times out or is interrupted. A timeout does not stop the rollout.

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
        var note = PresenceNote()
        var told = ""
        var printed: Set<String> = []
        var isDone = false
        try await untilInterrupted(changes, deadline: deadline) {
            changes.add([directory.cluster(name).path])
            let presence = OperatorPresence(directory, asking: true)
            note.tell(presence, directory)
            switch try await progress(of: name, in: directory, presence) {
            case .complete(let generation):
                print("\(name.argument) is rolled out: generation \(generation)")
                isDone = true
                return false
            case .failed(let why): throw CommandFailure(.failed, name.argument + ": " + why)
            case .waiting(let what):
                if printed.insert(what).inserted { print(what.escapingControls()) }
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

    /// The status counts only once the operator has accepted the spec file as it is now.
    private func progress(
        of name: ClusterName,
        in directory: StateDirectory,
        _ presence: OperatorPresence
    ) async throws -> RolloutProgress {
        if let rejection = presence.rejections.first(where: { $0.cluster == name }) {
            return .failed("spec rejected: \(rejection.message)")
        }
        let cluster = directory.cluster(name)
        guard let record = try cluster.record(), let stored = try cluster.resource(),
            let status = presence.current(stored).status
        else { return .waiting("waiting for the operator to create the cluster") }
        let file = try specFile(at: record.source, in: directory)
        if let problem = try await refusal(of: file, record, directory) {
            // The file may be half written, so only the operator's verdict is final.
            guard let ready = status.condition(.ready), ready.reason == "SpecRejected" else {
                return .waiting(problem)
            }
            return .failed(ready.message)
        }
        let isRead: Bool
        if let declared = file?.cluster(for: record) {
            isRead = declared == record.accepted
        } else {
            // The declaration was removed, or has moved to a file that is yet to be read.
            isRead = status.condition(.specMissing)?.status != .false
        }
        guard isRead else { return .waiting("waiting for the operator to read \(record.source)") }
        let areRunning = status.members.compactMap(\.processID).allSatisfy(processExists)
        return RolloutProgress(record, status, isCurrent: presence.state == .working && areRunning)
    }

    /// Nil if the file is gone. An unreadable file is an error: it may hold a pending edit.
    private func specFile(at path: String, in directory: StateDirectory) throws -> SpecFile? {
        guard try directory.disk.status(path) != nil else { return nil }
        return SpecFile(path: path, bytes: try SpecSource(path: path).read())
    }

    /// Why the operator would reject the file as it is now; nil if it would accept it.
    private func refusal(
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
