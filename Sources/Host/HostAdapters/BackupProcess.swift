import Adapters
import BackupJobs
package import ClusterAPI
package import ClusterModel
package import Controller
import DiskIO
package import ProcessesAndFiles
import Synchronization

/// Runs each job as a child process, `etcd-operator backup`. A hung store or a large database
/// cannot stall the operator, and a job finishes even if the operator exits.
package struct BackupProcess: BackupWork {
    let cluster: ClusterDirectory
    let stateDirectory: String
    let memberBinary: String
    let events: FileEvents
    /// Where jobs keep temporary credentials; nil for the cluster's directory.
    private let credentialCache: String?
    private let fetching = RunningFetch()

    private final class RunningFetch: Sendable {
        let process = Mutex<ToolProcess?>(nil)
    }

    package init(
        cluster: ClusterDirectory,
        stateDirectory: String,
        memberBinary: String,
        events: FileEvents,
        credentialCache: String? = nil
    ) {
        self.cluster = cluster
        self.stateDirectory = stateDirectory
        self.memberBinary = memberBinary
        self.events = events
        self.credentialCache = credentialCache
    }

    package func cancelFetch() async {
        fetching.process.withLock { $0?.kill() }
    }

    package func dropFetchedSnapshot() async throws(OperatorError) {
        // A removed file is freed when it is closed, which can take seconds. While it is open here,
        // the reconcile does not wait for that. One that cannot be opened is removed all the same.
        let held: (any DiskFile)? = cluster.preparedRestore().flatMap { prepared in
            try? cluster.disk.open("\(cluster.path)/\(prepared.snapshot)", .read)
        }
        defer { Task { await BlockingTaskExecutor.run { held?.close() } } }
        try cluster.dropPreparedRestore()
    }

    package func run(_ job: BackgroundJob) async throws(OperatorError) {
        switch job {
        case .take(let order):
            let request = order.request.map { ["--request", $0] } ?? []
            // Members have priority, unless a user is waiting for the backup.
            let niceness: Int32? = order.request == nil ? 10 : nil
            var options = ["--scheduled", "--output", "name"] + request
            if !order.isScheduled, order.request == nil { options.append("--automatic") }
            if order.isExtra == true { options.append("--extra") }
            try await run("create", options, niceness: niceness)
        case .checkStore: try await run("look", [], niceness: 10)
        case .writeDeltaLog: try await run("follow", [])
        case .fetch(let restore):
            defer { fetching.process.withLock { $0 = nil } }
            // Every user of the machine can read the arguments, and the URL may hold a secret.
            let secret = restore.url == nil ? [] : ["--url-of-spec"]
            let options: [String] = ["--restore", restore.argument] + secret
            let variable = "\(ClusterSpec.Restore.secretURLVariable)=\(restore.secretURL ?? "")"
            try await run("prepare", options, variables: [variable]) { process in
                fetching.process.withLock { $0 = process }
            }
        case .rewind(let order): try await run("rewind", ["--order", jsonArgument(order)])
        case .follow(let order): try await run("stand-by", ["--order", jsonArgument(order)])
        case .announce(let order): try await run("announce", ["--order", jsonArgument(order)])
        case .drill: try await run("verify", ["latest", "--restore", "--scheduled"], niceness: 19)
        }
    }

    private func run(
        _ command: String,
        _ options: [String],
        variables: [String] = [],
        niceness: Int32? = nil,
        begun: (ToolProcess) -> Void = { _ in }
    ) async throws(OperatorError) {
        let folder = cluster.backups
        try cluster.createDirectory(folder.path)
        let arguments =
            [
                "backup", command, cluster.name.name, "--namespace", cluster.name.namespace,
                "--state-dir", stateDirectory, "--member-binary", memberBinary,
            ] + options
        let added: [String] = variables + [folder.credentialCacheSetting(at: credentialCache)]
        // The running binary, even if it was replaced since. It may need credentials.
        _ = try await ToolRunner(events: events, niceness: niceness).run(
            "/proc/self/exe",
            arguments,
            environment: wholeEnvironment() + added,
            log: "\(folder.path)/\(command).log",
            begun: begun
        )
    }
}

extension ClusterSpec.Restore {
    /// The environment variable that passes `secretURL` to the job.
    package static let secretURLVariable = "ETCD_OPERATOR_SECRET_URL"

    /// The restore as JSON for a command line, without its URL.
    package var argument: String {
        var shown = self
        shown.url = nil
        shown.secretURL = nil
        return jsonArgument(shown)
    }

    /// Parses the format of `argument`.
    package init?(argument: String) {
        guard let restore = try? JSON.decode(Self.self, from: Array(argument.utf8)) else {
            return nil
        }
        self = restore
    }
}

private func jsonArgument(_ value: some Encodable) -> String {
    String(decoding: JSON.encode(value, pretty: false), as: UTF8.self)
}
