import EtcdProto
import GRPC
import Member
import NIOCore
import NIOPosix
import SwiftProtobuf

/// A request for one gRPC method. Where the method takes a key, it is `/secret`.
struct SampleCall: Sendable {
    enum Outcome: Sendable {
        case succeeded(ByteBuffer)
        case failed(GRPCStatus)

        var failure: GRPCStatus? { if case .failed(let status) = self { status } else { nil } }

        /// Whether the member judged the request itself, even if only to deny it.
        var isAnswered: Bool {
            guard let failure else { return true }
            return ![.unavailable, .deadlineExceeded, .unimplemented].contains(failure.code)
                && !failure.message.contains("learner")
        }
    }

    /// Such as `KV/Range` or `KV/Range serializable`.
    let name: String
    let path: String
    let request: [UInt8]

    /// A call for every method, and a second one where the request decides whether it is served.
    static func all() throws -> [SampleCall] {
        let key = #"key:"/secret""#
        let leader = #"leader{name:"/secret" key:"/secret" rev:2}"#
        let requests: [String: (any SwiftProtobuf.Message.Type, String)] = [
            "KV/Range": (RangeRequest.self, key),
            "KV/Range serializable": (RangeRequest.self, "\(key) serializable:true"),
            "KV/RangeStream": (RangeRequest.self, "\(key) serializable:true"),
            "KV/Put": (PutRequest.self, key),
            "KV/DeleteRange": (DeleteRangeRequest.self, key),
            "KV/Txn": (TxnRequest.self, "compare{\(key)}"),
            "KV/Txn empty": (TxnRequest.self, ""),
            "KV/Compact": (CompactionRequest.self, "revision:3"),
            "Watch/Watch": (WatchRequest.self, "create_request{\(key)}"),
            "Lease/LeaseGrant": (LeaseGrantRequest.self, "TTL:2"),
            "Cluster/MemberList": (MemberListRequest.self, "linearizable:true"),
            "Cluster/MemberList local": (MemberListRequest.self, ""),
            "Auth/RoleAdd": (AuthRoleAddRequest.self, #"name:"x""#),
            "Auth/UserAdd": (AuthUserAddRequest.self, #"name:"x" options{no_password:true}"#),
            "Auth/UserGet": (AuthUserGetRequest.self, #"name:"root""#),
            "Lock/Lock": (V3LockLockRequest.self, #"name:"/secret" lease:1"#),
            "Lock/Unlock": (V3LockUnlockRequest.self, key),
            "Election/Campaign": (V3ElectionCampaignRequest.self, #"name:"/secret" lease:1"#),
            "Election/Proclaim": (V3ElectionProclaimRequest.self, leader),
            "Election/Resign": (V3ElectionResignRequest.self, leader),
            "Election/Leader": (V3ElectionLeaderRequest.self, #"name:"/secret""#),
            "Election/Observe": (V3ElectionLeaderRequest.self, #"name:"/secret""#),
        ]
        return try CallClass.methods.keys.flatMap { path in
            let method = String(path.split(separator: ".").last ?? "")
            return try ([method] + requests.keys.filter { $0.hasPrefix("\(method) ") }).map {
                let (type, text) = requests[$0] ?? (StatusRequest.self, "")
                let request: [UInt8] = try type.init(textFormatString: text).serializedBytes()
                return SampleCall(name: $0, path: path, request: request)
            }
        }
    }

    /// The first response. A unary call is a stream of one message each way.
    func send(on connection: GRPCConnection, token: String?) async throws -> Outcome {
        let metadata: Metadata = token.map { ["token": $0] } ?? [:]
        let stream = await connection.stream(path, metadata: metadata, timeout: .seconds(5))
        defer { stream.cancel() }
        // If the call has already ended, reading reports why.
        try? await stream.send(ByteBuffer(bytes: request))
        stream.finish()
        var messages = stream.messages
        do {
            guard let first = try await messages.next() else { return .succeeded(ByteBuffer()) }
            guard name == "Watch/Watch" else { return .succeeded(first) }
            let response = try WatchResponse(serializedBytes: Array(buffer: first))
            return response.canceled
                ? .failed(GRPCStatus(.permissionDenied, response.cancelReason)) : .succeeded(first)
        } catch let status as GRPCStatus {
            return .failed(status)
        }
    }

    /// Uses a new connection, because a member closes one on which it has sent a client away.
    func send(toPort port: Int, token: String?) async throws -> Outcome {
        guard let connection = await Self.connect(port) else {
            return .failed(GRPCStatus(.unavailable, "cannot connect"))
        }
        let outcome = try await send(on: connection, token: token)
        await connection.close()
        return outcome
    }

    static func connect(_ port: Int) async -> GRPCConnection? {
        let group = MultiThreadedEventLoopGroup.singleton
        return try? await GRPCConnection.connect(host: "127.0.0.1", port: port, group: group)
    }

    /// A token for a user whose password is `pw`; nil if the member issues none.
    static func logIn(_ user: String, port: Int) async throws -> String? {
        let request = try AuthenticateRequest(textFormatString: #"name:"\#(user)" password:"pw""#)
        let path = "/etcdserverpb.Auth/Authenticate"
        let call = SampleCall(name: "login", path: path, request: try request.serializedBytes())
        guard case .succeeded(let bytes) = try await call.send(toPort: port, token: nil) else {
            return nil
        }
        return try AuthenticateResponse(serializedBytes: Array(buffer: bytes)).token
    }
}

extension [SampleCall] {
    /// Sends all at once, and returns their outcomes by name.
    func send(toPort port: Int, token: String?) async throws -> [String: SampleCall.Outcome] {
        try await withThrowingTaskGroup(of: (String, SampleCall.Outcome).self) { group in
            for call in self {
                group.addTask { (call.name, try await call.send(toPort: port, token: token)) }
            }
            var outcomes: [String: SampleCall.Outcome] = [:]
            for try await (name, outcome) in group { outcomes[name] = outcome }
            return outcomes
        }
    }
}
