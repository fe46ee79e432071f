import AgentProtocol
import Controller
import StateFiles
import Synchronization

extension MemberAgent {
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
            case AgentRequest.observePath:
                let report = try await observe(JSON.decode(AgentRequest.Observe.self, from: body))
                return (200, JSON.encode(report, pretty: false))
            case AgentRequest.orderPath:
                let result = try await execute(JSON.decode(AgentRequest.Execute.self, from: body))
                return (200, JSON.encode(result, pretty: false))
            case AgentRequest.tracePath:
                let report = try trace(for: JSON.decode(AgentRequest.Recipient.self, from: body))
                return (200, JSON.encode(report, pretty: false))
            default:
                throw OperatorError(.notFound, "the agent does not serve \(path)")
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
