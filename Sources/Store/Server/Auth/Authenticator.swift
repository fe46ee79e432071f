import GRPC
import Keyspace
import Member
import NIOCore
import Raft
import TLS

/// Finds the user of a call, from its token or its client certificate, and issues tokens.
final class Authenticator {
    /// What a method demands of its caller while authentication is enabled, besides permissions
    /// on keys.
    enum Requirement {
        case nothing
        case login
        case root
        /// Like `root`, for the methods whose errors etcd sends without translating them.
        case rootWithInternalErrors
    }

    /// The unit of fairness for queued work.
    enum QueueTenant: Hashable {
        case user(String)
        case connection(SocketAddress?)
    }

    let sharing: LoginSharing
    private let loop: MemberLoop
    private let tokens: AuthSettings.Tokens
    private let trustsCommonName: Bool
    /// JWTs with a valid signature, which would be too slow to check on every request.
    private var verified: [String: JWTSigner.Claims] = [:]

    private static let maxVerified = 4_096

    init(loop: MemberLoop, settings: Settings) {
        self.loop = loop
        sharing = LoginSharing(loop: loop, tokens: settings.auth.tokens)
        tokens = settings.auth.tokens
        trustsCommonName = settings.trustsClientCommonName
    }

    var isEnabled: Bool { loop.member.keyspace.auth.isEnabled }

    // MARK: Identifying

    /// Calls back once this member can judge the token. A simple token from another member may
    /// name an entry that is not applied here yet. A read barrier then decides, so that a made-up
    /// index cannot keep the call waiting. A member that has just started also asks its peers.
    func awaitToken(_ token: String?, _ done: @escaping (EtcdError?) -> Void) {
        guard isEnabled, case .simple = tokens, let token, let simple = SimpleToken(token),
            loop.member.user(ofSimpleToken: token) == nil
        else { return done(nil) }
        guard simple.index >= loop.member.appliedIndex.rawValue else {
            return sharing.awaitTables(for: token) { done(nil) }
        }
        loop.member.read { error in
            self.loop.perform {
                if let error { return done(error) }
                self.sharing.awaitTables(for: token) { done(nil) }
            }
        }
        loop.wake()
    }

    /// The caller, or `anonymous`. A token takes precedence over a certificate.
    func identify(_ call: ServerCall) throws(EtcdError) -> AuthIdentity {
        let identity = try credentials(of: call)
        call.user = identity.name
        return identity
    }

    /// For logs and statistics; empty if the caller is anonymous or its token is invalid.
    func name(of call: ServerCall) -> String {
        if let user = call.user { return user }
        guard isEnabled || trustsCommonName else { return "" }
        return (try? identify(call))?.name ?? ""
    }

    func party(of call: ServerCall) -> QueueTenant {
        let user = isEnabled ? name(of: call) : ""
        return user.isEmpty ? .connection(call.remoteAddress) : .user(user)
    }

    private func credentials(of call: ServerCall) throws(EtcdError) -> AuthIdentity {
        if isEnabled, let token = call.authToken { return try identify(token: token) }
        // The gateway's clients are never identified by a certificate, as in etcd.
        guard trustsCommonName, let certificate = call.peerCertificate,
            call.metadata["grpcgateway-accept"] == nil
        else { return .anonymous }
        // Also while authentication is disabled: it may be enabled before a proposal is applied.
        return current(certificate.commonName)
    }

    func identify(token: String?) throws(EtcdError) -> AuthIdentity {
        guard isEnabled, let token else { return .anonymous }
        switch tokens {
        case .simple:
            if let name = loop.member.user(ofSimpleToken: token) { return current(name) }
        case .jwt(let signer):
            let now = WallClock.milliseconds() / 1_000
            if let claims = verifiedClaims(of: token, signer), claims.isValid(atSecond: now) {
                return AuthIdentity(name: claims.username, revision: claims.revision)
            }
        case .disabled: break
        }
        throw .invalidAuthToken
    }

    private func current(_ name: String) -> AuthIdentity {
        AuthIdentity(name: name, revision: loop.member.keyspace.auth.revision)
    }

    private func verifiedClaims(of token: String, _ signer: JWTSigner) -> JWTSigner.Claims? {
        if let claims = verified[token] { return claims }
        guard let claims = signer.claims(of: token) else { return nil }
        if verified.count >= Self.maxVerified { verified = [:] }
        verified[token] = claims
        return claims
    }

    // MARK: Checking

    /// Why the call must be rejected; nil if it meets the requirement.
    func denial(of call: ServerCall, _ requirement: Requirement) -> EtcdError? {
        guard isEnabled, requirement != .nothing else { return nil }
        do throws(EtcdError) {
            let identity = try login(of: call)
            if requirement != .login { try loop.member.keyspace.auth.checkRoot(identity) }
            return nil
        } catch {
            return requirement == .rootWithInternalErrors ? error.untranslated : error
        }
    }

    /// The caller, which must not be anonymous while authentication is enabled.
    func login(of call: ServerCall) throws(EtcdError) -> AuthIdentity {
        guard isEnabled else { return .anonymous }
        let identity = try identify(call)
        guard identity != .anonymous else { throw .userEmpty }
        return identity
    }

    /// The caller of a local read. Cheaper than `identify` while authentication is disabled.
    func reader(of call: ServerCall) throws(EtcdError) -> AuthIdentity {
        guard isEnabled else { return .anonymous }
        return try identify(call)
    }

    // MARK: Issuing

    /// The secret part of a simple token; empty for other token types.
    func makeSecret() -> String {
        guard case .simple = tokens else { return "" }
        let letters = Array("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ")
        var random = SystemRandomNumberGenerator()
        return String((0..<16).compactMap { _ in letters.randomElement(using: &random) })
    }

    /// The form of a secret that is stored in the Authenticate log entry.
    func loggedForm(of secret: String) -> String {
        secret.isEmpty || sharing.needsLoggedSecrets ? secret : SimpleToken.digest(of: secret)
    }

    /// The token for a login that was just applied at this index.
    func token(for user: String, secret: String, index: UInt64) throws(EtcdError) -> String {
        switch tokens {
        case .simple:
            let token = SimpleToken(secret: secret, entry: index).text
            // Issuing counts as its first use, which puts it into the member's `LoginTable`.
            _ = loop.member.user(ofSimpleToken: token)
            return token
        case .jwt(let signer):
            let now = WallClock.milliseconds()
            return try signer.token(for: current(user), atMillisecond: now)
        case .disabled: throw .authFailed
        }
    }
}

extension ServerCall {
    /// gRPC clients send `token`; the JSON gateway passes on `authorization`.
    var authToken: String? {
        (metadata["token"] ?? metadata["authorization"]).map {
            String($0.trimmingPrefix("Bearer "))
        }
    }
}

extension EtcdError {
    /// The error of etcd's auth package behind this one, which has the status Unknown.
    fileprivate var untranslated: EtcdError {
        let text = self == .userNotFound ? "user not found" : messageWithoutPrefix
        return EtcdError(code: GRPCCode.unknown.rawValue, message: "auth: " + text)
    }
}
