import EtcdProto
import GRPC
import Keyspace
import Member
import NIOCore

extension ServiceCalls {
    /// A bidirectional streaming method. If the client requires a leader, the stream ends once the
    /// member has had none for long.
    func streaming(_ body: @escaping (ServerStream) -> Void) -> GRPCMethod {
        .streaming { stream in
            self.authorize(stream, .nothing) { failure in
                if let failure { return stream.finish(Self.status(failure)) }
                body(stream)
                if stream.requiresLeader { self.leaderLoss.watch(stream) }
            }
        }
    }
}

/// Closes streams that require a leader once the member has had none for three election timeouts,
/// so that their clients can try another member.
final class LeaderLossMonitor {
    private let loop: MemberLoop
    private var streams: [ObjectIdentifier: ServerStream] = [:]
    private var checksWithoutLeader = 0
    private var timer: Scheduled<Void>?

    private static let maxChecks = 3

    init(_ loop: MemberLoop) {
        self.loop = loop
    }

    func watch(_ stream: ServerStream) {
        streams[ObjectIdentifier(stream)] = stream
        if timer == nil {
            checksWithoutLeader = 0
            schedule()
        }
    }

    private func schedule() {
        let configuration = loop.member.configuration
        let timeout = Int64(configuration.electionTicks * configuration.tickMilliseconds)
        timer = loop.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(timeout)) {
            self.check()
        }
    }

    private func check() {
        streams = streams.filter { !$0.value.isOver }
        checksWithoutLeader = loop.member.leader == .none ? checksWithoutLeader + 1 : 0
        if checksWithoutLeader >= Self.maxChecks {
            let ending = streams.values
            streams = [:]
            for stream in ending { stream.abort(ServiceCalls.status(.noLeader)) }
        }
        timer = nil
        if !streams.isEmpty { schedule() }
    }
}
