import EtcdProto
import GRPC
import Keyspace
import Member
import NIOCore

/// One range on its way to an answer: some keys at a time, with turns of everybody else in between,
/// as of the revision at its beginning.
final class RangeReading {
    private let request: RangeRequest
    private let calls: ServiceCalls
    private let call: ServerCall
    private var reader = AuthIdentity.anonymous
    private let reply: ServiceCalls.Reply<RangeResponse>
    private var encoder: RangeEncoder?
    private var keyspace: Keyspace

    /// Ends a slice of large values before its keys are used up.
    private static let bytesPerSlice = 512 << 10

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
            encoder = try RangeEncoder(request, keyspace, header: calls.bareHeader)
            goOn()
        } catch {
            reply(.failure(error))
        }
    }

    private func goOn() {
        // A client that gave up asks again, and the two reads would slow each other down.
        guard !call.isOver, let encoder else { return }
        // A snapshot has taken the place of the keyspace: it is at least as new.
        guard keyspace === calls.member.keyspace else { return begin() }
        do throws(EtcdError) {
            switch try encoder.step(keys: MemberLoop.keysPerSlice, bytes: Self.bytesPerSlice) {
            case .unfinished: calls.loop.perform { self.goOn() }
            case .finished(let message):
                try keyspace.auth.checkUnchanged(since: reader)
                calls.respond(to: call, encoded: message)
            case .tooLarge: calls.failAsTooLarge(call)
            }
        } catch {
            reply(.failure(error))
        }
    }
}
