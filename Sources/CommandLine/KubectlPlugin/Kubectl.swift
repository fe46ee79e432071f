import ArgumentParser
import KubernetesAPI
import Libc
import Verbs

/// The options that are passed on to kubectl, and the calls that the plugin makes through it.
struct Kubectl: ParsableArguments {
    /// The arguments of `get` for the operator's own Pods.
    static let operatorPods = [
        "pods", "--all-namespaces", "--selector=app.kubernetes.io/component=etcd-operator",
    ]

    @Option(name: .shortAndLong, help: "The namespace to use. Default: the context's.")
    var namespace: String?

    @Option(help: "The kubeconfig context to use.")
    var context: String?

    @Option(help: "The kubeconfig file to use.", completion: .file())
    var kubeconfig: String?

    @Option(name: .customLong("as"), help: "The user to impersonate.")
    var user: String?

    @Option(name: .customLong("as-group"), help: "A group to impersonate. Can be repeated.")
    var groups: [String] = []

    @Option(help: "How long each request of kubectl may take, such as 10s. Default: no limit.")
    var requestTimeout: String?

    private var options: [String] {
        var words: [String] = []
        if let namespace { words.append("--namespace=\(namespace)") }
        if let context { words.append("--context=\(context)") }
        if let kubeconfig { words.append("--kubeconfig=\(kubeconfig)") }
        if let user { words.append("--as=\(user)") }
        words += groups.map { "--as-group=\($0)" }
        if let requestTimeout { words.append("--request-timeout=\(requestTimeout)") }
        return words
    }

    func start(_ arguments: [String], pipes: ChildProcess.Pipes = []) throws -> ChildProcess {
        try ChildProcess("kubectl", options + arguments, pipes: pipes)
    }

    /// Runs a command that prints an object; `.null` if it prints nothing.
    ///
    /// - Parameter input: It must fit into a pipe's buffer.
    func object(_ arguments: [String], input: String? = nil) throws -> Object {
        let child = try start(
            arguments + ["-o", "json"],
            pipes: input == nil ? .output : [.input, .output]
        )
        if let input { _ = child.write(Array(input.utf8)) }
        let process = try child.finish()
        let command = "kubectl \(arguments.prefix(2).joined(separator: " "))"
        guard process.code == 0 else { throw CommandFailure(.failed, "`\(command)` failed") }
        if process.output.isEmpty { return .null }
        do {
            return try Object(json: process.output)
        } catch {
            throw CommandFailure(.failed, "cannot parse the output of `\(command)`: \(error)")
        }
    }

    /// `.null` if the object does not exist.
    func get(_ kind: String, _ name: String) throws -> Object {
        try object(["get", "\(kind)/\(name)", "--ignore-not-found"])
    }

    /// Sets an annotation of an EtcdCluster, or with `.null` removes it.
    func annotate(_ cluster: String, _ key: String, with value: Object) throws {
        let patch: Object = ["metadata": ["annotations": .map([key: value])]]
        let target = "\(KubernetesCluster.kind)/\(cluster)"
        _ = try object(["patch", target, "--type=merge", "--patch=\(patch.json)"])
    }

    /// Merges a patch into an object, and leaves the changed fields without an owner. Otherwise
    /// the next `helm upgrade` or server-side apply that sets them would end in a conflict.
    func edit(_ target: String, _ patch: Object) throws {
        let manager = "kubectl-etcd-operator"
        let command = ["patch", target, "--field-manager=\(manager)", "--show-managed-fields"]
        let edited = try object(command + ["--type=merge", "--patch=\(patch.json)"])
        let owners = edited["metadata", "managedFields"].items
        guard let index = owners.firstIndex(where: { $0["manager"].stringValue == manager }) else {
            return
        }
        let path = "/metadata/managedFields/\(index)"
        let removal: Object = [
            ["op": "test", "path": "\(path)/manager", "value": .string(manager)],
            ["op": "remove", "path": .string(path)],
        ]
        do {
            _ = try object(command + ["--type=json", "--patch=\(removal.json)"])
        } catch {
            Terminal.standardError.write(
                "warning: the edit is made, but the next apply may need --force-conflicts\n"
            )
        }
    }

    /// Calls `check` every second until it returns nil instead of what it waits for, and reports
    /// each such text once. An interruption exits with 1.
    static func wait(
        for goal: String,
        atMost limit: Duration?,
        reportingTo terminal: Terminal,
        _ check: () throws -> String?
    ) async throws {
        let start = ContinuousClock.now
        var reported: Set<String> = []
        try await poll {
            guard let obstacle = try check() else { return false }
            if reported.insert(obstacle).inserted { terminal.write("\(obstacle)\n") }
            guard let limit, ContinuousClock.now - start >= limit else { return true }
            throw CommandFailure(.failed, "timed out waiting for \(goal): \(obstacle)")
        }
    }

    /// Calls `look` every second until it returns false. An interruption exits with 1.
    static func poll(_ look: () throws -> Bool) async throws {
        let interruption = Interruption()
        let watcher = Task {
            await interruption.first()
            if !Task.isCancelled { Libc.exit(CommandFailure.Code.failed.rawValue) }
        }
        defer { watcher.cancel() }
        while try look() { try await Task.sleep(for: .seconds(1)) }
    }
}
