import ClusterAPI
import ClusterModel
import DiskIO
import Glibc
import Logging
import MachineOperator
import ProcessesAndFiles
import StorageDoubles
import Synchronization
import TestKit

/// An operator that runs in this process with its own spec and state directories, and with upstream
/// etcd as the engine.
final class Fleet: Sendable {
    let folder: TemporaryDirectory
    let statePath: String
    let specs: String
    let basePort: Int

    /// Each fleet and each test process has its own port blocks, so that runs do not collide. The
    /// end-to-end tests' members have their metrics ports above and below these.
    private static let ports = Mutex(10_020 + Int(getpid() % 180) * 20)

    static let etcd = installed("etcd")
    static let name = ClusterName(name: "alpha")
    /// Healing with a much shorter timeout than production needs.
    static let quick = "healing: { unhealthyAfter: 1s }"

    static var logger: Logger {
        var logger = Logger(label: "operator")
        logger.logLevel = .critical
        return logger
    }

    init() throws {
        folder = try TemporaryDirectory("fleet")
        statePath = folder.path + "/state"
        specs = folder.path + "/specs"
        basePort = Fleet.ports.withLock { port in
            port = port >= 13_620 ? 10_020 : port + 20
            return port
        }
        try FileDisk().createDirectory(specs)
    }

    var state: StateDirectory {
        get throws { try StateDirectory(existing: statePath) }
    }

    var cluster: ClusterDirectory {
        get throws { try state.cluster(Fleet.name) }
    }

    func `break`(with text: String) throws {
        try FileDisk().replace(specs + "/alpha.yaml", with: Array(text.utf8))
    }

    func declare(
        _ fields: String = "",
        replicas: Int = 3,
        binary: String = Fleet.etcd ?? "/usr/bin/etcd"
    ) throws {
        let text = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: { name: alpha }
            spec:
              replicas: \(replicas)
              engine: { type: etcd, etcd: { binary: \(binary) } }
              network: { basePort: \(basePort) }
              tls: { mode: Disabled }
              \(fields)
            """
        try FileDisk().replace(specs + "/alpha.yaml", with: Array(text.utf8))
    }

    /// Changes the spec of a cluster that an operator is running. Returns once the status describes
    /// the new generation.
    func edit(_ fields: String = "", replicas: Int) async throws {
        let before = try cluster.record()?.accepted.metadata.generation ?? 0
        try declare(fields, replicas: replicas)
        try await waitFor("the operator accepts the edit") { $0.observedGeneration > before }
    }

    func withdraw() throws {
        try FileDisk().remove(specs + "/alpha.yaml")
    }

    /// Runs an operator while the body does.
    func operate(
        stopOnExit: Bool = false,
        _ body: (LocalOperator) async throws -> Void
    ) async throws {
        let configuration = OperatorConfiguration(
            stateDirectory: statePath,
            specPaths: [specs],
            stopOnExit: stopOnExit
        )
        let running = try LocalOperator(configuration, logger: Fleet.logger)
        let task = Task { try await running.run() }
        do {
            try await body(running)
        } catch {
            task.cancel()
            try await task.value
            try await clean()
            throw error
        }
        task.cancel()
        try await task.value
    }

    func status() throws -> ClusterStatus? {
        try cluster.status()
    }

    func waitFor(
        _ what: String,
        within limit: Duration = .seconds(120),
        _ condition: (ClusterStatus) throws -> Bool
    ) async throws {
        do {
            try await eventually(what, within: limit) {
                guard let status = try self.status() else { return false }
                return try condition(status)
            }
        } catch {
            print("last status: \(String(describing: try? status()))")
            throw error
        }
    }

    func waitUntilReady() async throws {
        try await waitFor("the cluster is ready") { $0.isReady }
    }

    /// The process ids by member.
    func processes() throws -> [Int32] {
        try status()?.members.compactMap(\.processID) ?? []
    }

    func etcdctl(_ arguments: String...) async throws -> String {
        let endpoints = try status()?.endpoints.joined(separator: ",") ?? ""
        let outcome = try await Program.run(
            "/usr/bin/etcdctl",
            ["--endpoints=\(endpoints)"] + arguments,
            environment: ["ETCDCTL_API": "3"]
        )
        return outcome.status == 0 ? outcome.output : "failed: \(outcome.errors)"
    }

    private struct FailedRead: Error {
        let output: String
    }

    /// Reads a key while members may be restarting.
    func firstValue(of key: String) async throws -> String {
        try await firstAnswer("a member answers a read of \(key)") { () async throws -> String in
            let output = try await etcdctl("get", key, "--print-value-only")
            if output.hasPrefix("failed: ") { throw FailedRead(output: output) }
            return output
        }
    }

    /// The data directories that a process is using.
    func running() throws -> [String] {
        let runtime = LocalRuntime(root: try state.root, events: try FileEvents())
        try runtime.adopt(ifOlderThan: .zero)
        return runtime.directoriesInUse(below: try state.root)
    }

    /// Stops the remaining processes and removes all files.
    func clean() async throws {
        if let state = try? state {
            let runtime = LocalRuntime(root: state.root, events: try FileEvents())
            try runtime.adopt(ifOlderThan: .zero)
            for name in try state.clusters() {
                let cluster = state.cluster(name)
                let users = runtime.directoriesInUse(below: cluster.path)
                try await runtime.stopAll(users, patience: .seconds(5))
            }
        }
        folder.remove()
    }
}

extension ClusterStatus {
    var isReady: Bool { condition(.ready)?.status == .true }
}
