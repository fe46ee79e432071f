import Foundation
import Synchronization
import TestKit
import Testing

/// An operator with its own state directory, and its members. The built binaries are driven as a
/// user would drive them. `stop()` kills all their processes.
final class RunningCluster {
    static let name = "quickstart"
    /// The field of every cluster that is not about TLS, since most clients here have none.
    static let plaintext = "tls: { mode: Disabled }"
    /// The fields of `spec.backup` for a test that takes its own backups.
    static let onDemand = "schedule: '', continuous: { enabled: false }"
    /// Those for a test of the delta log, which an hourly backup could disturb.
    static let logOnly = "schedule: '', continuous: { enabled: true, flushInterval: 1s }"

    let folder: TemporaryDirectory
    let spec: String
    /// The spec file or directory that the operator reads.
    private let specs: String
    private(set) var controller: Program
    /// The value of `etcdctl --user`; nil for an anonymous client.
    var user: String?

    var stateDirectory: String { "\(folder.path)/state" }

    /// Starts `etcd-operator run` and returns when all members serve. Without a spec, it runs the
    /// sample in plaintext.
    static func start(
        spec text: String? = nil,
        inFolder: Bool = false,
        arguments: [String] = []
    ) async throws -> RunningCluster {
        let cluster = try RunningCluster(spec: text, inFolder: inFolder, arguments: arguments)
        do {
            try await cluster.waitUntilServing()
        } catch {
            let output = cluster.controller.output + cluster.controller.errors
            await cluster.stop()
            throw Failed("the cluster did not come up: \(error)\n\(output)")
        }
        return cluster
    }

    /// Starts an operator without waiting for it.
    init(spec text: String?, inFolder: Bool = false, arguments: [String] = []) throws {
        folder = try TemporaryDirectory("etcd-operator-e2e")
        let specFolder = "\(folder.path)/specs"
        try FileManager.default.createDirectory(
            atPath: specFolder,
            withIntermediateDirectories: false
        )
        spec = "\(specFolder)/cluster.yaml"
        specs = inFolder ? specFolder : spec
        let sample = "\(repositoryRoot())/Manifests/samples/quickstart.yaml"
        let content =
            try text
            ?? String(decoding: readFile(sample), as: UTF8.self)
            .replacingOccurrences(
                of: "\nspec:",
                with: "\nspec:\n  \(Self.plaintext)\n  network:\n    basePort: \(Self.nextPort())"
            )
        try Data(content.utf8).write(to: URL(fileURLWithPath: spec))
        controller = try Self.controller(specs, "\(folder.path)/state", arguments)
    }

    /// A scenario that failed midway leaves nothing running either.
    deinit {
        controller.signal(SIGKILL)
        for member in members() { kill(member.pid, SIGKILL) }
        folder.remove()
    }

    private static let ports = Mutex(25_000 + Int(getpid() % 250) * 20)

    /// Allocates a block of ports for each cluster of this run. They lie outside the operator's
    /// default range, which other suites use at the same time.
    static func nextPort() -> Int {
        ports.withLock { port in
            port = port >= 30_000 ? 25_000 : port + 20
            return port
        }
    }

    private static func controller(_ spec: String, _ state: String, _ arguments: [String]) throws
        -> Program
    {
        try Program(
            "\(builtPrograms())/etcd-operator",
            ["run", spec, "--state-dir", state] + arguments,
            environment: ClientThreads.variables
        )
    }

    /// Starts an operator again on the same spec and state directory.
    func startController(_ arguments: [String] = []) throws {
        controller = try Self.controller(specs, stateDirectory, arguments)
    }

    /// Waits until the operator prints its connection hint, which it does once all members serve.
    func waitUntilServing() async throws {
        try await eventually("the operator prints the line to paste", within: .seconds(60)) {
            guard controller.isRunning else {
                throw Failed("the operator ended: \(controller.output)\(controller.errors)")
            }
            return controller.output.contains("put hello world")
        }
    }

    /// Kills the operator and every member, and removes their files.
    func stop() async {
        controller.signal(SIGKILL)
        for member in members() { kill(member.pid, SIGKILL) }
        try? await eventually("all members have ended") { members().isEmpty }
        folder.remove()
    }
}

