import Adapters
package import AgentProtocol
import ClusterModel
import Controller
import DiskIO
import HTTPServer
package import Logging
import ProcessesAndFiles
import Synchronization

/// The first process of a member's container: a `MemberAgent` with its servers and periodic work.
package final class AgentDaemon: Sendable {
    private let agent: MemberAgent
    private let output: @Sendable ([UInt8]) -> Void
    private let readiness = OnDemandCheck()

    /// - Parameter output: Receives the member's log.
    package init(
        _ identity: AgentIdentity,
        volume: String,
        etcd: EtcdBinary?,
        logger: Logger,
        output: @escaping @Sendable ([UInt8]) -> Void
    ) throws {
        let root = try StateDirectory(volume: volume)
        let events = try FileEvents()
        // No binary is pinned in this directory: the image determines it.
        let folder = root.root + "/bin"
        let programs = MemberProgram(folder: folder, embedded: nil, on: root.disk, events: events)
        self.output = output
        agent = MemberAgent(
            identity,
            volume: root,
            processes: LocalRuntime(
                root: root.root,
                events: events,
                environment: { Self.memberVariables(in: wholeEnvironment()) }
            ),
            tools: MemberTools(events: events, programs: programs, disk: root.disk),
            programs: programs,
            etcd: etcd,
            clocks: .machine,
            logger: logger
        )
    }

    /// Filters the container's environment for the member, which would read `ETCD_` variables as
    /// flags. Upstream etcd would also send its peer traffic through a proxy.
    package static func memberVariables(in environment: [String]) -> [String] {
        environment.filter { entry in
            let name = entry.prefix { $0 != "=" }
            return !name.hasPrefix("ETCD_") && !name.lowercased().hasSuffix("_proxy")
        }
    }

    /// Serves until `termination` returns, and then until the member has exited.
    ///
    /// - Parameter certificates: A directory with ca.crt, tls.crt and tls.key.
    package func run(certificates: String, until termination: () async -> Void) async throws {
        try await agent.endpoint.serve(certificates: certificates, readiness: readiness) {
            try await work(until: termination)
        }
    }

    private func work(until termination: () async -> Void) async throws {
        // Not child tasks: a DNS lookup cannot be canceled, and must not delay the exit.
        let log = Task { await BlockingTaskExecutor.run { await self.copyLog() } }
        let others = [
            Task { await BlockingTaskExecutor.run { await self.supervise() } },
            Task { await BlockingTaskExecutor.run { await self.checkReadiness() } },
            Task { await BlockingTaskExecutor.run { await self.resolveName() } },
        ]
        defer { for task in others { task.cancel() } }
        await termination()
        while try !agent.shutDown() { try await Task.sleep(for: .milliseconds(20)) }
        while agent.isRunning { try await Task.sleep(for: .milliseconds(20)) }
        log.cancel()
        await log.value
    }

    /// Returns false if the task was canceled.
    private func pause(for duration: Duration) async -> Bool {
        try? await Task.sleep(for: duration)
        return !Task.isCancelled
    }

    private func supervise() async {
        while await pause(for: max(.seconds(1), min(agent.timeUntilUnattended, .seconds(10)))) {
            reapOrphans()
            do throws(OperatorError) {
                try await agent.restartIfUnattended()
            } catch {
                agent.logger.error("cannot restart the member", metadata: ["error": "\(error)"])
            }
        }
    }

    private func checkReadiness() async {
        let address = hostPort(agent.identity.podIP, agent.identity.slot.clientPort)
        var probe = ReadinessProbe(certificates: agent.volume.certificatesPath)
        await readiness.run {
            let mayServe = agent.wantsClients
            let scheme: String = agent.state.withLock { $0.servesTLS ? "https" : "http" }
            return await probe.isReady(at: mayServe ? "\(scheme)://\(address)" : nil)
        }
    }

    private func resolveName() async {
        let identity = agent.identity
        // The first lookup waits too: it would come too early, and DNS servers cache failures.
        while await pause(for: .seconds(1)) {
            guard ListenAddress.resolves(identity.slot.address, to: identity.podIP) else {
                continue
            }
            agent.state.withLock { $0.isNameResolved = true }
            return
        }
    }

    /// Copies the member's log to `output`, and limits its size.
    private func copyLog() async {
        let files = agent.volume.files
        var file = files.followLog()
        // An earlier container has already printed the existing lines.
        var isSkipping = true
        var lastFailure: OperatorError?
        var isLast = false
        while true {
            var isQuiet = true
            do throws(OperatorError) {
                while true {
                    let lines = try file.next()
                    if lines.isEmpty { break }
                    isQuiet = false
                    if isSkipping { continue }
                    for line in lines { output(line + [UInt8(ascii: "\n")]) }
                }
                // The log of an exited member does not grow, and its last lines explain the exit.
                if agent.isRunning { try MemberLog(path: files.log, disk: FileDisk()).trim() }
            } catch {
                if error != lastFailure {
                    agent.logger.warning("cannot copy the member's log: \(error)")
                }
                lastFailure = error
            }
            if isLast { return }
            isSkipping = false
            isLast = !(await pause(for: isQuiet ? .seconds(1) : .milliseconds(250)))
        }
    }
}
