import AgentProtocol
import AgentServer
import Controller
import DiskIO
package import Logging
import Machine
import MachinePorts
import StateFiles
import Synchronization
import SystemClock

/// The first process of a work Pod: a `WorkAgent` with its servers and periodic work.
package final class WorkDaemon: Sendable {
    private let agent: WorkAgent

    package init(_ identity: AgentIdentity, volume: String, logger: Logger) throws {
        let root = try StateDirectory(volume: volume)
        let events = try FileEvents()
        let folder = root.root + "/bin"
        let programs = MemberProgram(folder: folder, embedded: nil, on: root.disk, events: events)
        let work = BackupProcess(
            cluster: root.cluster(identity.cluster),
            stateDirectory: root.root,
            memberBinary: programs.embeddedPath,
            events: events
        )
        agent = WorkAgent(identity, volume: root, work: work, clocks: .machine, logger: logger)
        let scratch = WorkMounts.scratchPath(on: root.root)
        do throws(DiskError) {
            // Commands that were killed with an earlier container leave their files there.
            try root.disk.removeAll(scratch)
            try root.disk.createDirectory(scratch)
        } catch {
            logger.warning("cannot create the temporary directory", metadata: ["error": "\(error)"])
        }
    }

    /// Serves until `termination` returns. Jobs end with the container; each can be repeated.
    ///
    /// - Parameter certificates: A directory with ca.crt, tls.crt and tls.key.
    package func run(certificates: String, until termination: () async -> Void) async throws {
        let agent = self.agent
        let report: @Sendable (String) -> Void = { agent.logger.warning("\($0)") }
        let server = try MutualTLSServer(
            port: AgentClient.port,
            authority: AgentDaemon.text(of: certificates + "/ca.crt"),
            certificate: AgentDaemon.text(of: certificates + "/tls.crt"),
            key: AgentDaemon.text(of: certificates + "/tls.key"),
            onError: report
        ) { path, body in
            await agent.respond(to: path, body: body)
        }
        defer { server.stop() }
        let isUp: @Sendable () -> Bool = { true }
        let probes = try ProbeServer(
            port: AgentClient.probePort,
            onError: report,
            checks: ["/livez": isUp, "/readyz": isUp]
        )
        defer { probes.stop() }
        // Not a child task: a hung volume must not delay the exit.
        let upkeep = Task { await OwnThread.run { await self.supervise() } }
        defer { upkeep.cancel() }
        agent.logger.info("the agent of \(agent.identity.member) is waiting for orders")
        await termination()
    }

    private func supervise() async {
        while !Task.isCancelled {
            try? await Task.sleep(for: .seconds(1))
            // Jobs are started as /proc/self/exe.
            reapOrphans(childName: "exe")
            do throws(OperatorError) {
                try agent.resumeIfUnattended()
            } catch {
                agent.logger.error("cannot resume backups", metadata: ["error": "\(error)"])
            }
        }
    }
}

extension WorkAgent {
    /// Responds on a thread of its own, so that a long order or a hung volume delays nothing else.
    package func respond(to path: String, body: [UInt8]) async -> (status: Int, body: [UInt8]) {
        let response = Mutex<(status: Int, body: [UInt8])>((500, []))
        await OwnThread.run {
            let outcome = await self.route(path, body)
            response.withLock { $0 = outcome }
        }
        return response.withLock { $0 }
    }

    private func route(_ path: String, _ body: [UInt8]) async -> (status: Int, body: [UInt8]) {
        do {
            switch path {
            case AgentRequest.observeWorkPath:
                let report = try observe(JSON.decode(AgentRequest.ObserveWork.self, from: body))
                return (200, JSON.encode(report, pretty: false))
            case AgentRequest.workOrderPath:
                let request = try JSON.decode(AgentRequest.ExecuteWork.self, from: body)
                let result = try await execute(request)
                return (200, JSON.encode(result, pretty: false))
            default:
                throw OperatorError(.notFound, "the work Pod's agent does not serve \(path)")
            }
        } catch {
            let undecodable = OperatorError(
                .usage,
                "the agent of \(identity.member) cannot decode the request: \(error)",
                remedy: "it may be older than the operator"
            )
            let failure = (error as? OperatorError) ?? undecodable
            return (AgentRequest.failureStatus, JSON.encode(failure, pretty: false))
        }
    }
}
