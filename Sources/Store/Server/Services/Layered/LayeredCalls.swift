import EtcdProto
import GRPC
import Keyspace
import Member
import NIOCore
import SwiftProtobuf

/// Decodes and encodes calls for the services of `LayeredRouter`. It checks no permissions;
/// the inner calls made on the client's behalf do.
final class LayeredCalls {
    typealias Reply<Response> = (Result<Response, GRPCStatus>) -> Void

    private let calls: ServiceCalls
    private let client: LocalClient

    init(_ calls: ServiceCalls, _ client: LocalClient) {
        self.calls = calls
        self.client = client
    }

    var loop: MemberLoop { calls.loop }

    func unary<Request: SwiftProtobuf.Message, Response: SwiftProtobuf.Message>(
        _ body: @escaping (Request, InnerCalls, @escaping Reply<Response>) -> Void
    ) -> GRPCMethod {
        .unary { call in
            guard let request = self.decode(call, call.request, as: Request.self) else { return }
            let reply: Reply<Response> = { result in
                switch result.flatMap({ $0.encodedForCall() }) {
                case .success(let bytes): call.respond(bytes)
                case .failure(let status): call.fail(status)
                }
            }
            body(request, InnerCalls(for: call, self.client, self.calls.loop), reply)
        }
    }

    /// A method with one request and a stream of responses.
    func serverStreaming<Request: SwiftProtobuf.Message>(
        _ body: @escaping (Request, InnerCalls, ServerStream) -> Void
    ) -> GRPCMethod {
        .streaming { stream in
            stream.onMessage = { [weak stream] bytes in
                guard let stream else { return }
                stream.onMessage = nil
                stream.onEnd = nil
                guard let request = self.decode(stream, bytes, as: Request.self) else { return }
                if stream.requiresLeader { self.calls.leaderLoss.watch(stream) }
                body(request, InnerCalls(for: stream, self.client, self.calls.loop), stream)
            }
            stream.onEnd = { [weak stream] in
                let text = "grpc: the request ended before its message"
                stream?.finish(GRPCStatus(.internalError, text))
            }
        }
    }

    /// The decoded request; nil if the call was rejected.
    private func decode<Request: SwiftProtobuf.Message>(
        _ call: ServerCall,
        _ bytes: ByteBuffer,
        as type: Request.Type
    ) -> Request? {
        switch Request.decodedForCall(bytes) {
        case .success(let request): return request
        case .failure(let status): call.abort(status)
        }
        return nil
    }
}

extension SwiftProtobuf.Message {
    /// The binary encoding, or the status with which the call fails.
    func encodedForCall() -> Result<ByteBuffer, GRPCStatus> {
        do {
            let bytes: [UInt8] = try serializedBytes()
            return .success(ByteBuffer(bytes: bytes))
        } catch {
            return .failure(GRPCStatus(.internalError, "grpc: error marshalling: \(error)"))
        }
    }

    static func decodedForCall(_ bytes: ByteBuffer) -> Result<Self, GRPCStatus> {
        do {
            let array = [UInt8](buffer: bytes)
            return .success(try Self(serializedBytes: array, options: .clientRequest))
        } catch {
            return .failure(GRPCStatus(.internalError, "grpc: error unmarshalling: \(error)"))
        }
    }
}

extension ServerStream {
    /// Sends a response, or ends the stream if it cannot be encoded.
    func send(response: some SwiftProtobuf.Message) {
        switch response.encodedForCall() {
        case .success(let bytes): send(bytes)
        case .failure(let status): abort(status)
        }
    }
}
