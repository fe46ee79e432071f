import Agent
import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import OperatorSimulator
import SeededRandom
import SimulationKit

/// One operator's connection to a Pod's agent.
struct AgentPort: AgentConnection {
    let process: OperatorProcess
    let recipient: AgentRequest.Recipient

    private var world: KubernetesWorld { process.world }

    func observe(
        _ record: ClusterRecord,
        exitsAfter cursor: AgentReport.Cursor?
    ) async throws(OperatorError) -> AgentReport {
        process.refusingAgents.remove(recipient.member)
        await process.delay()
        let container = try await connect()
        if container.isBelowFloor {
            _ = try agent(in: container)
            process.refusingAgents.insert(recipient.member)
            let code: OperatorError.Code = world.options.bug == .ignoresFloor ? .control : .usage
            throw OperatorError(code, "the agent of \(recipient.member) cannot decode the request")
        }
        let request = AgentRequest.Observe(to: recipient, record: record, cursor: cursor)
        var report = try await agent(in: container).observe(request)
        // Normally set by the agent's daemon, which is not simulated.
        report.isNameResolved = world.stage.now - container.startedAt >= 1_000_000
        return report
    }

    func trace() async throws(OperatorError) -> TraceReport {
        await process.delay()
        let container = try await connect()
        return try TraceReport(json: agent(in: container).trace(for: recipient))
    }

    func send(
        _ order: MemberCommand,
        uid: String,
        serial: MemberCommand.Serial
    ) async throws(OperatorError) -> AgentCommandResult {
        await process.delayMutation()
        let container = try await connect()
        if case .leaveService = order,
            world.options.bug == .staysInService || world.options.bug == .skipsEvictionHold
        {
            // The Pod is still ready when the member stops, so only the PDB blocks evictions.
            return AgentCommandResult()
        }
        let request = AgentRequest.Execute(order, to: recipient, uid: uid, serial: serial)
        let sender = "\(process.name) (epoch \(serial.epoch), sequence \(serial.sequence))"
        let summary = "\(order.label) from \(sender)"
        if world.strikes(.delayedOrder) {
            deliverLater(request, summary, to: container)
            await world.sleep(3_000_000)
            throw noResponse("timed out")
        }
        let result = try await deliver(request, summary, to: container)
        if case .stop = order, result.process != nil { memberStopped(in: container) }
        guard world.strikes(.lostAnswer) else { return result }
        world.note(.message, "the response is lost")
        throw noResponse("connection reset")
    }

    func connect() async throws(OperatorError) -> Container {
        if process.isDead { throw noResponse("the operator has exited") }
        let found = world.containers.first { $0.podUID == recipient.podUID }
        if let found, found.node.state == .up, !found.isHung { return found }
        await world.sleep(2_000_000)
        throw noResponse("timed out")
    }

    private func agent(in container: Container) throws(OperatorError) -> MemberAgent {
        guard let running = container.agent else { throw noResponse("connection reset") }
        return running
    }

    private func noResponse(_ cause: String) -> OperatorError {
        OperatorError(.control, "no response from the agent of \(recipient.member): \(cause)")
    }

    private func deliver(
        _ request: AgentRequest.Execute,
        _ summary: String,
        to container: Container
    ) async throws(OperatorError) -> AgentCommandResult {
        world.note(.message, "\(recipient.member) receives \(summary)")
        do throws(OperatorError) {
            return try await agent(in: container).execute(request)
        } catch {
            world.note(.answer, "\(recipient.member) fails \(summary): \(error)")
            if error.code == .refused, error.what.says(.staleCommand) {
                world.stage.count(.staleOrderRefused)
            }
            throw error
        }
    }

    private func deliverLater(
        _ request: AgentRequest.Execute,
        _ summary: String,
        to container: Container
    ) {
        let delay = world.stage.generator.within(3_000_000...60_000_000)
        world.note(.fault, "\(summary) to \(recipient.member) is \(delay / 1_000_000)s late")
        world.spawnTask {
            await self.world.sleep(delay)
            guard container.agent != nil else { return }
            // A late stop is a fault rather than a voluntary disruption.
            self.world.checker.excuseDisruptions(for: 5_000_000)
            // The failure is traced, and no operator awaits the result.
            _ = try? await self.deliver(request, summary, to: container)
        }
    }

    private func memberStopped(in container: Container) {
        world.checker.operatorStopped(container)
        guard world.isActive(.eviction) else { return }
        // The stopped member's Pod is still ready, so only a raised PDB refuses this.
        let others: [String] = world.store.all(.pods).map { $0.name }.filter {
            $0 != recipient.member
        }
        if !others.isEmpty { world.evict(world.stage.generator.pick(others)) }
    }
}

extension MemberCommand {
    /// The name of the case. Printing the order would print a whole record.
    fileprivate var label: String { Mirror(reflecting: self).children.first?.label ?? "\(self)" }
}
