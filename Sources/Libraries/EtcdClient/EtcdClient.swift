package import GRPC
package import NIOCore
package import SwiftProtobuf
import Synchronization
package import TLS

/// A client of one member, either upstream etcd or `etcd-member`.
///
/// Connects on first use and reconnects after a failure. It does not retry requests: a mutation
/// whose response was lost may have been applied, and only the caller knows how to handle that.
package actor EtcdClient {
    /// The endpoint as it was given.
    package nonisolated let endpoint: String
    private let address: Result<EtcdEndpoint, EtcdEndpoint.Malformed>
    private let group: any EventLoopGroup
    private let configuration: GRPCClientConfiguration
    private let tls: TLSSettings.Source?
    let user: EtcdUser.Source?
    /// The auth token; nil until a login is needed.
    var token: String?
    /// The user that `token` was issued to.
    var tokenUser: EtcdUser?
    /// The login in progress, which returns its failure.
    var login: Task<GRPCStatus?, Never>?
    private var connection: GRPCConnection?
    private var isClosed = false
    private var reconnects = true
    private let onlyReads = Atomic(false)
    /// The latest connection attempt, shared by all callers.
    private var attempt: SharedConnectAttempt?

    package static let defaultTimeout = TimeAmount.seconds(5)
    /// For a request that hashes a password, which takes seconds on a member that is short of CPU.
    package static let passwordTimeout = TimeAmount.seconds(20)

    /// Creates a client for an endpoint such as `http://127.0.0.1:2379`. A malformed endpoint fails
    /// the first operation.
    ///
    /// - Parameter user: The user to log in as if the member requires one.
    /// - Parameter tls: Called for each new connection to an `https` endpoint. If it throws, or its
    ///   files cannot be loaded, the operation fails with Unauthenticated.
    package init(
        endpoint: String,
        group: any EventLoopGroup,
        user: EtcdUser.Source? = nil,
        tls: TLSSettings.Source? = nil,
        configuration: GRPCClientConfiguration = .init()
    ) {
        self.endpoint = endpoint
        self.group = group
        self.user = user
        self.tls = tls
        self.configuration = configuration
        address = Result { () throws(EtcdEndpoint.Malformed) in try EtcdEndpoint(endpoint) }
    }

    /// From now on, refuses every call that could change the cluster, without sending it.
    package nonisolated func restrictToReads() { onlyReads.store(true, ordering: .relaxed) }

    /// From now on, calls fail once the connection has closed: another member may accept the next.
    package func keepConnection() { reconnects = false }

    /// Unary methods. The client's only streams, Watch and Snapshot, also change nothing.
    private static let reads: Set<String> = Set(
        [
            "KV/Range", "Cluster/MemberList", "Maintenance/Status", "Maintenance/HashKV",
            "Lease/LeaseTimeToLive", "Lease/LeaseLeases", "Auth/Authenticate", "Auth/AuthStatus",
            "Auth/RoleList",
        ].map { (method: String) in "/etcdserverpb.\(method)" }
    )

    func checkAllowed(_ path: String, _ request: [UInt8]) throws(GRPCStatus) {
        guard onlyReads.load(ordering: .relaxed), !Self.reads.contains(path) else { return }
        // `anonymousStatus` sends an empty transaction.
        if path == "/etcdserverpb.KV/Txn", request.isEmpty { return }
        throw GRPCStatus(.failedPrecondition, "not sent, because this client only reads")
    }

    /// Closes the connection once in-flight operations finish. Later operations fail.
    package func close() async {
        isClosed = true
        login?.cancel()
        let last = connection.take()
        // If the attempt succeeds, its connection closes with the last reference.
        attempt = nil
        await last?.close()
    }

    /// Calls a unary method of etcd's API by name.
    package func call<Answer: SwiftProtobuf.Message>(
        _ operation: String,
        in api: String = "etcdserverpb",
        _ request: some SwiftProtobuf.Message,
        timeout: TimeAmount = EtcdClient.defaultTimeout
    ) async throws(EtcdClientError) -> Answer {
        let due = NIODeadline.now() + timeout
        do throws(GRPCStatus) {
            let bytes = try encode(request)
            return try decode(await sendAuthenticated("/\(api).\(operation)", bytes, by: due))
        } catch {
            throw EtcdClientError(endpoint: endpoint, operation: operation, status: error)
        }
    }

    func encode(_ message: some SwiftProtobuf.Message) throws(GRPCStatus) -> [UInt8] {
        do {
            return try message.serializedBytes()
        } catch {
            throw GRPCStatus(.internalError, "cannot encode the request: \(error)")
        }
    }

    /// Returns the open connection, or connects. Concurrent callers share one attempt and its
    /// result, but each waits only until its own deadline.
    func connected(by due: NIODeadline) async throws(GRPCStatus) -> GRPCConnection {
        if isClosed { throw Self.closed }
        if let connection, connection.isOpen { return connection }
        guard reconnects else { throw GRPCStatus(.unavailable, "the connection has closed") }
        let shared = try currentAttempt()
        let made = try await shared.wait(until: due)
        guard !isClosed else { throw Self.closed }
        if attempt === shared {
            attempt = nil
            connection = made
        }
        return made
    }

    private static let closed = GRPCStatus(.cancelled, "the client was closed")

    /// The attempt in progress, one that succeeded after its callers timed out, or a new one.
    private func currentAttempt() throws(GRPCStatus) -> SharedConnectAttempt {
        if let attempt, !attempt.isUseless { return attempt }
        let address: EtcdEndpoint
        do {
            address = try self.address.get()
        } catch {
            throw GRPCStatus(.invalidArgument, "bad endpoint \"\(endpoint)\": \(error.reason)")
        }
        var configuration = self.configuration
        if address.usesTLS {
            do {
                let settings: TLSSettings? = try tls?()
                try configuration.useTLS(settings ?? TLSSettings())
            } catch {
                // Unavailable would blame the member.
                throw GRPCStatus(.unauthenticated, "cannot set up TLS: \(error)")
            }
        }
        let made = SharedConnectAttempt(address, group: group, configuration: configuration)
        attempt = made
        return made
    }
}

func decode<Answer: SwiftProtobuf.Message>(_ bytes: [UInt8]) throws(GRPCStatus) -> Answer {
    do {
        return try Answer(serializedBytes: bytes)
    } catch {
        throw GRPCStatus(.internalError, "cannot decode the response: \(error)")
    }
}
