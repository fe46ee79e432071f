import CTLS
package import Libc

package struct TLSError: Error, Sendable, CustomStringConvertible {
    /// The prefix of errors from a handshake that either side refused or abandoned.
    package static let handshakePrefix = "TLS handshake failed: "
    /// Precedes the duration in the error of a handshake or connection attempt that took too long.
    package static let timeoutWords = "timed out after"
    /// Precedes the name of the alert with which the other side ended a handshake.
    package static let alertWords = CTLS_SENT_ALERT + ": "
    /// The error for a trusted certificate whose names are not allowed contains one of these.
    package static let notAllowedWords = [CTLS_NAME_NOT_ALLOWED, CTLS_HOST_NOT_ALLOWED]

    package let description: String
    /// Set if the other side's certificate or protocol failed a handshake, for a known cause.
    package var connection: ConnectionFailure?

    init(_ description: String, connection: ConnectionFailure? = nil) {
        self.description = description
        self.connection = connection
    }

    /// Describes this thread's last failed call into CTLS.
    static func last(prefix: String = "") -> TLSError {
        let reason = unsafe String(cString: ctls_error())
        return TLSError(prefix + reason)
    }
}
