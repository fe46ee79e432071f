import Adapters
package import ClusterAPI
package import ClusterModel
package import Controller
import Cryptography
import DiskIO
import Encoding

extension AgentClient: WorkConnection {
    /// Identifies the Kubernetes cluster by its CA, which needs no permission to read. Without it,
    /// a new etcd cluster does not automatically restore from its backup store.
    private static let site: String? = {
        let path = "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt"
        guard let bytes = try? FileDisk().read(path, maxSize: 1 << 20) else { return nil }
        var hasher = SHA256()
        hasher.update(data: bytes)
        return "kubernetes-" + hexadecimal(hasher.finalize())
    }()

    package func observeWork(
        _ record: ClusterRecord,
        status: ClusterStatus?,
        requests: [EtcdBackup],
        keeping kept: [String]?,
        pause: LogPause?,
        credentials: JobCredentials,
        epoch: UInt64
    ) async throws(OperatorError) -> WorkReport {
        var request = AgentRequest.ObserveWork(to: recipient, record: record, epoch: epoch)
        request.status = status
        request.requests = requests
        request.keptRequests = kept
        request.pause = pause
        request.site = Self.site
        request.credentials = credentials
        let body = JSON.encode(request, pretty: false)
        return try await post(body, to: AgentRequest.observeWorkPath, timeout: .seconds(5))
    }

    package func sendWork(
        _ order: WorkCommand,
        uid: String,
        serial: MemberCommand.Serial
    ) async throws(OperatorError) -> AgentCommandResult {
        let timeout: Duration =
            switch order {
            case .transfer(.download), .readSnapshot, .keepSafetyBackup: .seconds(1800)
            default: .seconds(15)
            }
        let request = AgentRequest.ExecuteWork(order, to: recipient, uid: uid, serial: serial)
        let body = JSON.encode(request, pretty: false)
        return try await post(body, to: AgentRequest.workOrderPath, timeout: timeout)
    }
}
