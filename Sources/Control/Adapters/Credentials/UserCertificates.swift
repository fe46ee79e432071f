import Controller
import PKI

/// The unexpired certificates of declared users, without their keys. etcd takes a certificate's
/// common name as the username, so a deleted user's would open the account of a later one.
///
/// All times are Unix seconds.
struct UserCertificates: Hashable, Sendable, Codable {
    private struct User: Hashable, Sendable, Codable {
        var uid: String
        var rotation: String?
        /// The expiry of each certificate, by serial number.
        var serials: [String: Int64] = [:]
    }

    /// Keyed by username.
    private var users: [String: User] = [:]
    /// The expiry of each revoked certificate, by serial number.
    private var revoked: [String: Int64] = [:]
    /// By username, until when a certificate from before this document may be valid. Its serial
    /// number is unknown, so it cannot be revoked.
    private var unrecorded: [String: Int64] = [:]
    /// The CAs that may have signed those certificates, as PEM.
    private var unrecordedIssuers: [String] = []

    /// The document must fit a Secret, and etcd parses the list for each connection.
    private static let maxRevoked = 2000
    /// How long an entry outlasts its certificate, in case the operator's clock is ahead.
    private static let margin: Int64 = 86400

    /// - Parameters:
    ///   - names: The users that may have had a certificate.
    ///   - issuers: The client CAs in use; empty if no certificate was ever issued.
    init(earlierUsers names: Set<String>, issuers: [String], at now: Int64) {
        guard !issuers.isEmpty, !names.isEmpty else { return }
        for name in names { unrecorded[name] = now + Issuer.leafValidity }
        unrecordedIssuers = issuers
    }

    var revocationList: RevocationList { RevocationList(serialNumbers: Array(revoked.keys)) }

    func isRevoked(_ leaf: Leaf) -> Bool {
        guard let parsed = try? Certificate(pem: leaf.pair.certificate) else { return false }
        return revoked[parsed.serialNumber] != nil
    }

    /// Until when a new user must not get this name; nil if it may.
    func reservation(of name: String, at now: Int64) -> Int64? {
        guard users[name] == nil, let until = unrecorded[name], now < until else { return nil }
        return until
    }

    /// Revokes the certificates of a previous user with the holder's name, and those from before a
    /// password rotation.
    ///
    /// - Parameters:
    ///   - held: The certificate in the holder's stored credentials.
    ///   - predecessorExpiry: When the certificate that `held` has renewed expires, if it is valid.
    mutating func register(_ holder: CertificateHolder, held: Leaf?, predecessorExpiry: Int64?) {
        let name = holder.name
        let parsed: Certificate? = held.flatMap { try? Certificate(pem: $0.pair.certificate) }
        let serial: String? = parsed?.serialNumber
        if let known = users[name] {
            // A restore of Kubernetes objects changes the UID, but keeps the Secret.
            let isKept: Bool = serial.map { known.serials[$0] != nil } ?? false
            if known.uid != holder.uid, !isKept { revoke(name) }
        } else if let held, !isRevoked(held), unrecorded[name] != nil {
            unrecorded[name] = predecessorExpiry
        }
        var user = users[name] ?? User(uid: holder.uid, rotation: holder.storedRotation)
        user.uid = holder.uid
        users[name] = user
        if let held { record(held, of: name) }
        if let rotation = holder.rotation, rotation != user.rotation {
            revoke(name)
            users[name] = User(uid: holder.uid, rotation: rotation)
        }
    }

    /// Adds a certificate to those of a registered user.
    mutating func record(_ leaf: Leaf, of name: String) {
        guard let parsed = try? Certificate(pem: leaf.pair.certificate),
            revoked[parsed.serialNumber] == nil
        else { return }
        users[name]?.serials[parsed.serialNumber] = parsed.notAfter
    }

    /// Revokes all certificates of a user, and forgets the user.
    mutating func revoke(_ name: String) {
        guard let user = users.removeValue(forKey: name) else { return }
        revoked.merge(user.serials) { first, _ in first }
        let excess = revoked.count - Self.maxRevoked
        guard excess > 0 else { return }
        let byExpiry = revoked.sorted { ($0.value, $0.key) < ($1.value, $1.key) }
        for entry in byExpiry.prefix(excess) { revoked[entry.key] = nil }
    }

    /// Forgets the certificates that no member accepts anyway.
    ///
    /// - Parameter trusted: The client CAs that members trust; nil if that is unknown or changing.
    mutating func prune(trusting trusted: [String]?, at now: Int64) {
        let limit = now - Self.margin
        revoked = revoked.filter { $0.value > limit }
        for (name, user) in users {
            users[name]?.serials = user.serials.filter { $0.value > limit }
        }
        unrecorded = unrecorded.filter { $0.value > limit }
        if let trusted, Set(trusted).isDisjoint(with: unrecordedIssuers) { unrecorded = [:] }
        if unrecorded.isEmpty { unrecordedIssuers = [] }
    }
}