extension RunningCluster {
    /// A setup failure that stopped a scenario.
    struct Failed: Error, CustomStringConvertible {
        let description: String

        init(_ description: String) {
            self.description = description
        }
    }

    /// A member's process.
    struct MemberProcess: Hashable {
        let name: String
        let pid: Int32
    }

    /// The running member processes of this state directory, by name.
    func members() -> [MemberProcess] {
        fileNames(in: "/proc").compactMap(Int32.init).compactMap { pid in
            guard let bytes = try? readFile("/proc/\(pid)/cmdline"), !bytes.isEmpty else {
                return nil
            }
            let words = bytes.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
            guard words.first?.contains("/bin/etcd") == true,
                words.contains(where: { $0.contains(stateDirectory) }),
                let name = Self.value(of: "--name", in: words)
            else { return nil }
            return MemberProcess(name: name, pid: pid)
        }
        .sorted { $0.name < $1.name }
    }

    private static func value(of flag: String, in words: [String]) -> String? {
        for (index, word) in words.enumerated() {
            if word.hasPrefix("\(flag)=") { return String(word.dropFirst(flag.count + 1)) }
            if word == flag, index + 1 < words.count { return words[index + 1] }
        }
        return nil
    }

    /// Runs an operator subcommand against this state directory.
    func operatorCommand(_ arguments: String...) async throws -> Program.Outcome {
        var arguments = arguments
        let end = arguments.firstIndex(of: "--") ?? arguments.endIndex
        arguments.insert(contentsOf: ["--state-dir", stateDirectory], at: end)
        return try await Program.run("\(builtPrograms())/etcd-operator", arguments)
    }

    /// The operator's last status; empty until there is one. It is read from the file, because
    /// starting a process for each poll would take CPU from the cluster.
    func status() throws -> [String: Any] { try readStatus(statusFile) }

    var statusFile: String { "\(stateDirectory)/clusters/default/\(Self.name)/status.json" }

    /// The client URLs, as the status has them.
    func endpoints() throws -> [String] {
        let endpoints = try status()["endpoints"] as? [String] ?? []
        guard !endpoints.isEmpty else { throw Failed("the status names no endpoints") }
        return endpoints
    }

    /// Runs Debian's `etcdctl` against all members, or against `endpoint` alone.
    func etcdctl(_ arguments: [String], endpoint: String? = nil) async throws -> Program.Outcome {
        guard let program = installed("etcdctl") else { throw Failed("etcdctl is not installed") }
        let targets = try endpoint ?? endpoints().joined(separator: ",")
        let saysWho = arguments.contains { $0.hasPrefix("--user") }
        let who = saysWho ? [] : user.map { ["--user=\($0)"] } ?? []
        return try await Program.run(
            program,
            ["--endpoints=\(targets)"] + who + arguments,
            environment: ["ETCDCTL_API": "3"]
        )
    }

    /// Runs `etcdctl` and returns its output. Throws if it fails.
    func etcdctl(_ arguments: String..., endpoint: String? = nil) async throws -> String {
        let outcome = try await etcdctl(arguments, endpoint: endpoint)
        guard outcome.status == 0 else {
            throw Failed("etcdctl \(arguments.joined(separator: " ")): \(outcome.errors)")
        }
        return outcome.output
    }
}

/// The contents of one of the operator's JSON files; empty if the file is missing.
func readStatus(_ path: String) throws -> [String: Any] {
    guard let bytes = try? readFile(path) else { return [:] }
    let object = try JSONSerialization.jsonObject(with: Data(bytes))
    return (object as? [String: Any])?["body"] as? [String: Any] ?? [:]
}

/// These tests need the real client. Without it they are skipped, or fail if `REQUIRE_ETCD` is set.
enum Etcdctl {
    static var isThere: Bool {
        let there = installed("etcdctl") != nil
        if !there, environment("REQUIRE_ETCD") != nil {
            Issue.record("etcdctl is missing although REQUIRE_ETCD is set")
        }
        return there || environment("REQUIRE_ETCD") != nil
    }

    static let missing: Comment = "SKIPPED: etcdctl is not installed (Debian package etcd-client)"
}
