import EtcdProto
import Keyspace
import Member
import NIOCore
import NIOHTTP1

/// Promotes a learner. Only the leader knows whether it has caught up, so a follower forwards the
/// request, retrying until it gets a result or the request times out.
final class PromotionForwarder {
    private let loop: MemberLoop
    private let id: MemberID
    /// The client's token, for the leader to check.
    private let token: String?
    private let reply: Member.MembersReply
    private let deadline: NIODeadline

    init(
        _ id: MemberID,
        token: String?,
        _ loop: MemberLoop,
        _ reply: @escaping Member.MembersReply
    ) {
        self.id = id
        self.token = token
        self.loop = loop
        self.reply = reply
        deadline = .now() + loop.requestTimeout
    }

    func run() {
        loop.member.promoteMember(id) { result in
            guard case .failure(.notLeader) = result else { return self.reply(result) }
            self.ask()
        }
        loop.wake()
    }

    private func ask() {
        let left = deadline - .now()
        guard left > .zero, !loop.isStopped else { return reply(.failure(.timeout)) }
        guard let link = loop.transport.link(to: loop.member.leader),
            let url = link.addresses.current
        else { return retryLater() }
        var headers = loop.transport.identity.headers()
        if let token { headers.add(name: "Authorization", value: token) }
        let request = PeerRequest(
            path: PeerAdminEndpoints.promotePrefix + "\(id.rawValue)",
            method: .POST,
            headers: headers,
            timeout: left
        )
        loop.askLeader(request, at: url) { result in
            guard case .success(let answer) = result else {
                link.addresses.failed(url)
                return self.retryLater()
            }
            guard let verdict = Self.verdict(answer) else { return self.retryLater() }
            self.reply(verdict)
        }
    }

    /// Retries after a tick, because there is no leader or the leader has changed.
    private func retryLater() {
        let tick = TimeAmount.milliseconds(Int64(loop.member.configuration.tickMilliseconds))
        loop.eventLoop.assumeIsolated().scheduleTask(in: tick) { self.run() }
    }

    /// The result in the leader's response, or nil if the request should be retried.
    private static func verdict(_ answer: BufferedHTTPResponse) -> Result<[MemberInfo], EtcdError>?
    {
        let text = String(decoding: answer.body, as: UTF8.self)
        switch answer.status {
        case .ok: return (try? MemberInfo.list(json: answer.body)).map { .success($0) }
        case .notFound: return .failure(.memberNotFound)
        case .requestTimeout: return .failure(.timeout)
        case .preconditionFailed where text.contains(EtcdError.learnerNotReady.message):
            return .failure(.learnerNotReady)
        case .preconditionFailed where text.contains("can only promote a learner member"):
            return .failure(.memberNotLearner)
        case .serviceUnavailable where text.contains(EtcdError.memberNotEnoughStarted.message):
            return .failure(.memberNotEnoughStarted)
        case .serviceUnavailable where text.contains(EtcdError.unhealthy.message):
            return .failure(.unhealthy)
        case .internalServerError:
            // Retrying would not help. A client that has only a certificate is anonymous to the
            // leader.
            return PeerAdminEndpoints.denials.first { text.contains($0.message) }.map {
                .failure($0)
            }
        default: return nil
        }
    }
}
