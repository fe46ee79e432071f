package import Libc

package struct GRPCConnectError: Error, Sendable, Hashable, CustomStringConvertible {
    package let host: String
    package let port: Int
    package let reason: String
    /// Nil if it is not known.
    package let cause: ConnectionFailure?

    package init(host: String, port: Int, reason: String, cause: ConnectionFailure? = nil) {
        self.host = host
        self.port = port
        self.reason = reason
        self.cause = cause
    }

    package var description: String { "cannot connect to \(host):\(port): \(reason)" }
}
