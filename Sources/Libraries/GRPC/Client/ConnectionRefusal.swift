import Libc
import NIOCore
import NIOPosix

/// Whether a connection failed because nothing listens. If a name has several addresses, all must
/// have refused.
package func isConnectionRefused(_ error: any Error) -> Bool {
    guard let attempts = (error as? NIOConnectionError)?.connectionErrors else {
        return (error as? IOError)?.errnoCode == ECONNREFUSED
    }
    return !attempts.isEmpty && attempts.allSatisfy { isConnectionRefused($0.error) }
}
