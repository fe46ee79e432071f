import ClusterAPI
import KubernetesAPI
import Verbs

/// Runs verbs of the local CLI in a cluster's work Pod, whose volume is a state directory.
struct WorkPodShell {
    let cluster: KubernetesCluster

    private var kubectl: Kubectl { cluster.kubectl }

    /// kubectl exits with the verb's code.
    ///
    /// - Parameter verb: Such as `["backup", "list"]`. The cluster's name follows it.
    func start(
        _ verb: [String],
        _ arguments: [String],
        pipes: ChildProcess.Pipes = .output,
        showsProgress: Bool = false
    ) throws -> ChildProcess {
        try checkIsRunning()
        return try exec(verb, arguments, pipes: pipes, showsProgress: showsProgress)
    }

    /// kubectl's own error would not say why the Pod is away.
    private func checkIsRunning() throws {
        if try kubectl.get("pod", cluster.workPod)["status", "phase"] == "Running" { return }
        let backups = cluster.object.condition("BackupHealthy")
        let why = backups["reason"] == "BackupUnavailable" ? backups["message"].stringValue : nil
        throw CommandFailure(
            .failed,
            "this command needs pod \(cluster.workPod), which is not running",
            remedy: why ?? "it is being moved or started, so try again shortly, or see `kubectl "
                + "etcd-operator describe \(cluster.name.argument)`"
        )
    }

    private func exec(
        _ verb: [String],
        _ arguments: [String],
        pipes: ChildProcess.Pipes,
        showsProgress: Bool = false
    ) throws -> ChildProcess {
        var words = ["exec", cluster.workPod]
        if pipes.contains(.input) { words.append("--stdin") }
        words += ["--", "etcd-operator"]
        if showsProgress, Terminal.standardError.isInteractive {
            words.append(StatusLine.forcingWord)
        }
        let options = arguments.prefix { $0 != "--" }
        words += verb + [cluster.name.name] + options + ["--namespace=\(cluster.name.namespace)"]
        let all: ChildProcess.Pipes = pipes.contains(.errors) ? pipes : pipes.union(.verbErrors)
        return try kubectl.start(words + arguments.dropFirst(options.count), pipes: all)
    }

    /// Streams the command's output, and fails with its exit code.
    func run(_ verb: [String], _ arguments: [String], showsProgress: Bool = false) throws {
        let child = try start(verb, arguments, showsProgress: showsProgress)
        try child.printOutput()
        try check(try child.finish().code, of: verb)
    }

    func check(_ code: Int32, of verb: [String]) throws {
        if code != 0 { throw failure(code, of: verb) }
    }

    /// The verb or kubectl has printed its error, unless it was killed.
    func failure(_ code: Int32, of verb: [String]) -> any Error {
        if let known = CommandFailure.Code(rawValue: code) { return ReportedFailure(known) }
        return CommandFailure(
            .failed,
            "`\(verb.joined(separator: " "))` failed in pod \(cluster.workPod)"
        )
    }

    /// A cluster without a backup store has a work Pod only while an annotation asks for it.
    func withPod(_ body: () throws -> Void) async throws {
        try Self.checkIsAccepted(cluster)
        if cluster.hasStore { return try body() }
        let (kubectl, name) = (kubectl, cluster.name.name)
        let release: @Sendable () -> Void = {
            do {
                try kubectl.annotate(name, EtcdCluster.workPodAnnotation, with: .null)
            } catch {
                let what = "remove the annotation \(EtcdCluster.workPodAnnotation)"
                Terminal.standardError.write("warning: cannot \(what): \(error)\n")
            }
        }
        removeWhenInterrupted([], first: release)
        try kubectl.annotate(
            name,
            EtcdCluster.workPodAnnotation,
            with: "requested by the kubectl plugin"
        )
        defer { release() }
        try await awaitPod()
        try body()
    }

    /// Waits until the Pod has the cluster's current record, which the operator sends it.
    private func awaitPod() async throws {
        let line = StatusLine()
        defer { line.end() }
        line.show("waiting for pod \(cluster.workPod)")
        let deadline = ContinuousClock.now + .seconds(300)
        while true {
            let probe = try exec(
                ["get", "etcdcluster"],
                ["--output=json"],
                pipes: [.output, .errors]
            )
            let (code, output) = try probe.finish()
            let text = String(decoding: output, as: UTF8.self)
            if code == 0, text.contains(EtcdCluster.workPodAnnotation) { return }
            guard ContinuousClock.now < deadline, !text.contains("(Forbidden)") else {
                throw CommandFailure(
                    .failed,
                    "cannot use pod \(cluster.workPod): \(text.split(separator: "\n").last ?? "")",
                    remedy: "see the events of \(cluster.name.argument)"
                )
            }
            try await Task.sleep(for: .seconds(1))
            try Self.checkIsAccepted(KubernetesCluster([cluster.name.name], kubectl))
        }
    }

    /// A new cluster whose spec is rejected never gets a work Pod.
    private static func checkIsAccepted(_ cluster: KubernetesCluster) throws {
        let ready = cluster.object.condition("Ready")
        guard ready["reason"] == "SpecRejected",
            ready["observedGeneration"] == cluster.object["metadata", "generation"],
            try cluster.record() == nil
        else { return }
        throw CommandFailure(
            .unsafe,
            "\(cluster.name.argument) has no work Pod until its spec is corrected: "
                + (ready["message"].stringValue ?? "")
        )
    }
}

extension ChildProcess {
    /// Copies the child's output to standard output, unchanged unless that is a terminal.
    func printOutput() throws {
        let terminal = Terminal.standardOutput
        var pending: [UInt8] = []
        func flush(_ count: Int) throws {
            let part = Array(pending.prefix(count))
            pending.removeFirst(count)
            let bytes =
                terminal.isInteractive
                ? terminal.rendered(String(decoding: part, as: UTF8.self)) : part
            if terminal.write(bytes: bytes) { return }
            terminate()
            throw CommandFailure(.failed, "cannot write to standard output")
        }
        while let part = try read() {
            pending += part
            // Stopping at a line feed avoids splitting a character.
            if let end = pending.lastIndex(of: 0x0A) { try flush(end + 1) }
        }
        try flush(pending.count)
    }
}
