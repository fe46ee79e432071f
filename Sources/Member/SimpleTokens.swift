import EtcdProto
import Keyspace

/// The simple tokens that this member accepts. Each comes from an Authenticate entry, so it is
/// valid on every member that applied the entry, until it has been unused there for its TTL.
///
/// Tokens are not stored: after a restart or a snapshot installation, clients log in again.
struct SimpleTokens {
    private struct Session {
        let user: String
        var lastUsed: Tick
    }

    private let ttl: Int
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
            let token = SimpleToken(secret: request.authenticate.simpleToken, index: index)
            sessions[token.text] = Session(user: request.authenticate.name, lastUsed: now)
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
    mutating func use(_ token: String) -> String? {
        guard let session = sessions[token], now - session.lastUsed <= ttl else { return nil }
        if session.lastUsed != now { sessions[token] = Session(user: session.user, lastUsed: now) }
        return session.user
    }
}

/// A random secret and the log index of its login, written as `secret.index`.
package struct SimpleToken {
    private let secret: String
    package let index: UInt64

    package init(secret: String, index: UInt64) {
        self.secret = secret
        self.index = index
    }

    package init?(_ text: String) {
        let parts = text.utf8.split(separator: UInt8(ascii: "."))
        guard parts.count == 2, let index = UInt64(Substring(parts[1])) else { return nil }
        self.init(secret: String(Substring(parts[0])), index: index)
    }

    package var text: String { "\(secret).\(index)" }
}

extension Member {
    /// The user of a simple token, whose TTL this restarts; nil if it is unknown or has expired.
    package func user(ofSimpleToken token: String) -> String? {
        tokens.use(token)
    }
}
