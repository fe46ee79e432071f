import Adapters
import AgentProtocol
import Controller
import DiskIO
import HTTPServer
import Logging
import Synchronization

/// Serves a member's or a work Pod's agent to the operator and the kubelet.
package struct AgentEndpoint: Sendable {
    let pod: String
    let logger: Logger
    let transfer: SnapshotTransfer
    /// Returns JSON, or nil if the agent does not serve the path.
    let route: @Sendable (_ path: String, _ body: [UInt8]) async throws -> [UInt8]?

    /// Listens until `body` returns.
    ///
    /// - Parameters:
    ///   - certificates: A directory with ca.crt, tls.crt and tls.key.
    ///   - readiness: Nil if the Pod is always ready.
    func serve(
        certificates: String,
        readiness: OnDemandCheck?,
        during body: () async throws -> Void
    ) async throws {
        let report: @Sendable (String) -> Void = { logger.warning("\($0)") }
        let own = try SnapshotTransfer.Certificates(
            authority: Self.text(of: certificates + "/ca.crt"),
            certificate: Self.text(of: certificates + "/tls.crt"),
            key: Self.text(of: certificates + "/tls.key")
        )
        transfer.use(own)
        let server = try MutualTLSServer(
            port: AgentClient.port,
            authority: own.authority,
            certificate: own.certificate,
            key: own.key,
            onError: report
        ) { path, body in
            await respond(to: path, body: body)
        }
        defer { server.stop() }
        let isLive: @Sendable () -> Bool = { true }
        var onDemand: [String: OnDemandCheck] = [:]
        onDemand["/readyz"] = readiness
        let probes = try ProbeServer(
            port: AgentClient.probePort,
            onError: report,
            checks: ["/livez": isLive, "/readyz": isLive],
            onDemand: onDemand
        )
        defer { probes.stop() }
        logger.info("the agent of \(pod) is waiting for orders")
        try await body()
    }

    /// Responds on a dedicated thread, so that a long command or a hung volume delays nothing else.
    package func respond(to path: String, body: [UInt8]) async -> (status: Int, body: [UInt8]) {
        let response = Mutex<(status: Int, body: [UInt8])>((500, []))
        await BlockingTaskExecutor.run {
            let outcome = await handle(path, body)
            response.withLock { $0 = outcome }
        }
        return response.withLock { $0 }
    }

    private func handle(_ path: String, _ body: [UInt8]) async -> (status: Int, body: [UInt8]) {
        do {
            guard let result = try await route(path, body) else {
                throw OperatorError(.notFound, "the agent of \(pod) does not serve \(path)")
            }
            return (200, result)
        } catch {
            let undecodable = OperatorError(
                .usage,
                "the agent of \(pod) cannot decode the request: \(error)",
                remedy: "it may be older than the operator"
            )
            let failure = (error as? OperatorError) ?? undecodable
            return (AgentRequest.failureStatus, JSON.encode(failure, pretty: false))
        }
    }

    private static func text(of path: String) throws(OperatorError) -> String {
        let bytes = try onDisk { () throws(DiskError) in
            try FileDisk().read(path, maxSize: 1 << 20)
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}

/// Decodes a request only if it differs from the one before, which it rarely does.
private final class RepeatedRequest<Request: Decodable & Sendable>: Sendable {
    private let last = Mutex<(body: [UInt8], request: Request)?>(nil)

    func decode(_ body: [UInt8]) throws -> Request {
        if let known = last.withLock({ $0 }), known.body == body { return known.request }
        let request = try JSON.decode(Request.self, from: body)
        last.withLock { $0 = (body: body, request: request) }
        return request
    }
}

extension MemberAgent {
    package var endpoint: AgentEndpoint {
        let observations = RepeatedRequest<AgentRequest.Observe>()
        return AgentEndpoint(pod: identity.member, logger: logger, transfer: transfer) {
            [self] path, body in
            switch path {
            case AgentRequest.observePath:
                return JSON.encode(try await observe(observations.decode(body)), pretty: false)
            case AgentRequest.orderPath:
                let request = try JSON.decode(AgentRequest.Execute.self, from: body)
                return JSON.encode(try await execute(request), pretty: false)
            case AgentRequest.tracePath:
                return try trace(for: JSON.decode(AgentRequest.Recipient.self, from: body))
            default: return nil
            }
        }
    }
}

extension WorkAgent {
    package var endpoint: AgentEndpoint {
        let observations = RepeatedRequest<AgentRequest.ObserveWork>()
        return AgentEndpoint(pod: identity.member, logger: logger, transfer: transfer) {
            [self] path, body in
            switch path {
            case AgentRequest.observeWorkPath:
                return JSON.encode(try observe(observations.decode(body)), pretty: false)
            case AgentRequest.workOrderPath:
                let request = try JSON.decode(AgentRequest.ExecuteWork.self, from: body)
                return JSON.encode(try await execute(request), pretty: false)
            default: return nil
            }
        }
    }
}
