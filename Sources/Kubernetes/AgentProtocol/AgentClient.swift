import Adapters
import ClusterAPI
package import ClusterModel
package import Controller
import HTTPClient
import Libc

/// Reaches the agent of one Pod over mutual TLS, and keeps its connections open.
package final class AgentClient: AgentConnection {
    package static let port = 2381
    /// Serves /livez and /readyz in plaintext.
    package static let probePort = 2382

    /// PEM-encoded.
    package struct Credentials: Hashable, Sendable {
        let authority: String
        let certificate: String
        let key: String

        /// - Parameters:
        ///   - authority: The certificate of the cluster's agent CA.
        ///   - certificate: The operator's client certificate.
        package init(authority: String, certificate: String, key: String) {
            self.authority = authority
            self.certificate = certificate
            self.key = key
        }
    }

    private let pool: HTTPPool
    private let origin: String
    let recipient: AgentRequest.Recipient

    /// - Parameter hostName: The name that the agent's certificate must match. It is not resolved.
    package init(
        podIP: String,
        hostName: String,
        podUID: String,
        member: String,
        credentials: Credentials,
        port: Int = AgentClient.port
    ) {
        var configuration = HTTPConnection.Configuration()
        configuration.trustedCertificatesPEM = credentials.authority
        configuration.clientIdentity = HTTPConnection.ClientIdentity(
            certificate: credentials.certificate,
            key: credentials.key
        )
        configuration.connectTo = podIP
        configuration.connectTimeout = .seconds(2)
        configuration.usesProxy = false
        pool = HTTPPool(configuration)
        origin = "https://\(hostName):\(port)"
        recipient = AgentRequest.Recipient(member: member, podUID: podUID)
    }

    package func observe(
        _ record: ClusterRecord,
        exitsAfter cursor: AgentReport.Cursor?
    ) async throws(OperatorError) -> AgentReport {
        let request = AgentRequest.Observe(to: recipient, record: record, cursor: cursor)
        let body = JSON.encode(request, pretty: false)
        return try await post(body, to: AgentRequest.observePath, timeout: .seconds(2))
    }

    package func trace() async throws(OperatorError) -> TraceReport { try await readTrace() }

    package func traceSummary() async throws(OperatorError) -> TraceSummary {
        try await readTrace()
    }

    private func readTrace<Reply: Decodable>() async throws(OperatorError) -> Reply {
        let body = JSON.encode(recipient, pretty: false)
        return try await post(body, to: AgentRequest.tracePath, timeout: .seconds(2))
    }

    package func send(
        _ order: MemberCommand,
        uid: String,
        serial: MemberCommand.Serial
    ) async throws(OperatorError) -> AgentCommandResult {
        let timeout: Duration =
            switch order {
            case .salvage, .buildSeed, .transfer(.download), .stageStandby, .promote: .seconds(1800)
            case .seed, .promoteStandby: .seconds(1800)
            // These also read the whole database.
            case .readSnapshot, .installStandby: .seconds(1800)
            case .walEnd: .seconds(120)
            case .clusterVersion, .verifyWAL, .clearSeed, .clearRecoveryWork: .seconds(120)
            case .updateCopy, .replaceCertificates, .leaveService: .seconds(3)
            default: .seconds(15)
            }
        let request = AgentRequest.Execute(order, to: recipient, uid: uid, serial: serial)
        let body = JSON.encode(request, pretty: false)
        return try await post(body, to: AgentRequest.orderPath, timeout: timeout)
    }

    func post<Reply: Decodable>(
        _ body: [UInt8],
        to path: String,
        timeout: Duration
    ) async throws(OperatorError) -> Reply {
        var request = HTTPRequest(
            .post,
            origin + path,
            headers: [(name: "Content-Type", value: "application/json")],
            body: HTTPBody(body)
        )
        request.timeout = timeout
        let agent = "the agent of \(recipient.member)"
        let response: HTTPResponse
        do throws(HTTPError) {
            response = try await pool.send(request)
        } catch {
            let advice = "if its node is up, \(RuntimeKind.kubernetes.admitConnections)"
            throw OperatorError(
                .control,
                "no response from \(agent): \(error)",
                remedy: error.connection == .timedOut ? advice : ""
            )
        }
        let failure: OperatorError
        do {
            if response.status == 200 { return try JSON.decode(Reply.self, from: response.body) }
            failure = try JSON.decode(OperatorError.self, from: response.body)
        } catch {
            let what = "cannot decode the response (HTTP \(response.status)) of \(agent): \(error)"
            throw OperatorError(.control, what)
        }
        throw failure
    }
}
