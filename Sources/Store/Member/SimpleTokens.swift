import Cryptography
import Encoding
import EtcdProto

/// The simple tokens that this member accepts. Each comes from an Authenticate entry or from a
/// `LoginTable`, and is valid until it has been unused for its TTL.
struct SimpleTokens {
    private struct Session {
        let user: String
        /// The index of the Authenticate entry.
        let index: UInt64
        /// The last tick at which the token is valid.
        var expiry: Tick
        /// The expiry based on a known use. Only this one is shared with peers, since an entry can
        /// be applied long after its login.
        var sharedExpiry: Tick = 0
    }

    private let ttl: Int
    /// Keyed by the digest of the secret.
    private var sessions: [String: Session] = [:]
    /// The digests of valid secrets, so that a request costs no hash.
    private var digests: [String: String] = [:]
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
        sessions = sessions.filter { [now] in $0.value.expiry >= now }
        digests = [:]
    }

    /// Updates the tokens after an auth command succeeded.
    ///
    /// - Parameter isReplayed: Whether the entry may predate this member's start.
    mutating func applied(_ request: InternalRaftRequest, index: UInt64, isReplayed: Bool) {
        // A member that issues JWTs logs no secret, and the index alone could be guessed.
        if request.hasAuthenticate, !request.authenticate.simpleToken.isEmpty {
            let logged = request.authenticate.simpleToken
            let isDigest = logged.hasPrefix(SimpleToken.digestPrefix)
            // A replayed token may have expired. If not, a `LoginTable` has it, unless etcd issued
            // it.
            if isDigest, isReplayed { return }
            let digest = isDigest ? logged : SimpleToken.digest(of: logged)
            guard sessions[digest] == nil else { return }
            let user = request.authenticate.name
            sessions[digest] = Session(user: user, index: index, expiry: now + ttl)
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
        guard let token = SimpleToken(text) else { return nil }
        let cached = digests[token.secret]
        let digest = cached ?? SimpleToken.digest(of: token.secret)
        guard var session = sessions[digest], token.names(entry: session.index),
            now <= session.expiry
        else { return nil }
        if cached == nil { digests[token.secret] = digest }
        if session.sharedExpiry != now + ttl {
            session.expiry = now + ttl
            session.sharedExpiry = session.expiry
            sessions[digest] = session
        }
        return session.user
    }

    /// The valid tokens, most recently used first.
    func logins(tickMilliseconds: Int) -> [LoginTable.Login] {
        let logins = sessions.compactMap { digest, session -> LoginTable.Login? in
            // Part of this tick has passed. Rounding up would let members keep a token alive.
            let ticks = session.sharedExpiry - now - 1
            guard ticks > 0 else { return nil }
            return LoginTable.Login(
                digest: digest,
                user: session.user,
                index: session.index,
                millisecondsLeft: ticks * tickMilliseconds
            )
        }
        return logins.sorted { ($0.millisecondsLeft, $0.index) > ($1.millisecondsLeft, $1.index) }
    }

    mutating func add(_ login: LoginTable.Login, ticksLeft: Int) {
        let expiry = now + min(ticksLeft, ttl)
        var session =
            sessions[login.digest] ?? Session(user: login.user, index: login.index, expiry: expiry)
        session.expiry = max(session.expiry, expiry)
        session.sharedExpiry = max(session.sharedExpiry, expiry)
        sessions[login.digest] = session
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

    /// Contains a dot so that a digest cannot be used as a secret: members, like etcd, reject a
    /// token with two dots.
    fileprivate static let digestPrefix = "sha256."

    /// The digest that is logged and stored in place of a secret.
    package static func digest(of secret: String) -> String {
        digestPrefix + hexadecimal(SHA256.hash(data: Array(secret.utf8)))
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
