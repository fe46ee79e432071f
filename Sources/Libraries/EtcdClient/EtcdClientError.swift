package import GRPC
import TLS

/// An error response from etcd, or the reason there was no response.
package struct EtcdClientError: Error, Sendable, Hashable, CustomStringConvertible {
    /// The endpoint as it was given.
    package let endpoint: String
    /// The method, for example `KV/Put`.
    package let operation: String
    /// etcd's own text and code; Unavailable if it could not be reached.
    package let status: GRPCStatus

    /// The member does not implement the method, so retrying is pointless.
    package var isUnimplementedMethod: Bool { status.code == .unimplemented }

    /// The member responded that it needs a token, and issued none that it accepts. The request
    /// itself had no effect.
    package var isLoginFailure: Bool { status.message.hasPrefix(EtcdClientError.loginPrefix) }

    /// The member issued a token, and did not accept it.
    package var isUselessToken: Bool { status.message.hasPrefix(EtcdClientError.uselessToken) }

    static let loginPrefix = "cannot log in: "
    static let uselessToken =
        loginPrefix + "the member rejects the auth token it just issued and needs a restart"
    /// The message of a request that timed out during its login.
    package static let slowLogin = loginPrefix + "context deadline exceeded"

    /// The member accepted the TCP connection, but one side refused the TLS handshake or the member
    /// closed the connection before its HTTP/2 greeting. A timeout is not such a failure.
    package var isHandshakeFailure: Bool {
        status.code == .unavailable && status.message.contains(TLSError.handshakePrefix)
    }

    /// The member is a learner, which serves only Status and serializable reads.
    package var isFromLearner: Bool { status.message.contains("not supported for learner") }

    /// An `etcd-member` sent the client to other members.
    package var isFromUnreadyMember: Bool { status.message == "there is no connection available" }

    package var description: String { "\(operation) at \(endpoint): \(status)" }
}
