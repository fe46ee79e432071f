import GRPC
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

    /// Encodes on another thread, for a response that would hold up the member's loop.
    func respond(to call: ServerCall, withLarge response: some SwiftProtobuf.Message) {
        RangeThreads.computingPool.runIfActive(eventLoop: loop.eventLoop) {
            try response.serializedBuffer()
        }.assumeIsolated().whenComplete { result in
            switch result {
            case .success(let message): self.respond(to: call, encoded: message)
            case .failure(let error):
                call.abort(GRPCStatus(.internalError, "grpc: error marshalling response: \(error)"))
            }
        }
    }
}
