import AgentProtocol
import Controller

extension PodRuntime {
    package func divertClients(from member: String, to others: [String]) async -> String? {
        let evidence = agents[member].evidence
        // Emptying the Service would only lengthen the outage.
        guard evidence.report != nil,
            others.contains(where: { agents[$0].evidence.pod?.isReady == true })
        else { return nil }
        await context.logger.warnOnFailure("cannot take \(member) out of the client Service") {
            try await send(.leaveService(duration: ServiceDrain.orderDuration), to: member)
        }
        let now = context.clocks.monotonicNow()
        let isReady = evidence.pod?.isReady == true
        agents.update(member) { $0.drain.noteLeaveCommand(at: now, isPodReady: isReady) }
        return agents[member].drain.isOver ? nil : "\(member) to leave the client Service"
    }
}
