import EtcdProto
import GRPC
import Keyspace
import NIOCore
import NIOPosix
import SwiftProtobuf

/// Responses that a service encodes itself. Errors still go through the call's `Reply`.
extension ServiceCalls {
    func respond(to call: ServerCall, encoded message: ByteBuffer) {
        respond(to: call, encoded: OutgoingMessage(message))
    }

    func respond(to call: ServerCall, encoded message: OutgoingMessage) {
        largeResponses.respond(to: call, with: message)
    }

    /// Responds to a put, a deletion or a transaction that has been applied.
    func respond(to call: UnaryCall, with applied: ApplyResponse) {
        switch applied {
        case .put(let put) where !put.hasPrevKv:
            var message = ByteBufferAllocator().buffer(capacity: ByteBuffer.responseOverhead)
            message.writeHeader(header(revision: put.header.revision))
            respond(to: call, encoded: message)
        case .put(var put):
            put.header = header(revision: put.header.revision)
            respond(to: call, withKeys: put)
        case .deleteRange(var deletion):
            deletion.header = header(revision: deletion.header.revision)
            respond(to: call, withKeys: deletion)
        case .txn(var txn):
            txn.header = header(revision: txn.header.revision)
            guard let message = TxnEncoder.encode(puts: txn) else {
                return respond(to: call, withKeys: txn)
            }
            respond(to: call, encoded: message)
        default: fatalError("response type does not match the request type")
        }
    }

    /// A response that would hold up the member's loop is encoded on another thread.
    private func respond(
        to call: UnaryCall,
        withKeys response: some KeysResponse & SwiftProtobuf.Message
    ) {
        guard response.isLarge else { return finish(call, .success(response)) }
        var uncounted = Int.max
        response.subtractSize(from: &uncounted)
        // It exists twice until it is encoded.
        let reservation = largeResponses.budget.reserve(2 * (.max - uncounted))
        RangeThreads.computingPool.runIfActive(eventLoop: loop.eventLoop) {
            try response.serializedBuffer()
        }.assumeIsolated().whenComplete { result in
            defer { withExtendedLifetime(reservation) {} }
            switch result {
            case .success(let message): self.respond(to: call, encoded: message)
            case .failure(let error):
                call.abort(GRPCStatus(.internalError, "grpc: error marshalling response: \(error)"))
            }
        }
    }
}
