package import Libc
import NIOCore
import NIOPosix
import TLS

extension ConnectionFailure {
    /// Classifies an error of a client's bootstrap or TLS handshake. Nil for any other cause.
    package init?(connecting error: any Error) {
        switch error {
        case ChannelError.connectTimeout: self = .timedOut
        case let error as TLSError:
            guard let cause = error.connection else { return nil }
            self = cause
        case let error as NIOConnectionError where error.connectionErrors.isEmpty:
            self = .noSuchName
        default:
            guard isConnectionRefused(error) else { return nil }
            self = .refused
        }
    }
}

/// An error of a client's connection, with the next step if its cause is known.
package func advisedMessage(of error: any Error) -> String {
    ConnectionFailure(connecting: error)?.advice.map { "\(error); \($0)" } ?? "\(error)"
}

/// Whether a connection failed because nothing listens. If a name has several addresses, all must
/// have refused.
package func isConnectionRefused(_ error: any Error) -> Bool {
    guard let attempts = (error as? NIOConnectionError)?.connectionErrors else {
        return (error as? IOError)?.errnoCode == ECONNREFUSED
    }
    return !attempts.isEmpty && attempts.allSatisfy { isConnectionRefused($0.error) }
}
