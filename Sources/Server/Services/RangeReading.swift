import EtcdProto
import GRPC
import Keyspace
import Member
import NIOCore

/// Answers one range as of the revision at its start. The member's loop walks the index in slices
/// and reads the first records; `RangeThreads` reads the others.
final class RangeReading {
    private let request: RangeRequest
    private let calls: ServiceCalls
    private let threads: RangeThreads
    private let call: ServerCall
    private var reader = AuthIdentity.anonymous
    private let reply: ServiceCalls.Reply<RangeResponse>
    private var walk: RangeWalk?
    private var keyspace: Keyspace

    init(
        _ request: RangeRequest,
        _ calls: ServiceCalls,
        _ threads: RangeThreads,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<RangeResponse>
    ) {
        self.request = request
        self.calls = calls
        self.threads = threads
        self.call = call
        self.reply = reply
        keyspace = calls.member.keyspace
    }

    func begin() {
        do throws(EtcdError) {
            keyspace = calls.member.keyspace
            reader = try calls.auth.reader(of: call)
            try keyspace.authorize(request, by: reader)
            walk = try RangeWalk(request, keyspace)
            continueWalk()
        } catch {
            reply(.failure(error))
        }
    }

    private func continueWalk() {
        // A client that gave up asks again, and the two reads would slow each other down.
        guard !call.isOver else { return }
        // A snapshot has taken the place of the keyspace: it is at least as new.
        guard keyspace === calls.member.keyspace else { return begin() }
        do throws(EtcdError) {
            guard let records = try walk?.step(keyspace, keys: MemberLoop.keysPerSlice) else {
                return calls.loop.perform { self.continueWalk() }
            }
            walk = nil
            let encoder = RangeEncoder(records, header: calls.bareHeader)
            if let outcome = encoder.start(keyspace, bytes: RangeThreads.bytesOnLoop) {
                return respond(outcome)
            }
            threads.acquire { self.calls.loop.perform { self.handOver(encoder) } }
        } catch {
            reply(.failure(error))
        }
    }

    private func handOver(_ encoder: RangeEncoder) {
        guard !call.isOver else { return threads.release() }
        guard keyspace === calls.member.keyspace, encoder.detach(from: keyspace) else {
            threads.release()
            return begin()
        }
        let finish = { @Sendable (view: any BackendView) throws(BackendError) in
            try encoder.finish(from: view)
        }
        calls.loop.readView(on: RangeThreads.pool, finish) { result in
            self.threads.release()
            switch result {
            case .success(let outcome): self.respond(outcome)
            case .failure(let error): self.reply(.failure(error))
            }
        }
    }

    private func respond(_ outcome: RangeEncoder.Outcome) {
        guard case .message(let message) = outcome else { return calls.failAsTooLarge(call) }
        do throws(EtcdError) {
            try calls.member.keyspace.auth.checkUnchanged(since: reader)
            calls.respond(to: call, encoded: message)
        } catch {
            reply(.failure(error))
        }
    }
}
