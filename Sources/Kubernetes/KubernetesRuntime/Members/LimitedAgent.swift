import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI

/// A connection to an agent whose observations share a concurrency limit with those of all other
/// clusters.
///
/// Each request in flight takes a thread, and Dispatch has a fixed number. Without the limit, the
/// agents of a failed zone could take them all, including the one that renews the Lease. Commands
/// bypass the limit, and time spent waiting does not count against an agent's timeout.
struct LimitedAgent<Connection: Sendable>: Sendable {
    let connection: Connection
    let limit: RequestLimit

    private func acquire() async throws(OperatorError) {
        guard await limit.acquire() else {
            throw OperatorError(.control, "the request to the agent was canceled")
        }
    }
}

extension LimitedAgent: AgentConnection where Connection == any AgentConnection {
    func observe(
        _ record: ClusterRecord,
        exitsAfter cursor: AgentReport.Cursor?
    ) async throws(OperatorError) -> AgentReport {
        try await acquire()
        defer { limit.release() }
        return try await connection.observe(record, exitsAfter: cursor)
    }

    func trace() async throws(OperatorError) -> TraceReport {
        try await acquire()
        defer { limit.release() }
        return try await connection.trace()
    }

    func traceSummary() async throws(OperatorError) -> TraceSummary {
        try await acquire()
        defer { limit.release() }
        return try await connection.traceSummary()
    }

    func send(
        _ order: MemberCommand,
        uid: String,
        serial: MemberCommand.Serial
    ) async throws(OperatorError) -> AgentCommandResult {
        try await connection.send(order, uid: uid, serial: serial)
    }
}

extension LimitedAgent: WorkConnection where Connection == any WorkConnection {
    func observeWork(
        _ record: ClusterRecord,
        status: ClusterStatus?,
        requests: [EtcdBackup],
        keeping kept: [String]?,
        pause: LogPause?,
        credentials: JobCredentials,
        epoch: UInt64
    ) async throws(OperatorError) -> WorkReport {
        try await acquire()
        defer { limit.release() }
        return try await connection.observeWork(
            record,
            status: status,
            requests: requests,
            keeping: kept,
            pause: pause,
            credentials: credentials,
            epoch: epoch
        )
    }

    func sendWork(
        _ order: WorkCommand,
        uid: String,
        serial: MemberCommand.Serial
    ) async throws(OperatorError) -> AgentCommandResult {
        try await connection.sendWork(order, uid: uid, serial: serial)
    }
}
