import GRPC
import NIOHTTP1

extension GatewayDialect {
    var notFound: BufferedHTTPResponse {
        self == .v1 ? .error(.notFound, "Not Found") : answer(GRPCStatus(.notFound, "Not Found"))
    }

    var methodNotAllowed: BufferedHTTPResponse {
        guard self == .v2 else { return .methodNotAllowed("POST") }
        return answer(GRPCStatus(.unimplemented, "Method Not Allowed"))
    }

    /// The response to a failed unary call, or to a request that started no call.
    func answer(_ status: GRPCStatus) -> BufferedHTTPResponse {
        var answer = BufferedHTTPResponse.json(object(status))
        answer.status = httpStatus(status.code)
        if self == .v2, status.code == .unauthenticated {
            let printable = status.message.utf8.filter { (0x20..<0x7F).contains($0) }
            let challenge = String(decoding: printable, as: UTF8.self)
            answer.headers.add(name: "WWW-Authenticate", value: challenge)
        }
        return answer
    }

    /// The last line of a failed stream.
    func line(_ status: GRPCStatus) -> String {
        guard self == .v1 else { return "{\"error\":\(object(status))}\n" }
        let http = httpStatus(status.code)
        let fields: [String] = [
            "\"grpc_code\":\(status.code.rawValue)", "\"http_code\":\(http.code)",
            "\"message\":\(JSONText.string(status.message))",
            "\"http_status\":\(JSONText.string(http.reasonPhrase))",
        ]
        return "{\"error\":{\(fields.joined(separator: ","))}}\n"
    }

    private func object(_ status: GRPCStatus) -> String {
        let message = JSONText.string(status.message)
        let fields = #""code":\#(status.code.rawValue),"message":\#(message)"#
        return self == .v1 ? #"{"error":\#(message),\#(fields)}"# : "{\(fields)}"
    }

    func httpStatus(_ code: GRPCCode) -> HTTPResponseStatus {
        switch code {
        case .ok: .ok
        case .cancelled:
            self == .v1
                ? .requestTimeout : .custom(code: 499, reasonPhrase: "Client Closed Request")
        case .invalidArgument, .failedPrecondition, .outOfRange: .badRequest
        case .deadlineExceeded: .gatewayTimeout
        case .notFound: .notFound
        case .alreadyExists, .aborted: .conflict
        case .permissionDenied: .forbidden
        case .unauthenticated: .unauthorized
        case .resourceExhausted: .tooManyRequests
        case .unimplemented: .notImplemented
        case .unavailable: .serviceUnavailable
        case .unknown, .internalError, .dataLoss: .internalServerError
        }
    }
}
