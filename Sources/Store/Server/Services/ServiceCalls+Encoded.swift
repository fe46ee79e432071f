import GRPC
import NIOCore

/// Responses that a service encodes itself. Errors still go through the call's `Reply`.
extension ServiceCalls {
    func respond(to call: ServerCall, encoded message: ByteBuffer) {
        respond(to: call, encoded: OutgoingMessage(message))
    }

    func respond(to call: ServerCall, encoded message: OutgoingMessage) {
        guard let call = call as? UnaryCall else { fatalError("unary response to a stream") }
        call.respond(message)
    }

    func failAsTooLarge(_ call: ServerCall) {
        call.abort(GRPCStatus(.internalError, "grpc: error marshalling response: tooLarge"))
    }
}
