import EtcdProto
import Keyspace

/// The simple tokens that this member accepts. Each comes from an Authenticate entry, so it is
/// valid on every member that applied the entry, until it has been unused there for its TTL.
///
/// Tokens are not stored: after a restart or a snapshot installation, clients log in again.
struct SimpleTokens {
    private struct Session {
        let user: String
        /// Of the Authenticate entry.
        let index: UInt64
        var lastUsed: Tick
    }

    private let ttl: Int
    /// By secret.
    private var sessions: [String: Session] = [:]
    /// Includes missed ticks, so that a stall does not extend a token's life.
    private var now: Tick = 0
    private var nextSweep: Tick = 0

    /// - Parameter ttl: In ticks.
    init(ttl: Int) {
        self.ttl = ttl
    }

    mutating func advance(by ticks: Int) {
        now += ticks
        guard now >= nextSweep else { return }
        nextSweep = now + ttl
        let oldest = now - ttl
        sessions = sessions.filter { $0.value.lastUsed >= oldest }
    }

    /// Follows an auth command that succeeded.
    mutating func applied(_ request: InternalRaftRequest, index: UInt64) {
        // A member that issues JWTs logs no secret, and the index alone could be guessed.
        if request.hasAuthenticate, !request.authenticate.simpleToken.isEmpty {
            let login = request.authenticate
            sessions[login.simpleToken] = Session(user: login.name, index: index, lastUsed: now)
        } else if request.hasAuthDisable {
            sessions = [:]
        } else if request.hasAuthUserDelete {
            invalidate(request.authUserDelete.name)
        } else if request.hasAuthUserChangePassword {
            invalidate(request.authUserChangePassword.name)
        }
    }

    private mutating func invalidate(_ user: String) {
        sessions = sessions.filter { !$0.value.user.utf8.elementsEqual(user.utf8) }
    }

    /// Returns the token's user and restarts its TTL.
    mutating func use(_ text: String) -> String? {
        guard let token = SimpleToken(text), let session = sessions[token.secret],
            token.names(entry: session.index), now - session.lastUsed <= ttl
        else { return nil }
        if session.lastUsed != now { sessions[token.secret]?.lastUsed = now }
        return session.user
    }
}

/// A random secret and a log index, written as `secret.index`.
///
/// Current etcd writes the index before the login's entry, and accepts no other. Early releases,
/// such as 3.5.1, write the entry's own index.
package struct SimpleToken {
    fileprivate let secret: String
    package let index: UInt64

    /// - Parameter entry: The index of the Authenticate entry.
    package init(secret: String, entry: UInt64) {
        self.secret = secret
        index = entry - 1
    }

    package init?(_ text: String) {
        let parts = text.utf8.split(separator: UInt8(ascii: "."))
        guard parts.count == 2, let index = UInt64(Substring(parts[1])) else { return nil }
        secret = String(Substring(parts[0]))
        self.index = index
    }

    package var text: String { "\(secret).\(index)" }

    fileprivate func names(entry: UInt64) -> Bool { index == entry || index == entry - 1 }
}

extension Member {
    /// The user of a simple token, whose TTL this restarts; nil if it is unknown or has expired.
    package func user(ofSimpleToken token: String) -> String? {
        tokens.use(token)
    }
}
