package import ClusterAPI
package import Planning
import Synchronization

/// Whoever does what there is to do about a cluster's backups.
package protocol BackupWork: Sendable {
    /// Returns at its end. What came of it is in the cluster's directory.
    func run(_ errand: BackupErrand) async throws(OperatorError)

    /// Ends the fetching of a snapshot that nobody wants any more. Its `run` fails soon after.
    func endFetching()
}

/// Has `etcd-operator backup` do it, as a program beside the operator. Whatever a store or a large
/// database do to that, the operator goes on; and where the operator ends, it still ends well.
struct BackupProcess: BackupWork {
    let cluster: ClusterDirectory
    let stateDirectory: String
    let memberBinary: String
    let events: FileEvents
    private let fetching = Fetching()

    private final class Fetching: Sendable {
        let process = Mutex<ToolProcess?>(nil)
    }

    func endFetching() {
        fetching.process.withLock { $0?.kill() }
    }

    func run(_ errand: BackupErrand) async throws(OperatorError) {
        switch errand {
        case .take(let order):
            let request = order.request.map { ["--request", $0] } ?? []
            // Members come first, unless somebody waits for it.
            let niceness: Int32? = order.request == nil ? 10 : nil
            var options = ["--scheduled", "--output", "name"] + request
            if !order.isScheduled, order.request == nil { options.append("--automatic") }
            try await run("create", options, niceness: niceness)
        case .look: try await run("look", [], niceness: 10)
        case .follow: try await run("follow", [])
        case .fetch(let restore):
            defer { fetching.process.withLock { $0 = nil } }
            // Everybody on the machine sees the arguments, and the URL may hold a secret.
            let secret = restore.url == nil ? [] : ["--url-of-spec"]
            try await run("prepare", ["--restore", restore.argument] + secret) { process in
                fetching.process.withLock { $0 = process }
            }
        case .drill: try await run("verify", ["latest", "--restore", "--scheduled"], niceness: 19)
        }
    }

    private func run(
        _ command: String,
        _ options: [String],
        niceness: Int32? = nil,
        begun: (ToolProcess) -> Void = { _ in }
    ) async throws(OperatorError) {
        let folder = cluster.backups
        try cluster.makeFolder(folder.path)
        let arguments =
            [
                "backup", command, cluster.name.name, "--namespace", cluster.name.namespace,
                "--state-dir", stateDirectory, "--member-binary", memberBinary,
            ] + options
        // The program that runs, even if another was installed since. It may need credentials.
        _ = try await ToolRunner(events: events, niceness: niceness).run(
            "/proc/self/exe",
            arguments,
            environment: wholeEnvironment(),
            log: "\(folder.path)/\(command).log",
            begun: begun
        )
    }
}

extension ClusterSpec.Restore {
    /// All of it but the URL, for a command line.
    package var argument: String {
        var shown = self
        shown.url = nil
        return String(decoding: JSON.encode(shown, pretty: false), as: UTF8.self)
    }

    /// Nil for a text that `argument` did not make.
    package init?(argument: String) {
        guard let restore = try? JSON.decode(Self.self, from: Array(argument.utf8)) else {
            return nil
        }
        self = restore
    }
}
