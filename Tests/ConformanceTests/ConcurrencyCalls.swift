import EtcdProto
import FoundationEssentials
import GRPC
import NIOCore
import SwiftProtobuf
import TestKit

/// The calls of a scenario to Lock, Election and gRPC health:
///
///     Lock name:"l" lease:$A          a call and its first response
///     Lock@b name:"l" lease:$B        starts the call b without waiting for it
///     next@b                          the next response of b
///     cancel@b                        cancels b
///     queued l 2                      waits until the lock or election l has two keys
final class ConcurrencyCalls {
    private struct Kind: Sendable {
        let path: String
        let request: any SwiftProtobuf.Message.Type
        let response: any SwiftProtobuf.Message.Type

        init(
            _ path: String,
            _ request: any SwiftProtobuf.Message.Type,
            _ response: any SwiftProtobuf.Message.Type
        ) {
            self.path = path
            self.request = request
            self.response = response
        }
    }

    private struct Call {
        let label: String
        let kind: Kind
        let stream: ClientStream
    }

    private static let kinds: [String: Kind] = [
        "Lock": Kind("/v3lockpb.Lock/Lock", V3LockLockRequest.self, V3LockLockResponse.self),
        "Unlock": Kind(
            "/v3lockpb.Lock/Unlock",
            V3LockUnlockRequest.self,
            V3LockUnlockResponse.self
        ),
        "Campaign": Kind(
            "/v3electionpb.Election/Campaign",
            V3ElectionCampaignRequest.self,
            V3ElectionCampaignResponse.self
        ),
        "Proclaim": Kind(
            "/v3electionpb.Election/Proclaim",
            V3ElectionProclaimRequest.self,
            V3ElectionProclaimResponse.self
        ),
        "Leader": Kind(
            "/v3electionpb.Election/Leader",
            V3ElectionLeaderRequest.self,
            V3ElectionLeaderResponse.self
        ),
        "Observe": Kind(
            "/v3electionpb.Election/Observe",
            V3ElectionLeaderRequest.self,
            V3ElectionLeaderResponse.self
        ),
        "Resign": Kind(
            "/v3electionpb.Election/Resign",
            V3ElectionResignRequest.self,
            V3ElectionResignResponse.self
        ),
        "HealthCheck": Kind(
            "/grpc.health.v1.Health/Check",
            GRPCHealthCheckRequest.self,
            GRPCHealthCheckResponse.self
        ),
        "HealthWatch": Kind(
            "/grpc.health.v1.Health/Watch",
            GRPCHealthCheckRequest.self,
            GRPCHealthCheckResponse.self
        ),
    ]

    private let connection: GRPCConnection
    private var calls: [String: Call] = [:]

    init(_ connection: GRPCConnection) {
        self.connection = connection
    }

    /// The transcript of a line; nil if it is none of these calls.
    func perform(_ line: String, _ names: Names) async throws -> [String]? {
        let label = String(line.prefix { $0 != " " })
        let text = String(line.dropFirst(label.count))
        let parts: [String] = label.split(separator: "@").map { String($0) }
        let name = parts.count > 1 ? parts[1] : ""
        switch parts[0] {
        case "queued":
            try await awaitKeys(text)
            return []
        case "next": return try await next(of: call(name), names)
        case "cancel":
            try call(name).stream.cancel()
            return []
        default:
            guard let kind = Self.kinds[parts[0]] else { return nil }
            let filled = try names.fill(text)
            let request: [UInt8] = try kind.request.init(textFormatString: filled).serializedBytes()
            let stream = await connection.stream(kind.path, timeout: .seconds(20))
            try await stream.send(ByteBuffer(bytes: request))
            stream.finish()
            let started = Call(label: label, kind: kind, stream: stream)
            calls[name]?.stream.cancel()
            calls[name] = started
            guard name.isEmpty else { return [] }
            return try await next(of: started, names)
        }
    }

    func end() {
        for call in calls.values { call.stream.cancel() }
    }

    private func call(_ name: String) throws -> Call {
        guard let found = calls[name] else { throw Script.Malformed("no call is named \(name)") }
        return found
    }

    private func next(of call: Call, _ names: Names) async throws -> [String] {
        var messages = call.stream.messages
        do {
            guard let message = try await messages.next() else { return ["\(call.label) ended"] }
            let bytes = Array(message.readableBytesView)
            let response = try call.kind.response.init(serializedBytes: bytes)
            return AnswerText(names: names, isAlone: false).lines(call.label, response)
        } catch let status as GRPCStatus {
            return ["\(call.label) \(status.code.name) \"\(status.message)\""]
        }
    }

    private func awaitKeys(_ text: String) async throws {
        let words = text.split(separator: " ")
        guard words.count == 2, let count = Int64(words[1]) else {
            throw Script.Malformed("not queued NAME COUNT: \(text)")
        }
        let range = "key:\"\(words[0])/\" range_end:\"\(words[0])0\""
        let request = try Method.encode(range, as: RangeRequest.self)
        try await eventually("\(words[0]) has \(count) keys") {
            let bytes = try await self.connection.unary("/etcdserverpb.KV/Range", request)
            return try RangeResponse(serializedBytes: bytes).count == count
        }
    }
}
