import EtcdProto
import FoundationEssentials
import GRPC
import SwiftProtobuf

/// `v3lockpb.Lock`.
struct LockService {
    let calls: LayeredCalls

    func method(_ name: Substring) -> GRPCMethod? {
        switch name {
        case "Lock": calls.unary(lock)
        case "Unlock": calls.unary(unlock)
        default: nil
        }
    }

    private func lock(
        _ request: V3LockLockRequest,
        _ inner: InnerCalls,
        _ reply: @escaping LayeredCalls.Reply<V3LockLockResponse>
    ) {
        let expired = GRPCStatus(.unknown, "mutex: session is expired")
        let queue = KeyQueue(name: request.name)
        let candidacy = OwnershipAttempt(queue, value: nil, keyLost: expired, inner) { result in
            reply(
                result.map { won in
                    var response = V3LockLockResponse()
                    response.header = won.lastHeader
                    response.key = won.entry.key
                    return response
                }
            )
        }
        candidacy.start(lease: request.lease)
    }

    private func unlock(
        _ request: V3LockUnlockRequest,
        _ inner: InnerCalls,
        _ reply: @escaping LayeredCalls.Reply<V3LockUnlockResponse>
    ) {
        var deletion = DeleteRangeRequest()
        deletion.key = request.key
        inner.deleteRange(deletion) { result in
            reply(
                result.map { deleted in V3LockUnlockResponse.with { $0.header = deleted.header } }
            )
        }
    }
}
