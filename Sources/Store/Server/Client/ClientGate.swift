import EtcdProto
import GRPC
import Keyspace
import Member
import NIOCore
import NIOHTTP1
import SwiftProtobuf

/// The only way from a client to the member's services, for gRPC, the JSON gateway and HTTP alike.
/// It carries out `Member.admission`, so no service has to ask whether the member is ready.
final class ClientGate: GRPCRouter {
    private let base: any GRPCRouter
    /// The methods that etcd does not have, by path.
    private let extensions: [String: GRPCMethod]
    private let loop: MemberLoop
    /// For each waiting call, a function that offers it again.
    private var waiting: [() -> Void] = []
    private var waitingBytes = 0

    private static let maxWaitingCalls = 4_096
    private static let maxWaitingBytes = 32 << 20

    /// The only error after which etcd's Go client repeats any request, even a write, at another
    /// endpoint. So it must be sent only for a request that has had no effect.
    static let tryElsewhere = GRPCStatus(.unavailable, "there is no connection available")

    init(_ base: any GRPCRouter, extensions: [String: GRPCMethod], loop: MemberLoop) {
        self.base = base
        self.extensions = extensions
        self.loop = loop
    }

    func hasService(_ name: String) -> Bool { base.hasService(name) }

    func method(_ path: String) -> GRPCMethod? {
        guard let listed = CallClass.methods[path],
            let method = extensions[path] ?? base.method(path)
        else { return nil }
        switch method {
        case .unary(let handler): return .unary { self.admit($0, listed, handler) }
        case .streaming(let handler):
            return .streaming { stream in
                // A stream that has waited has messages. They must not arrive before the handler
                // has set all its callbacks.
                stream.pauseReading()
                self.admit(stream, listed) { stream in
                    handler(stream)
                    stream.resumeReading()
                }
            }
        }
    }

    /// Puts the HTTP routes beside the gateway behind the gate.
    func guarding(_ routes: @escaping ClientHTTP.Routes) -> ClientHTTP.Routes {
        { [loop] head, reply in
            let isMonitoring = CallClass.monitoringRoutes.contains(head.route)
            guard loop.member.admission(of: isMonitoring ? .monitoring : .ordinary) == .serve else {
                return reply(.error(.serviceUnavailable, "this member is not ready; try another"))
            }
            routes(head, reply)
        }
    }

    private func admit<Call: ServerCall>(
        _ call: Call,
        _ listed: CallClass,
        _ handler: @escaping (Call) -> Void
    ) {
        let admission = loop.member.admission(
            of: Self.hasListedClass(call) ? listed : .ordinary,
            requiresLeader: call.requiresLeader
        )
        switch admission {
        case .serve: handler(call)
        case .wait: hold(call) { self.admit(call, listed, handler) }
        case .sendAway: Self.sendAway(call)
        case .refuseAsLearner: call.abort(Self.learnerStatus(for: call))
        case .refuseWithoutLeader: call.abort(ServiceCalls.status(.noLeader))
        }
    }

    /// False for the requests of Range, Txn and MemberList that are ordinary calls.
    private static func hasListedClass(_ call: ServerCall) -> Bool {
        guard let bytes = (call as? UnaryCall)?.request else { return true }
        return switch call.path {
        case "/etcdserverpb.KV/Range":
            (try? RangeRequest(clientRequest: bytes))?.serializable == true
        case "/etcdserverpb.KV/Txn": bytes.readableBytes == 0
        case "/etcdserverpb.Cluster/MemberList":
            (try? MemberListRequest(clientRequest: bytes))?.linearizable == false
        default: true
        }
    }

    // MARK: Waiting

    private func hold(_ call: ServerCall, _ retry: @escaping () -> Void) {
        let size = (call as? UnaryCall)?.request.readableBytes ?? 0
        guard waiting.count < Self.maxWaitingCalls, waitingBytes + size <= Self.maxWaitingBytes
        else { return Self.sendAway(call) }
        if waiting.isEmpty {
            loop.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(10)) { self.retryAll() }
        }
        waitingBytes += size
        waiting.append { [loop] in
            guard !call.isOver else { return }
            if loop.isIdle { Self.sendAway(call) } else { retry() }
        }
    }

    private func retryAll() {
        let retries = waiting
        (waiting, waitingBytes) = ([], 0)
        for retry in retries { retry() }
    }

    // MARK: Refusing

    /// A client that came through a load balancer needs a new connection to reach another member.
    private static func sendAway(_ call: ServerCall) {
        call.drainConnection()
        call.abort(tryElsewhere)
    }

    /// A learner's refusal, in the form after which this client tries another endpoint. Go clients
    /// state their version. From 3.6 on they know the refusal by FailedPrecondition, which would
    /// end a watch. Early 3.5 releases repeat only reads after it.
    private static func learnerStatus(for call: ServerCall) -> GRPCStatus {
        let unavailable = ServiceCalls.status(EtcdError.notSupportedForLearner.before36)
        guard call is UnaryCall, let version = call.metadata["client-api-version"] else {
            return unavailable
        }
        if version == "3.5", call.path == "/etcdserverpb.KV/Range" { return unavailable }
        if version == "3.4" || version == "3.5" { return tryElsewhere }
        return ServiceCalls.status(.notSupportedForLearner)
    }
}

extension ServerCall {
    /// Set by `WithRequireLeader` in etcd's Go client.
    var requiresLeader: Bool { metadata["hasleader"] == "true" }
}

extension HTTPRequestHead {
    /// The first component of the path.
    var route: Substring { uri.dropFirst().prefix { $0 != "/" && $0 != "?" } }
}
