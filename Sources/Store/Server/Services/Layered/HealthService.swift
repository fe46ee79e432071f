import EtcdProto
import GRPC
import SwiftProtobuf

/// `grpc.health.v1.Health`. As in etcd, it knows only the empty service name, and a voter is
/// serving even without a quorum; `/readyz` checks that.
struct HealthService {
    let calls: LayeredCalls

    static let paths = ["/grpc.health.v1.Health/Check", "/grpc.health.v1.Health/Watch"]

    func method(_ name: Substring) -> GRPCMethod? {
        switch name {
        case "Check": calls.unary(check)
        case "Watch": calls.serverStreaming(watch)
        default: nil
        }
    }

    private func check(
        _ request: GRPCHealthCheckRequest,
        _: InnerCalls,
        _ reply: @escaping LayeredCalls.Reply<GRPCHealthCheckResponse>
    ) {
        guard request.service.isEmpty else {
            return reply(.failure(GRPCStatus(.notFound, "unknown service")))
        }
        reply(.success(GRPCHealthCheckResponse.with { $0.status = .serving }))
    }

    /// The status never changes, so the stream stays open after one response.
    private func watch(_ request: GRPCHealthCheckRequest, _: InnerCalls, _ stream: ServerStream) {
        var response = GRPCHealthCheckResponse()
        response.status = request.service.isEmpty ? .serving : .serviceUnknown
        stream.send(response: response)
    }
}
