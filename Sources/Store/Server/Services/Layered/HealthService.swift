import EtcdProto
import GRPC
import Member
import NIOCore
import SwiftProtobuf

/// `grpc.health.v1.Health`. As in etcd, it knows only the empty service name, and a voter is
/// serving even without a quorum; `/readyz` checks that. It is not serving while the gate
/// keeps ordinary calls out.
struct HealthService {
    let calls: LayeredCalls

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
        reply(.success(GRPCHealthCheckResponse.with { $0.status = status }))
    }

    private var status: GRPCHealthCheckResponse.ServingStatus {
        calls.loop.member.admission(of: .ordinary) == .serve ? .serving : .notServing
    }

    private func watch(_ request: GRPCHealthCheckRequest, _: InnerCalls, _ stream: ServerStream) {
        guard request.service.isEmpty else {
            return stream.send(
                response: GRPCHealthCheckResponse.with { $0.status = .serviceUnknown }
            )
        }
        report(to: stream, after: nil)
    }

    /// Sends each change of the status, until the client ends the stream.
    private func report(to stream: ServerStream, after last: GRPCHealthCheckResponse.ServingStatus?)
    {
        guard !stream.isOver else { return }
        let current = status
        if current != last {
            stream.send(response: GRPCHealthCheckResponse.with { $0.status = current })
        }
        calls.loop.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(500)) {
            report(to: stream, after: current)
        }
    }
}
