import EtcdProto
import GRPC
import Keyspace
import Member

/// One range on its way to an answer: some keys at a time, with turns of everybody else in between,
/// as of the revision at its beginning.
final class RangeReading {
    private let request: RangeRequest
    private let calls: ServiceCalls
    private let call: ServerCall
    private var reader = AuthIdentity.anonymous
    private let reply: ServiceCalls.Reply<RangeResponse>
    private var walk: RangeWalk?
    private var keyspace: Keyspace

    init(
        _ request: RangeRequest,
        _ calls: ServiceCalls,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<RangeResponse>
    ) {
        self.request = request
        self.calls = calls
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
            goOn()
        } catch {
            reply(.failure(error))
        }
    }

    private func goOn() {
        // A client that gave up asks again, and the two reads would slow each other down.
        guard !call.isOver else { return }
        // A snapshot has taken the place of the keyspace: it is at least as new.
        guard keyspace === calls.member.keyspace else { return begin() }
        do throws(EtcdError) {
            guard let rows = try walk?.step(keyspace, keys: MemberLoop.keysPerSlice) else {
                return calls.loop.perform { self.goOn() }
            }
            try keyspace.auth.checkUnchanged(since: reader)
            var response = rows.response
            response.header = calls.header(revision: response.header.revision)
            reply(.success(response))
        } catch {
            reply(.failure(error))
        }
    }
}
