import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import OperatorSimulator
import SimulationKit

/// One operator's connection to the work Pod's agent.
struct WorkPort: WorkConnection {
    let process: OperatorProcess
    let recipient: AgentRequest.Recipient

    private var world: KubernetesWorld { process.world }

    func observeWork(
        _ record: ClusterRecord,
        status: ClusterStatus?,
        requests: [EtcdBackup],
        keeping kept: [String]?,
        pause: LogPause?,
        credentials: JobCredentials,
        epoch: UInt64
    ) async throws(OperatorError) -> WorkReport {
        await process.delay()
        return try await connect().observe(.init(to: recipient, record: record, epoch: epoch))
    }

    func sendWork(
        _ order: WorkCommand,
        uid: String,
        serial: MemberCommand.Serial
    ) async throws(OperatorError) -> AgentCommandResult {
        await process.delayMutation()
        let work = try await connect()
        let label = Mirror(reflecting: order).children.first?.label ?? "\(order)"
        world.note(.message, "\(recipient.member) receives \(label) from \(process.name)")
        let result = try await work.execute(.init(order, to: recipient, uid: uid, serial: serial))
        guard world.strikes(.lostAnswer) else { return result }
        throw OperatorError(.control, "no response from \(recipient.member): connection reset")
    }

    private func connect() async throws(OperatorError) -> SimulatedWork {
        let container = try await AgentPort(process: process, recipient: recipient).connect()
        guard let work = container.work else {
            throw OperatorError(.control, "no response from \(recipient.member): connection reset")
        }
        return work
    }
}
