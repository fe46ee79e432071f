import EtcdProto
import Keyspace
import Member
import NIOCore
import NIOHTTP1

/// Sends lease requests to the leader, local or remote, retrying until a response or a timeout.
/// They do not go through the log, so Raft does not forward them.
struct LeaseForwarder {
    private let loop: MemberLoop
    private let batches: RenewalBatches

    /// A lease may have many keys.
    private static let maxAnswerBytes = 64 << 20

    /// The delay before a retry.
    private static let pause = TimeAmount.milliseconds(50)

    init(loop: MemberLoop) {
        self.loop = loop
        batches = RenewalBatches(loop: loop)
    }

    /// Whether each renewal takes a connection to the leader.
    var forwardsOneByOne: Bool { !loop.member.isLeader && !batches.isAvailable }

    /// Like `ask`. The answer is the lease's TTL.
    func renew(
        _ id: LeaseID,
        isWanted: @escaping () -> Bool,
        _ reply: @escaping (Result<Int64?, EtcdError>) -> Void
    ) {
        guard batches.isAvailable else { return ask(.renewal(of: id), isWanted: isWanted, reply) }
        let start = NIODeadline.now()
        batches.renew(id) { ttl in
            if let ttl { return reply(.success(ttl > 0 ? ttl : nil)) }
            ask(.renewal(of: id), since: start, isWanted: isWanted, reply)
        }
    }

    /// Calls back with nil if the lease does not exist. Does not call back once `isWanted` returns
    /// false.
    func ask<Answer>(
        _ question: LeaderLeaseRequest<Answer>,
        since start: NIODeadline = .now(),
        isWanted: @escaping () -> Bool,
        _ reply: @escaping (Result<Answer?, EtcdError>) -> Void
    ) {
        let inquiry = PendingLeaseRequest(
            question: question,
            deadline: start + loop.requestTimeout,
            isWanted: isWanted,
            reply: reply
        )
        attempt(inquiry)
    }

    private struct PendingLeaseRequest<Answer> {
        let question: LeaderLeaseRequest<Answer>
        let deadline: NIODeadline
        let isWanted: () -> Bool
        let reply: (Result<Answer?, EtcdError>) -> Void
    }

    private func attempt<Answer>(_ inquiry: PendingLeaseRequest<Answer>) {
        guard inquiry.isWanted() else { return }
        let left = inquiry.deadline - .now()
        guard left > .zero, !loop.isStopped else { return inquiry.reply(.failure(.timeout)) }
        let member = loop.member
        if member.leader == .none {
            loop.awaitLeader(nil, within: left) { isKnown in
                guard isKnown else { return inquiry.reply(.failure(.noLeader)) }
                self.attempt(inquiry)
            }
        } else if member.leader == member.memberID {
            loop.noticeLateness()
            inquiry.question.askHere(member) { self.finish(inquiry, $0) }
            loop.wake()
        } else {
            askLeader(inquiry, within: left)
        }
    }

    private func askLeader<Answer>(_ inquiry: PendingLeaseRequest<Answer>, within time: TimeAmount)
    {
        guard let link = loop.transport.link(to: loop.member.leader),
            let url = link.addresses.current, let body = try? inquiry.question.body()
        else { return finish(inquiry, .unclear) }
        let request = PeerRequest(
            path: inquiry.question.path,
            method: .POST,
            headers: ["Content-Type": "application/protobuf"],
            body: body,
            timeout: time,
            keepsConnection: true,
            maxAnswerBytes: Self.maxAnswerBytes
        )
        loop.askLeader(request, at: url) { result in
            switch result {
            case .success(let answer) where answer.status == .ok:
                let decoded = inquiry.question.decode(answer.body)
                self.finish(inquiry, decoded.map { .found($0) } ?? .unclear)
            case .success(let answer) where answer.status == .notFound:
                self.finish(inquiry, .notFound)
            case .success: self.finish(inquiry, .unclear)
            case .failure:
                link.addresses.failed(url)
                self.finish(inquiry, .unclear)
            }
        }
    }

    private func finish<Answer>(
        _ inquiry: PendingLeaseRequest<Answer>,
        _ outcome: LeaderLeaseRequest<Answer>.Outcome
    ) {
        switch outcome {
        case .found(let answer): inquiry.reply(.success(answer))
        case .notFound: inquiry.reply(.success(nil))
        case .failed(let error): inquiry.reply(.failure(error))
        case .unclear:
            loop.eventLoop.assumeIsolated().scheduleTask(in: Self.pause) { self.attempt(inquiry) }
        }
    }
}
