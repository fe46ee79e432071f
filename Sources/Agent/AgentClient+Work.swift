package import ClusterAPI
package import Controller
import Machine
package import Planning

extension AgentClient: WorkConnection {
    package func observeWork(
        _ record: ClusterRecord,
        status: ClusterStatus?,
        requests: [EtcdBackup],
        epoch: UInt64
    ) async throws(OperatorError) -> WorkReport {
        let request = AgentRequest.ObserveWork(
            recipient: recipient,
            record: record,
            status: status,
            requests: requests,
            epoch: epoch
        )
        let body = JSON.encode(request, pretty: false)
        return try await post(body, to: AgentRequest.observeWorkPath, timeout: .seconds(5))
    }

    package func sendWork(
        _ order: WorkOrder,
        uid: String,
        serial: Order.Serial
    ) async throws(OperatorError) -> OrderResult {
        let timeout: Duration =
            switch order {
            case .readSnapshot, .keepSafetyBackup: .seconds(300)
            default: .seconds(15)
            }
        let request = AgentRequest.ExecuteWork(
            recipient: recipient,
            uid: uid,
            serial: serial,
            order: order
        )
        let body = JSON.encode(request, pretty: false)
        return try await post(body, to: AgentRequest.workOrderPath, timeout: timeout)
    }
}
