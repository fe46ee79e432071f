package import Libc

package struct GRPCStatus: Error, Sendable, Hashable, CustomStringConvertible {
    package let code: GRPCCode
    /// Set by a client that could not connect, if the cause is known. It is never sent.
    package var connection: ConnectionFailure?
    package let message: String

    package init(code: GRPCCode, message: String) {
        self.code = code
        self.message = message
    }

    package init(_ code: GRPCCode, _ message: String) {
        self.init(code: code, message: message)
    }

    package static let ok = GRPCStatus(.ok, "")

    static let deadlineExceeded = GRPCStatus(.deadlineExceeded, "context deadline exceeded")

    package var description: String {
        message.isEmpty ? code.name : "\(code.name): \(message)"
    }
}
